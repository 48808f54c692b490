-- One report of settle(). Adds to p_lost. Call it behind the door.
CREATE PROCEDURE outbox.settle_report(p_report JSON, INOUT p_lost JSON) MODIFIES SQL DATA
BEGIN
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_destination VARCHAR(255) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_report, '$.destination'));
  DECLARE v_token CHAR(36) DEFAULT JSON_UNQUOTE(JSON_EXTRACT(p_report, '$.lease'));
  DECLARE v_taken_at, v_until DATETIME(3);
  DECLARE v_leased, v_held, v_gone, v_keys JSON;
  DECLARE v_delivered INT DEFAULT 0;
  SELECT MAX(l.taken_at), MAX(l.until), JSON_ARRAYAGG(l.events) INTO v_taken_at, v_until, v_leased
    FROM leases l WHERE l.destination = v_destination AND l.token = v_token;

  -- Of these events, those that the lease holds, and of them those that are delivered: lists of queue.seq.
  SELECT JSON_ARRAYAGG(q.seq), JSON_ARRAYAGG(IF(r.message_id IS NULL, NULL, q.seq)), JSON_ARRAYAGG(JSON_OBJECT('destination', v_destination, 'key', q.ordering_key))
    INTO v_held, v_gone, v_keys
    FROM JSON_TABLE(p_report, '$.outcomes[*]' COLUMNS (id CHAR(36) PATH '$.id', message_id VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.messageId')) r
    STRAIGHT_JOIN queue q FORCE INDEX (queue_event) ON q.event_id = r.id AND q.destination = v_destination
    JOIN (SELECT DISTINCT e.seq FROM JSON_TABLE(v_leased, '$[0][*]' COLUMNS (seq BIGINT PATH '$')) e) h ON h.seq = q.seq;

  IF v_held IS NOT NULL THEN
    UPDATE leases l
       SET l.events = COALESCE((SELECT JSON_ARRAYAGG(e.seq) FROM JSON_TABLE(v_leased, '$[0][*]' COLUMNS (seq BIGINT PATH '$')) e
                                  LEFT JOIN (SELECT DISTINCT o.seq FROM JSON_TABLE(v_held, '$[*]' COLUMNS (seq BIGINT PATH '$')) o) o ON o.seq = e.seq
                                 WHERE o.seq IS NULL), JSON_ARRAY())
     WHERE l.destination = v_destination AND l.token = v_token;
    INSERT INTO receipts (event_id, destination, at, outcome, attempts, replay_id, error_code, error, broker_message_id, seq, event_type, ordering_key)
    -- (one after the other, so that a replay can keep the order of a key)
    SELECT q.event_id, q.destination, v_now + INTERVAL ROW_NUMBER() OVER (ORDER BY q.seq) MICROSECOND, 'delivered', q.tries + 1, q.replay_id,
           q.last_error_code, q.last_error, o.message_id, q.seq, q.event_type, q.ordering_key
      FROM JSON_TABLE(p_report, '$.outcomes[*]' COLUMNS (id CHAR(36) PATH '$.id', message_id VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.messageId')) o
      STRAIGHT_JOIN queue q FORCE INDEX (queue_event) ON q.event_id = o.id AND q.destination = v_destination
      JOIN (SELECT DISTINCT g.seq FROM JSON_TABLE(v_gone, '$[*]' COLUMNS (seq BIGINT PATH '$')) g) g ON g.seq = q.seq WHERE o.message_id IS NOT NULL;
    SET v_delivered = ROW_COUNT();
    DELETE q FROM JSON_TABLE(v_gone, '$[*]' COLUMNS (seq BIGINT PATH '$')) g
      STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = g.seq AND q.destination = v_destination;
    UPDATE JSON_TABLE(p_report, '$.outcomes[*]' COLUMNS (id CHAR(36) PATH '$.id', delay_ms BIGINT PATH '$.delayMs', charge BOOLEAN PATH '$.charge',
             error_code VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.errorCode', error VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.error')) o
           STRAIGHT_JOIN queue q FORCE INDEX (queue_event) ON q.event_id = o.id AND q.destination = v_destination AND q.seq MEMBER OF (v_held)
       SET q.next_at = v_now + INTERVAL o.delay_ms * 1000 MICROSECOND, q.failed_at = IF(o.delay_ms IS NULL, v_now, NULL),
           q.ordering_key = IF(o.delay_ms IS NULL AND q.skips, NULL, q.ordering_key),   -- its key goes on without it
           q.acknowledged = q.acknowledged AND o.delay_ms IS NOT NULL,                  -- that it failed is news
           q.attempts = q.attempts + COALESCE(o.charge, 0), q.tries = q.tries + 1, q.tried_at = v_now, q.crashes = 0,
           q.last_error_code = o.error_code, q.last_error = o.error
     WHERE o.error_code IS NOT NULL;
    CALL wake(v_keys);
  END IF;

  -- The destination as a whole: it is up, or a relay that knew of its last pause says that it is still down.
  UPDATE destinations d SET d.accepted_at = GREATEST(COALESCE(d.accepted_at, v_taken_at), v_taken_at), d.failures = 0, d.paused_until = '1970-01-01'
   WHERE d.name = v_destination AND v_delivered > 0;
  UPDATE destinations d SET d.paused_until = '1970-01-01' WHERE d.name = v_destination AND d.paused_until = v_until;   -- the trial was inconclusive, so the next event tries
  UPDATE JSON_TABLE(p_report, '$.pause' COLUMNS (failures INT PATH '$.failures', pause_ms BIGINT PATH '$.pauseMs',
           code VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.code', reason VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.reason')) p
         STRAIGHT_JOIN destinations d FORCE INDEX (PRIMARY) ON d.name = v_destination AND d.failures = p.failures
     SET d.failures = d.failures + 1, d.paused_until = v_now + INTERVAL p.pause_ms * 1000 MICROSECOND, d.error_code = p.code, d.error = p.reason;

  IF v_until IS NULL THEN   -- others have ended it (while it is there, what it does not hold was recorded by an earlier sending of this call)
    SELECT JSON_MERGE_PRESERVE(p_lost, COALESCE(JSON_ARRAYAGG(JSON_OBJECT('destination', v_destination, 'id', o.id)), JSON_ARRAY())) INTO p_lost
      FROM JSON_TABLE(p_report, '$.outcomes[*]' COLUMNS (id CHAR(36) PATH '$.id', message_id VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.messageId')) o
     WHERE (SELECT COUNT(*) FROM receipts r WHERE r.event_id = o.id AND r.destination = v_destination AND r.broker_message_id = o.message_id) = 0;
  END IF;
END
