-- Closes a half-open circuit if its queue has no events left, because no probe could ever close it.
-- The caller holds the destination lock, and p_state is its row. It runs with the search path and planner settings of claim().
CREATE OR REPLACE FUNCTION close_circuit_if_idle(p_state destinations)
RETURNS void
LANGUAGE plpgsql
AS $$
DECLARE
  c_any_crashes CONSTANT integer := 2147483647;
BEGIN
  IF circuit_state(p_state, clock_timestamp()) = 'half_open'
    AND NOT has_events_to_send(p_state.name)
    AND NOT has_due_events(p_state.name, c_any_crashes)
  THEN
    UPDATE destinations
    SET failures = 0, rejections = 0
    WHERE name = p_state.name;
  END IF;
END $$;
