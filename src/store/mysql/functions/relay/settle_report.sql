-- Processes one report for settle() and appends its results to p_results. The caller must hold the
-- destination lock.
--
-- STRAIGHT_JOIN and FORCE INDEX force one lookup per event, regardless of statistics. Locking
-- statements access only existing rows, by primary key. A scan or a lookup of a missing row would
-- lock gaps that writers insert into.
CREATE PROCEDURE outbox.settle_report(p_report JSON, INOUT p_results JSON)
MODIFIES SQL DATA
BEGIN
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_destination VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_report, '$.destination'));
  DECLARE v_token CHAR(36) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_report, '$.lease'));
  DECLARE v_taken_at, v_lease_until DATETIME(3);
  DECLARE v_leased, v_outcomes, v_settled, v_rejections, v_keys JSON;
  DECLARE v_delivered_count, v_delivered_retries, v_keyed_count INT;
  DECLARE v_failed_first_attempts, v_failed_retries INT DEFAULT 0;
  DECLARE v_mode VARCHAR(20);

  -- Use aggregates so that a missing lease sets these variables to NULL.
  SELECT MAX(lease.taken_at), MAX(lease.until), JSON_EXTRACT(JSON_ARRAYAGG(lease.events), '$[0]')
  INTO v_taken_at, v_lease_until, v_leased
  FROM leases lease
  WHERE lease.destination = v_destination
    AND lease.token = v_token;

  -- Find the reported events that are still in the lease.
  WITH leased AS (
    -- DISTINCT makes MySQL materialize and index the list.
    SELECT DISTINCT item.seq
    FROM JSON_TABLE(v_leased, '$[*]' COLUMNS (seq BIGINT PATH '$')) item
  )
  SELECT
    JSON_ARRAYAGG(queued.seq),
    JSON_ARRAYAGG(JSON_ARRAY(queued.seq, reported.message_id, queued.ordering_key)),
    COUNT(reported.message_id),
    COUNT(IF(queued.priority < 0, reported.message_id, NULL)),
    COUNT(queued.ordering_key)
  INTO v_settled, v_outcomes, v_delivered_count, v_delivered_retries, v_keyed_count
  FROM JSON_TABLE(p_report, '$.outcomes[*]' COLUMNS (
    id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$.id',
    message_id VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.messageId'
  )) reported
  STRAIGHT_JOIN queue queued FORCE INDEX (queue_event)
    ON queued.event_id = reported.id
    AND queued.destination = v_destination
  STRAIGHT_JOIN leased
    ON leased.seq = queued.seq;

  IF v_delivered_count > 0 THEN
    INSERT INTO receipts (
      event_id, destination, at, outcome, attempts, replay_id,
      error_code, error, broker_message_id, seq, event_type, ordering_key
    )
    SELECT
      queued.event_id,
      queued.destination,
      -- Use distinct timestamps so that a replay can preserve the order within a key.
      v_now + INTERVAL delivery.position MICROSECOND,
      'delivered',
      queued.tries + 1,
      queued.replay_id,
      queued.last_error_code,
      queued.last_error,
      delivery.message_id,
      queued.seq,
      queued.event_type,
      queued.ordering_key
    FROM (
      -- Number the rows before the join, while they're small and cheap to sort.
      SELECT outcome.seq, outcome.message_id, ROW_NUMBER() OVER (ORDER BY outcome.seq) AS position
      FROM JSON_TABLE(v_outcomes, '$[*]' COLUMNS (
        seq BIGINT PATH '$[0]',
        message_id VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$[1]'
      )) outcome
      WHERE outcome.message_id IS NOT NULL
    ) delivery
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = delivery.seq
      AND queued.destination = v_destination;

    DELETE queued
    FROM JSON_TABLE(v_outcomes, '$[*]' COLUMNS (
      seq BIGINT PATH '$[0]',
      message_id VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$[1]'
    )) delivery
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = delivery.seq
      AND queued.destination = v_destination
    WHERE delivery.message_id IS NOT NULL;
  END IF;

  IF JSON_LENGTH(v_settled) > v_delivered_count THEN
    -- Collect the events with errors. An event gets priority -1 if it was tried before or if its
    -- outcome has the rejected flag (see settle.sql). Otherwise, it gets priority 0.
    SELECT
      JSON_ARRAYAGG(JSON_ARRAY(queued.seq, reported.outcome, IF(reported.rejected OR queued.tries > 0, -1, 0))),
      COUNT(IF(reported.is_retried AND queued.priority >= 0, 1, NULL)),
      COUNT(IF(reported.is_retried AND queued.priority < 0, 1, NULL))
    INTO v_rejections, v_failed_first_attempts, v_failed_retries
    FROM JSON_TABLE(p_report, '$.outcomes[*]' COLUMNS (
      id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$.id',
      is_rejected INT EXISTS PATH '$.errorCode',
      is_retried INT EXISTS PATH '$.delayMs',
      rejected INT EXISTS PATH '$.rejected',
      outcome JSON PATH '$'
    )) reported
    STRAIGHT_JOIN queue queued FORCE INDEX (queue_event)
      ON queued.event_id = reported.id
      AND queued.destination = v_destination
    WHERE reported.is_rejected
      AND queued.seq MEMBER OF (v_settled);
  END IF;

  -- Update the circuit breaker before the rejected events' priority and next_at change.
  CALL update_circuit(
    v_destination, v_taken_at, v_lease_until, JSON_LENGTH(v_leased), JSON_EXTRACT(p_report, '$.pause'),
    COALESCE(JSON_LENGTH(v_settled), 0), v_delivered_count, v_delivered_retries, v_failed_first_attempts, v_failed_retries, v_mode
  );
  SET p_results = JSON_ARRAY_APPEND(p_results, '$', JSON_OBJECT('destination', v_destination, 'id', CONCAT('mode ', v_mode)));

  -- Schedule a retry for each rejected event, or mark it as failed if it has no delay.
  IF v_rejections IS NOT NULL THEN
    UPDATE JSON_TABLE(v_rejections, '$[*]' COLUMNS (
      seq BIGINT PATH '$[0]',
      delay_ms BIGINT PATH '$[1].delayMs',
      charge BOOLEAN PATH '$[1].charge',
      priority INT PATH '$[2]',
      error_code VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$[1].errorCode',
      error VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$[1].error'
    )) rejection
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = rejection.seq
      AND queued.destination = v_destination
    SET queued.next_at = v_now + INTERVAL rejection.delay_ms * 1000 MICROSECOND,
        queued.failed_at = IF(rejection.delay_ms IS NULL, v_now, NULL),
        -- If the route skips failed events, clear the key so that later events can continue.
        queued.ordering_key = IF(rejection.delay_ms IS NULL AND queued.skips, NULL, queued.ordering_key),
        -- Reset the acknowledgment when an event fails so that the failure triggers an alarm.
        queued.acknowledged = queued.acknowledged AND rejection.delay_ms IS NOT NULL,
        queued.attempts = queued.attempts + COALESCE(rejection.charge, 0),
        queued.priority = rejection.priority,
        queued.tries = queued.tries + 1,
        queued.tried_at = v_now,
        queued.crashes = 0,
        queued.last_error_code = rejection.error_code,
        queued.last_error = rejection.error;
  END IF;

  IF v_settled IS NOT NULL THEN
    UPDATE leases lease
    SET lease.events = (
      SELECT COALESCE(JSON_ARRAYAGG(leased.seq), JSON_ARRAY())
      FROM JSON_TABLE(v_leased, '$[*]' COLUMNS (seq BIGINT PATH '$')) leased
      LEFT JOIN (
        SELECT DISTINCT item.seq
        FROM JSON_TABLE(v_settled, '$[*]' COLUMNS (seq BIGINT PATH '$')) item
      ) settled
        ON settled.seq = leased.seq
      WHERE settled.seq IS NULL
    )
    WHERE lease.destination = v_destination
      AND lease.token = v_token;
  END IF;

  IF v_keyed_count > 0 THEN
    SELECT JSON_ARRAYAGG(JSON_OBJECT(
      'destination', v_destination,
      'key', settled.ordering_key,
      'from', IF(destination.floor_next_at IS NULL, NULL, settled.seq)
    ))
    INTO v_keys
    FROM (
      SELECT outcome.ordering_key, MIN(outcome.seq) AS seq
      FROM JSON_TABLE(v_outcomes, '$[*]' COLUMNS (
        seq BIGINT PATH '$[0]',
        ordering_key VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[2]'
      )) outcome
      GROUP BY outcome.ordering_key
    ) settled
    LEFT JOIN destinations destination
      ON destination.name = v_destination;

    CALL wake(v_keys);
  END IF;

  -- If the lease was lost, return the reported events, except for deliveries that an earlier
  -- attempt of this call recorded.
  IF v_lease_until IS NULL THEN
    SELECT JSON_MERGE_PRESERVE(
      p_results,
      COALESCE(JSON_ARRAYAGG(JSON_OBJECT('destination', v_destination, 'id', reported.id, 'kind', 'event')), JSON_ARRAY())
    )
    INTO p_results
    FROM JSON_TABLE(p_report, '$.outcomes[*]' COLUMNS (
      id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$.id',
      message_id VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.messageId'
    )) reported
    -- Avoid NOT EXISTS, which could become an antijoin that reads all receipts.
    WHERE 0 = (
      SELECT COUNT(*)
      FROM receipts receipt FORCE INDEX (PRIMARY)
      WHERE receipt.event_id = reported.id
        AND receipt.destination = v_destination
        AND receipt.broker_message_id = reported.message_id
    );
  END IF;
END
