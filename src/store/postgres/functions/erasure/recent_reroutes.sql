-- Returns a number that changes whenever an operator has rerouted events, or null if none ever has. It runs with the search path
-- and planner settings of its callers, find_last_blockers() and spare_blockers().
CREATE OR REPLACE FUNCTION recent_reroutes()
RETURNS bigint
LANGUAGE sql
AS $$
  -- Entries can commit out of order, so the highest id alone would miss one. Only the index audit_action has this order.
  SELECT CAST(sum(recent.id) AS bigint)
  FROM (
    SELECT id
    FROM audit
    WHERE action BETWEEN 'reroute' AND 'reroute'
    ORDER BY action DESC, id DESC
    LIMIT 100
  ) AS recent
$$;
