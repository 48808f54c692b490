-- Tells whether a queue has a due event of this priority that is no suspect, leased or not. The search starts at the low-water
-- mark p_floor. It runs with the search path and planner settings of claim().
CREATE OR REPLACE FUNCTION has_due_priority(p_destination text, p_priority integer, p_floor timestamptz)
RETURNS boolean
LANGUAGE plpgsql
AS $$
DECLARE
  -- A volatile function in the condition would not bound the index scan.
  v_now timestamptz := clock_timestamp();
BEGIN
  PERFORM
  FROM queue
  WHERE destination = p_destination
    AND priority = p_priority
    AND crashes = 0
    AND next_at BETWEEN p_floor AND v_now
  -- This order selects the index queue_priority. EXISTS would discard it.
  ORDER BY next_at
  LIMIT 1;

  RETURN FOUND;
END $$;
