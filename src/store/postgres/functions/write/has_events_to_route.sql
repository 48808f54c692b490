-- Returns whether reroute() has work at p_now. This function relies on the search path and planner
-- settings of claim().
CREATE OR REPLACE FUNCTION has_events_to_route(p_now timestamptz)
RETURNS boolean
LANGUAGE plpgsql
-- A STABLE function uses its caller's snapshot, which reroute_horizon() depends on.
STABLE
AS $$
BEGIN
  PERFORM
  FROM queue
  WHERE destination = ''
    AND NOT suspect
    AND is_due_for_routing(next_at, ordering_key, p_now)
  -- The ORDER BY selects the queue_next index. Avoid EXISTS, which would discard the ORDER BY.
  ORDER BY next_at
  LIMIT 1;

  RETURN FOUND;
END $$;
