-- Wakes the unrouted events in a range of ids, so that reroute() tries the routes again. A null bound leaves the range open.
-- The lock keeps reroute() from putting any event to sleep until the transaction ends.
CREATE OR REPLACE FUNCTION wake_unrouted(p_after uuid, p_through uuid)
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- A plan for the actual values drops the conditions of open bounds.
SET plan_cache_mode = force_custom_plan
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
  WHERE (p_after IS NULL OR event_id > p_after)
    AND (p_through IS NULL OR event_id <= p_through)
    AND destination = c_unrouted
    AND (next_at IS NULL OR (ordering_key IS NOT NULL AND next_at > clock_timestamp()))
    AND failed_at IS NULL;
END $$;
