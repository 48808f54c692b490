-- Appends delivered or discarded events to the queues again, with their original IDs, and returns
-- the number of new queue rows. If p_again is true, consumers' inboxes process the events again.
-- Repeating a recorded p_request returns the earlier result and has no effect.
--
-- p_events is a JSON array of {"id", "destination"}, in replay order. An optional "again" field
-- overrides p_again. The caller selects these events in mysql/operations.ts.
CREATE FUNCTION outbox.replay(
  p_events LONGTEXT,
  p_replay_id CHAR(36),
  p_again BOOLEAN,
  p_filter LONGTEXT,
  p_actor VARCHAR(255),
  p_reason LONGTEXT,
  p_request CHAR(36)
)
RETURNS INT
MODIFIES SQL DATA
BEGIN
  DECLARE v_earlier_result, v_queued_rows INT;

  -- Block cleanup while the events are requeued. Any events that cleanup already deleted are
  -- skipped.
  CALL lock_history();

  SET v_earlier_result = done_before(p_request);
  IF v_earlier_result IS NOT NULL THEN
    RETURN v_earlier_result;
  END IF;

  CALL requeue(p_events, p_replay_id, p_again, v_queued_rows);

  IF v_queued_rows > 0 THEN
    INSERT INTO audit (actor, action, reason, filter, request, events)
    VALUES (p_actor, 'replay', p_reason, p_filter, p_request, v_queued_rows);

    INSERT INTO audit_events (event_id, act_id, destination)
    SELECT DISTINCT chosen.id, LAST_INSERT_ID(), chosen.destination
    FROM JSON_TABLE(p_events, '$[*]' COLUMNS (
      id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$.id',
      destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination'
    )) chosen;
  END IF;

  RETURN v_queued_rows;
END
//
GRANT EXECUTE ON FUNCTION outbox.replay TO outbox_operator
