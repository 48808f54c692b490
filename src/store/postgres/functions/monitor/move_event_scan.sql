-- Moves the find_lost_events() cursor from p_from to p_to, unless another monitor already moved it.
CREATE OR REPLACE FUNCTION move_event_scan(p_from text, p_to text)
RETURNS boolean
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
BEGIN
  INSERT INTO event_scan (start_id)
  VALUES (CAST(p_to AS uuid))
  ON CONFLICT (one) DO UPDATE
  SET start_id = excluded.start_id
  WHERE event_scan.start_id IS NOT DISTINCT FROM CAST(p_from AS uuid);

  RETURN true;
END $$;

GRANT EXECUTE ON FUNCTION move_event_scan(text, text) TO outbox_monitor;
