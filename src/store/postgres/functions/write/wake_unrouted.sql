-- Wakes p_max_rows unrouted events, or all if that is null, so that reroute() tries the routes again.
CREATE OR REPLACE FUNCTION wake_unrouted(p_max_rows integer)
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
SET enable_tidscan = on
AS $$
DECLARE
  c_unrouted CONSTANT text := '';
BEGIN
  PERFORM
  FROM destinations
  WHERE name = c_unrouted
  FOR UPDATE;

  -- An event with an ordering key is never scheduled. If the clock has stepped back, it must not wait outside its new queue,
  -- where later events of its key would overtake it.
  UPDATE queue
  SET next_at = CASE WHEN ordering_key IS NULL THEN due_at ELSE least(due_at, clock_timestamp()) END
  WHERE ctid = ANY (ARRAY(
    SELECT ctid
    FROM queue
    WHERE destination = c_unrouted
      AND (next_at IS NULL OR (ordering_key IS NOT NULL AND next_at > clock_timestamp()))
      AND failed_at IS NULL
    LIMIT p_max_rows
  ));
END $$;
