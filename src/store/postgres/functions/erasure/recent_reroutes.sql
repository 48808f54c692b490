-- Returns a number that changes whenever an operator reroutes events, or null if the audit log has
-- no reroutes.
--
-- This function relies on the search path and planner settings of its callers, find_last_blockers()
-- and spare_blockers().
CREATE OR REPLACE FUNCTION recent_reroutes()
RETURNS bigint
LANGUAGE sql
AS $$
  -- Sum the recent IDs because entries can commit out of order. The highest ID alone could miss
  -- one. The ORDER BY selects the audit_action index, which is the only one with that order.
  SELECT CAST(sum(recent.id) AS bigint)
  FROM (
    SELECT id
    FROM audit
    WHERE action BETWEEN 'reroute' AND 'reroute'
    ORDER BY action DESC, id DESC
    LIMIT 100
  ) AS recent
$$;
