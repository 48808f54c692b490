-- Unparks the unrouted events in a range of IDs so that reroute() checks their routes again. A null
-- bound leaves that side of the range open. The destination lock prevents reroute() from parking
-- any events for the rest of the transaction.
CREATE OR REPLACE FUNCTION wake_unrouted(p_after uuid, p_through uuid)
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Plan with the actual values so that conditions for null bounds are optimized away.
SET plan_cache_mode = force_custom_plan
AS $$
DECLARE
  c_unrouted CONSTANT text := '';
BEGIN
  PERFORM
  FROM destinations
  WHERE name = c_unrouted
  FOR UPDATE;

  -- Queued events with an ordering key are never scheduled, so also include any that are not due
  -- because the clock moved backward. If they waited here, later events with the same key would
  -- overtake them at the destination.
  UPDATE queue
  SET next_at = CASE WHEN ordering_key IS NULL THEN due_at ELSE least(due_at, clock_timestamp()) END
  WHERE (p_after IS NULL OR event_id > p_after)
    AND (p_through IS NULL OR event_id <= p_through)
    AND destination = c_unrouted
    AND (next_at IS NULL OR (ordering_key IS NOT NULL AND next_at > clock_timestamp()))
    AND failed_at IS NULL;
END $$;
