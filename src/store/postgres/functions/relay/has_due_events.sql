-- Tells whether a queue has a due event, leased or not. If p_crashes is above 0, it looks only for suspects with at most that
-- many crashes, and otherwise only for the other events. It runs with the search path and planner settings of claim().
CREATE OR REPLACE FUNCTION has_due_events(p_destination text, p_crashes integer)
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
    AND suspect = (p_crashes > 0)
    AND crashes <= p_crashes
    AND next_at <= v_now
  -- This order selects the index queue_next. EXISTS would discard it.
  ORDER BY next_at
  LIMIT 1;

  RETURN FOUND;
END $$;
