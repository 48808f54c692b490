-- Settles one report of settle(), and appends its events to p_lost if the lease is gone. Call it under the destination lock.
--
-- STRAIGHT_JOIN and FORCE INDEX make each join one lookup for each event, whatever the statistics say. Statements that lock
-- look up only rows that exist, by primary key: a scan or a miss would lock gaps in which services insert.
CREATE PROCEDURE outbox.settle_report_f31c0567(p_report JSON, INOUT p_lost JSON)
MODIFIES SQL DATA
BEGIN
  DECLARE c_not_paused DATETIME(3) DEFAULT '1970-01-01';
  -- This keeps the counter from overflowing.
  DECLARE c_max_rejections INT DEFAULT 1000000000;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_destination VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_report, '$.destination'));
  DECLARE v_token CHAR(36) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_report, '$.lease'));
  DECLARE v_reports_pause BOOLEAN DEFAULT JSON_CONTAINS_PATH(p_report, 'one', '$.pause.code');
  DECLARE v_taken_at, v_lease_until, v_retry_after DATETIME(3);
  DECLARE v_leased, v_outcomes, v_settled, v_refusals, v_keys JSON;
  DECLARE v_delivered_count, v_keyed_count INT;

  -- The aggregates return NULL if the lease is gone.
  SELECT MAX(lease.taken_at), MAX(lease.until), JSON_EXTRACT(JSON_ARRAYAGG(lease.events), '$[0]')
  INTO v_taken_at, v_lease_until, v_leased
  FROM leases lease
  WHERE lease.destination = v_destination
    AND lease.token = v_token;

  -- No settlement may shorten a pause that the destination asked for. The wait for this lease's probe is not such a pause.
  SELECT MAX(destination.paused_until)
  INTO v_retry_after
  FROM destinations destination
  WHERE destination.name = v_destination
    AND destination.error_code = 'RetryAfter'
    AND destination.paused_until > v_now
    AND NOT (destination.paused_until <=> v_lease_until);

  -- Find the reported events that the lease still holds.
  WITH leased AS (
    -- DISTINCT makes MySQL materialise the list and index it.
    SELECT DISTINCT item.seq
    FROM JSON_TABLE(v_leased, '$[*]' COLUMNS (seq BIGINT PATH '$')) item
  )
  SELECT
    JSON_ARRAYAGG(queued.seq),
    JSON_ARRAYAGG(JSON_ARRAY(queued.seq, reported.message_id, queued.ordering_key)),
    COUNT(reported.message_id),
    COUNT(queued.ordering_key)
  INTO v_settled, v_outcomes, v_delivered_count, v_keyed_count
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
      v_now + INTERVAL delivery.position MICROSECOND, -- Distinct times let a replay keep the order.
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
      -- The rows are numbered before the join, while they are narrow.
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

    -- The destination is up. If this lease held probes, it has recovered.
    UPDATE destinations destination
    SET destination.accepted_at = GREATEST(COALESCE(destination.accepted_at, v_taken_at), v_taken_at),
        destination.recovered_at = CASE
          WHEN destination.paused_until = v_lease_until THEN v_now
          -- Another relay's events end a pause for rejections as a probe would, unless that relay has met an outage since.
          WHEN destination.failures > 0 AND NOT destination.unavailable AND NOT v_reports_pause THEN v_now
          ELSE destination.recovered_at
        END,
        destination.failures = IF(v_retry_after IS NULL, 0, destination.failures),
        destination.paused_until = COALESCE(v_retry_after, c_not_paused),
        destination.rejections = 0,
        destination.retries_paused_until = c_not_paused
    WHERE destination.name = v_destination;
  END IF;

  -- A refused event is retried after its delay. Without a delay it has failed.
  IF JSON_LENGTH(v_settled) > v_delivered_count THEN
    -- An event keeps its place among the untried ones only after one failure that may not have been about it.
    SELECT JSON_ARRAYAGG(JSON_ARRAY(queued.seq, reported.outcome, IF(reported.rejected OR queued.tries > 0, -1, 0)))
    INTO v_refusals
    FROM JSON_TABLE(p_report, '$.outcomes[*]' COLUMNS (
      id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$.id',
      is_refused INT EXISTS PATH '$.errorCode',
      rejected INT EXISTS PATH '$.rejected',
      outcome JSON PATH '$'
    )) reported
    STRAIGHT_JOIN queue queued FORCE INDEX (queue_event)
      ON queued.event_id = reported.id
      AND queued.destination = v_destination
    WHERE reported.is_refused
      AND queued.seq MEMBER OF (v_settled);

    UPDATE JSON_TABLE(v_refusals, '$[*]' COLUMNS (
      seq BIGINT PATH '$[0]',
      delay_ms BIGINT PATH '$[1].delayMs',
      charge BOOLEAN PATH '$[1].charge',
      priority INT PATH '$[2]',
      error_code VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$[1].errorCode',
      error VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$[1].error'
    )) refusal
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = refusal.seq
      AND queued.destination = v_destination
    SET queued.next_at = v_now + INTERVAL refusal.delay_ms * 1000 MICROSECOND,
        queued.failed_at = IF(refusal.delay_ms IS NULL, v_now, NULL),
        -- If the route skips failed events, the key continues without this one.
        queued.ordering_key = IF(refusal.delay_ms IS NULL AND queued.skips, NULL, queued.ordering_key),
        -- A failure raises an alarm even if the delay was acknowledged.
        queued.acknowledged = queued.acknowledged AND refusal.delay_ms IS NOT NULL,
        queued.attempts = queued.attempts + COALESCE(refusal.charge, 0),
        queued.priority = refusal.priority,
        queued.tries = queued.tries + 1,
        queued.tried_at = v_now,
        queued.crashes = 0,
        queued.last_error_code = refusal.error_code,
        queued.last_error = refusal.error;

    UPDATE destinations destination
    SET destination.rejections = LEAST(destination.rejections + JSON_LENGTH(v_refusals), c_max_rejections)
    WHERE destination.name = v_destination
      AND v_delivered_count = 0
      AND v_refusals IS NOT NULL;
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

    CALL wake_579ae268(v_keys);
  END IF;

  -- If this lease held probes that are all settled and proved nothing, the next events may probe at once.
  UPDATE destinations destination
  SET destination.paused_until = c_not_paused
  WHERE destination.name = v_destination
    AND destination.paused_until = v_lease_until
    AND JSON_LENGTH(v_settled) = JSON_LENGTH(v_leased);

  -- Only a relay that knew of the latest pause may add another, so several reports of one outage count once.
  -- RetryAfter always counts, except in a repeated call.
  UPDATE JSON_TABLE(p_report, '$.pause' COLUMNS (
    failures INT PATH '$.failures',
    pause_ms BIGINT PATH '$.pauseMs',
    rejecting INT EXISTS PATH '$.rejecting',
    code VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.code',
    reason VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.reason'
  )) pause
  STRAIGHT_JOIN destinations destination FORCE INDEX (PRIMARY)
    ON destination.name = v_destination
    AND (destination.failures = pause.failures OR (pause.code = 'RetryAfter' AND v_settled IS NOT NULL))
    -- Rejections from before the last recovery must not interrupt the first tries that it has allowed.
    AND (pause.rejecting AND v_taken_at < destination.recovered_at) IS NOT TRUE
  SET destination.failures = destination.failures + 1,
      destination.unavailable = NOT pause.rejecting,
      destination.paused_until = GREATEST(v_now + INTERVAL pause.pause_ms * 1000 MICROSECOND, COALESCE(v_retry_after, v_now)),
      destination.error_code = pause.code,
      destination.error = pause.reason;

  -- The lease has expired. Its events are lost, except for deliveries that an earlier attempt of this call recorded.
  IF v_lease_until IS NULL THEN
    SELECT JSON_MERGE_PRESERVE(
      p_lost,
      COALESCE(JSON_ARRAYAGG(JSON_OBJECT('destination', v_destination, 'id', reported.id)), JSON_ARRAY())
    )
    INTO p_lost
    FROM JSON_TABLE(p_report, '$.outcomes[*]' COLUMNS (
      id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$.id',
      message_id VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.messageId'
    )) reported
    -- NOT EXISTS could become an antijoin that reads all receipts.
    WHERE 0 = (
      SELECT COUNT(*)
      FROM receipts receipt FORCE INDEX (PRIMARY)
      WHERE receipt.event_id = reported.id
        AND receipt.destination = v_destination
        AND receipt.broker_message_id = reported.message_id
    );
  END IF;
END
