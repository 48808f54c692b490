-- Returns the state of a destination's circuit breaker at p_now:
--   closed     Claims take its events.
--   open       Claims take nothing until paused_until. That is the end of a backoff, of an operator's pause, or of the lease of
--              the probes that a relay is sending.
--   half_open  That time has passed, and the next claim takes probes.
--
-- The column failures counts how often in a row the circuit has opened. Decision 51 has a diagram of the transitions.
-- Only the routines of this folder interpret the circuit's columns. This one has no SET clause, so the planner inlines it.
CREATE OR REPLACE FUNCTION circuit_state(p_state destinations, p_now timestamptz)
RETURNS text
LANGUAGE sql
IMMUTABLE
AS $$
  SELECT CASE WHEN p_state.paused_until > p_now THEN 'open' WHEN p_state.failures > 0 THEN 'half_open' ELSE 'closed' END
$$;
