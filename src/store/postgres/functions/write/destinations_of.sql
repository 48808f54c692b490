-- Returns an event's destinations. If the writer specified one (p_chosen), it takes precedence.
-- Otherwise, the event uses the first route that matches its type. If no route matches, the
-- destination is '', the unrouted queue.
--
-- This function omits the SET clause so that the planner can inline it.
CREATE OR REPLACE FUNCTION destinations_of(p_event_type text, p_chosen text)
RETURNS TABLE (destination text, skips boolean)
LANGUAGE sql
STABLE
AS $$
  SELECT COALESCE(p_chosen, route.destination, ''), COALESCE(route.skips, false)
  FROM (SELECT) AS event -- Produces a row even if no route matches.
  LEFT JOIN (
    SELECT destination, skips
    FROM routes
    WHERE p_event_type LIKE event_type
    ORDER BY place
    FETCH FIRST ROW WITH TIES
  ) AS route ON true
  -- An explicit destination replaces all destinations in the route. They share the same skips
  -- value, so any one row is enough.
  LIMIT CASE WHEN p_chosen IS NOT NULL THEN 1 END
$$;
