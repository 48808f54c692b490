-- What an operator does to events in the queues. p_events: JSON list of {"seq", "destination", "failed"}; one that a relay holds, or that
-- has left its queue or its state since, is left alone. With the same p_request again it returns what the first call did.
--   send         now, although it waits for its next try, for its time, or for a paused destination
--   redrive      a failed event once more, in its old place
--   release      the key of a failed event goes on without it
--   reroute      to another destination (p_to), in its old place there
--   discard      it is not delivered; its receipt says why
--   acknowledge  its age rings no alarm any more
CREATE FUNCTION outbox.act(p_action VARCHAR(20), p_events LONGTEXT, p_to VARCHAR(255), p_filter LONGTEXT, p_actor VARCHAR(255), p_reason LONGTEXT, p_request CHAR(36))
RETURNS INT MODIFIES SQL DATA
BEGIN
  DECLARE v_now DATETIME(6) DEFAULT UTC_TIMESTAMP(6);
  DECLARE v_count INT;
  DECLARE v_act BIGINT;
  DECLARE v_chosen JSON;
  CALL doors(JSON_ARRAY_APPEND(JSON_EXTRACT(p_events, '$[*].destination'), '$', p_to));
  SELECT MAX(a.events) INTO v_count FROM audit a WHERE a.request = p_request;
  IF v_count IS NOT NULL THEN
    RETURN v_count;
  END IF;
  SELECT COUNT(*), JSON_ARRAYAGG(JSON_OBJECT('seq', q.seq, 'id', q.event_id, 'destination', q.destination, 'key', q.ordering_key)) INTO v_count, v_chosen
    FROM JSON_TABLE(p_events, '$[*]' COLUMNS (seq BIGINT PATH '$.seq', destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination',
           failed BOOLEAN PATH '$.failed')) c
    STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = c.seq AND q.destination = c.destination
   WHERE c.failed = (q.failed_at IS NOT NULL)
     AND (SELECT COUNT(*) FROM leases l WHERE l.destination = q.destination AND l.until > v_now AND q.seq MEMBER OF (l.events)) = 0;
  IF v_count = 0 THEN
    RETURN 0;
  END IF;

  INSERT INTO audit (actor, action, reason, filter, request, events) VALUES (p_actor, p_action, p_reason, p_filter, p_request, v_count);
  SET v_act = LAST_INSERT_ID();
  INSERT INTO audit_events (event_id, act_id, destination)
  SELECT DISTINCT c.id, v_act, COALESCE(p_to, c.destination)
    FROM JSON_TABLE(v_chosen, '$[*]' COLUMNS (id CHAR(36) PATH '$.id', destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination')) c;
  INSERT INTO receipts (event_id, destination, at, outcome, attempts, replay_id, error_code, error, seq, event_type, ordering_key, act_id)
  SELECT q.event_id, q.destination, IF(p_action = 'redrive', q.failed_at, v_now), ELT(FIELD(p_action, 'discard', 'reroute', 'redrive'), 'discarded', 'rerouted', 'failed'),
         q.tries, q.replay_id, q.last_error_code, q.last_error, q.seq, q.event_type, q.ordering_key, v_act
    FROM JSON_TABLE(v_chosen, '$[*]' COLUMNS (seq BIGINT PATH '$.seq', destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination')) c
    STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = c.seq AND q.destination = c.destination
   WHERE p_action IN ('discard', 'reroute', 'redrive');
  CASE p_action
  WHEN 'acknowledge' THEN
    UPDATE JSON_TABLE(v_chosen, '$[*]' COLUMNS (seq BIGINT PATH '$.seq', destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination')) c
           STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = c.seq AND q.destination = c.destination SET q.acknowledged = TRUE;
  WHEN 'release' THEN
    UPDATE JSON_TABLE(v_chosen, '$[*]' COLUMNS (seq BIGINT PATH '$.seq', destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination')) c
           STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = c.seq AND q.destination = c.destination SET q.ordering_key = NULL;
  WHEN 'send' THEN
    UPDATE JSON_TABLE(v_chosen, '$[*]' COLUMNS (seq BIGINT PATH '$.seq', destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination')) c
           STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = c.seq AND q.destination = c.destination
       SET q.next_at = v_now, q.due_at = LEAST(q.due_at, v_now);
    UPDATE JSON_TABLE(v_chosen, '$[*]' COLUMNS (destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination')) c
           STRAIGHT_JOIN destinations d FORCE INDEX (PRIMARY) ON d.name = c.destination SET d.paused_until = '1970-01-01';   -- not a scan, which waits for other doors
  WHEN 'redrive' THEN
    UPDATE JSON_TABLE(v_chosen, '$[*]' COLUMNS (seq BIGINT PATH '$.seq', destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination')) c
           STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = c.seq AND q.destination = c.destination
       SET q.next_at = v_now, q.due_at = v_now, q.failed_at = NULL, q.attempts = 0, q.tries = 0, q.tried_at = NULL, q.crashes = 0, q.acknowledged = FALSE,
           q.last_error_code = NULL, q.last_error = NULL;
  ELSE   -- discard, reroute
    INSERT INTO queue (seq, event_id, destination, next_at, due_at, event_type, ordering_key, skips, bytes, crashes, replay_id, again)
    SELECT q.seq, q.event_id, p_to, GREATEST(v_now, q.due_at), q.due_at, q.event_type, q.ordering_key, q.skips, q.bytes, q.crashes, q.replay_id, q.again
      FROM JSON_TABLE(v_chosen, '$[*]' COLUMNS (seq BIGINT PATH '$.seq', destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination')) c
      STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = c.seq AND q.destination = c.destination WHERE p_action = 'reroute'
    ON DUPLICATE KEY UPDATE seq = queue.seq;   -- one that waits there already, or comes from two destinations, is there once
    DELETE q FROM JSON_TABLE(v_chosen, '$[*]' COLUMNS (seq BIGINT PATH '$.seq', destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination')) c
      STRAIGHT_JOIN queue q FORCE INDEX (PRIMARY) ON q.seq = c.seq AND q.destination = c.destination;
  END CASE;
  CALL wake(v_chosen);
  RETURN v_count;
END
//
GRANT EXECUTE ON FUNCTION outbox.act TO outbox_operator
