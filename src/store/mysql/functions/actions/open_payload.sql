-- Records in the audit log that an operator read an event's payload. Repeating p_request has no
-- effect.
CREATE FUNCTION outbox.open_payload(p_id CHAR(36), p_actor VARCHAR(255), p_request CHAR(36))
RETURNS BOOLEAN
MODIFIES SQL DATA
BEGIN
  -- Avoid INSERT IGNORE, which would also hide constraint violations such as an empty actor.
  INSERT INTO audit (actor, action, reason, filter, request, events)
  VALUES (p_actor, 'read', 'the payload', JSON_OBJECT('ids', JSON_ARRAY(p_id)), p_request, 1)
  ON DUPLICATE KEY UPDATE events = 1;

  INSERT IGNORE INTO audit_events (event_id, act_id)
  SELECT p_id, a.id
  FROM audit a
  WHERE a.request = p_request;

  RETURN TRUE;
END
//
GRANT EXECUTE ON FUNCTION outbox.open_payload TO outbox_operator
