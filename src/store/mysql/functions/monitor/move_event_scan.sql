-- Moves the find_lost_events() cursor from p_from to p_to, unless another monitor already moved it.
CREATE FUNCTION outbox.move_event_scan(p_from CHAR(36), p_to CHAR(36))
RETURNS BOOLEAN
MODIFIES SQL DATA
BEGIN
  INSERT INTO event_scan (start_id)
  VALUES (p_to)
  ON DUPLICATE KEY UPDATE start_id = IF(start_id <=> p_from, p_to, start_id);

  RETURN TRUE;
END
//
GRANT EXECUTE ON FUNCTION outbox.move_event_scan TO outbox_monitor
