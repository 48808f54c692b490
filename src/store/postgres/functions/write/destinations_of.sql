-- Returns the destinations of an event: the one that its writer chose, or else those of the first route that matches its type,
-- or else '', the queue of unrouted events. It has no SET clause, so the planner inlines it into the calling statement.
CREATE OR REPLACE FUNCTION destinations_of(p_event_type text, p_chosen text)
RETURNS TABLE (destination text, skips boolean)
LANGUAGE sql
STABLE
AS $$
  SELECT COALESCE(p_chosen, route.destination, ''), COALESCE(route.skips, false)
  FROM (SELECT) AS event -- This yields a row even if no route matches.
  LEFT JOIN (
    SELECT destination, skips
    FROM routes
    WHERE p_event_type LIKE event_type
    ORDER BY place
    FETCH FIRST ROW WITH TIES
  ) AS route ON true
  -- A chosen destination replaces all those of the route, which agree on skips.
  LIMIT CASE WHEN p_chosen IS NOT NULL THEN 1 END
$$;
