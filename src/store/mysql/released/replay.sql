-- Events that were delivered, or discarded, go out once more, with the same id, behind what is in the queues now. p_events: JSON list of
-- {"id", "destination"}. p_again: with the mark that lets consumers act once more. With the same p_request again it returns what the first call did.
CREATE FUNCTION outbox.replay(p_events LONGTEXT, p_replay_id CHAR(36), p_again BOOLEAN, p_filter LONGTEXT, p_actor VARCHAR(255), p_reason LONGTEXT, p_request CHAR(36))
RETURNS INT MODIFIES SQL DATA
BEGIN
  DECLARE v_count INT;
  CALL maintain();
  SELECT MAX(a.events) INTO v_count FROM audit a WHERE a.request = p_request;
  IF v_count IS NULL THEN
    CALL requeue(p_events, p_replay_id, p_again, v_count);
    IF v_count > 0 THEN
      INSERT INTO audit (actor, action, reason, filter, request, events) VALUES (p_actor, 'replay', p_reason, p_filter, p_request, v_count);
      INSERT INTO audit_events (event_id, act_id, destination)
      SELECT DISTINCT c.id, LAST_INSERT_ID(), c.destination
        FROM JSON_TABLE(p_events, '$[*]' COLUMNS (id CHAR(36) PATH '$.id', destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination')) c;
    END IF;
  END IF;
  RETURN v_count;
END
//
GRANT EXECUTE ON FUNCTION outbox.replay TO outbox_operator
