-- Tells whether a claim would find work at a destination at p_now, apart from suspects.
-- It runs with the search path and planner settings of claim().
CREATE OR REPLACE FUNCTION needs_claim(p_state destinations, p_now timestamptz)
RETURNS boolean
LANGUAGE plpgsql
AS $$
BEGIN
  -- Retries that are delayed must not end a claim's wait.
  IF circuit_state(p_state, p_now) = 'closed' AND p_state.retries_paused_until > p_now THEN
    RETURN has_due_priority(p_state.name, 0, p_state.floor_next_at) OR has_due_priority(p_state.name, 1, p_state.floor_next_at);
  END IF;

  -- A claim calls close_circuit_if_idle() only for the destinations that it locks, so an idle half-open circuit counts as work.
  RETURN first_due_at(p_state.name, p_state.floor_next_at) IS NOT NULL
    OR (circuit_state(p_state, p_now) = 'half_open' AND NOT has_events_to_send(p_state.name));
END $$;
