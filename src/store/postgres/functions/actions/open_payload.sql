-- Records in the audit log that an operator read an event's payload. Repeating p_request has no
-- effect.
CREATE OR REPLACE FUNCTION open_payload(p_id uuid, p_actor text, p_request uuid)
RETURNS void
LANGUAGE sql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
  INSERT INTO audit (actor, action, reason, filter, request, event_ids)
  VALUES (p_actor, 'read', 'the payload', json_build_object('ids', ARRAY[p_id]), p_request, ARRAY[p_id])
  ON CONFLICT DO NOTHING
$$;
