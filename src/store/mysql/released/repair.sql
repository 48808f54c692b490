-- Events that are in no queue and have no receipt, because they were written while the trigger was missing, go into their queues.
-- Looks at the p_scan events after p_after (null: from the start). Returns {"next_after" (null: that was the end), "lost"}. With p_request
-- null it changes nothing.
CREATE FUNCTION outbox.repair(p_after CHAR(36), p_scan INT, p_actor VARCHAR(255), p_reason LONGTEXT, p_request CHAR(36)) RETURNS JSON MODIFIES SQL DATA
BEGIN
  DECLARE v_next CHAR(36);
  DECLARE v_done, v_seen, v_count, v_rows INT;
  DECLARE v_lost JSON;
  CALL maintain();
  SELECT MAX(a.events) INTO v_done FROM audit a WHERE a.request = p_request;
  SELECT COUNT(*), MAX(e.id), COUNT(IF(e.is_lost, 1, NULL)), JSON_ARRAYAGG(IF(e.is_lost, JSON_OBJECT('id', e.id), NULL)) INTO v_seen, v_next, v_count, v_lost
    FROM (SELECT x.id, (SELECT COUNT(*) FROM queue q WHERE q.event_id = x.id) + (SELECT COUNT(*) FROM receipts r WHERE r.event_id = x.id) = 0 AS is_lost
            FROM (SELECT id FROM events FORCE INDEX (PRIMARY) WHERE id > COALESCE(p_after, '') ORDER BY id LIMIT p_scan) x) e;
  IF p_request IS NOT NULL AND v_done IS NULL AND v_count > 0 THEN
    CALL requeue(v_lost, NULL, FALSE, v_rows);
    INSERT INTO audit (actor, action, reason, filter, request, events)
    VALUES (p_actor, 'repair', p_reason, JSON_OBJECT('after', p_after, 'scan', p_scan), p_request, v_count);
    INSERT INTO audit_events (event_id, act_id)
    SELECT c.id, LAST_INSERT_ID() FROM JSON_TABLE(v_lost, '$[*]' COLUMNS (id CHAR(36) PATH '$.id')) c WHERE c.id IS NOT NULL;
  END IF;
  RETURN JSON_OBJECT('next_after', IF(v_seen = p_scan, v_next, NULL), 'lost', COALESCE(v_done, v_count));
END
//
GRANT EXECUTE ON FUNCTION outbox.repair TO outbox_operator
