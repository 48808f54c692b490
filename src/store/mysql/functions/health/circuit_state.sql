-- Returns the state of a destination's circuit breaker, given the columns of its row:
--   closed     Claims take its events.
--   open       Claims take nothing until paused_until. That is the end of a backoff, of an operator's pause, or of the lease of
--              the probes that a relay is sending.
--   half_open  That time has passed, and the next claim takes probes.
--
-- The column failures counts how often in a row the circuit has opened. Decision 51 has a diagram of the transitions.
-- Only the routines of this folder interpret the circuit's columns.
CREATE FUNCTION outbox.circuit_state(p_failures INT, p_paused_until DATETIME(3))
RETURNS VARCHAR(20)
NO SQL
RETURN CASE WHEN p_paused_until > UTC_TIMESTAMP(3) THEN 'open' WHEN p_failures > 0 THEN 'half_open' ELSE 'closed' END
