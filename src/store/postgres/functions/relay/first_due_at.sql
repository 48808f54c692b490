-- Returns the lowest next_at among the due events of a queue that are no suspects, leased or not, or null if there is none. The
-- search starts at the low-water mark p_floor. It runs with the search path and planner settings of claim().
CREATE OR REPLACE FUNCTION first_due_at(p_destination text, p_floor timestamptz)
RETURNS timestamptz
LANGUAGE plpgsql
AS $$
DECLARE
  -- A volatile function in the condition would not bound the index scan.
  v_now timestamptz := clock_timestamp();
BEGIN
  RETURN (
    SELECT next_at
    FROM queue
    WHERE destination = p_destination
      AND NOT suspect
      AND next_at BETWEEN p_floor AND v_now
    ORDER BY next_at
    LIMIT 1
  );
END $$;
