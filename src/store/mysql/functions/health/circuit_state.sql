-- Returns the state of a destination's circuit breaker, based on two columns from its row:
--   closed      Events are claimed normally.
--   open        Nothing is claimed until paused_until, which is the end of a backoff, an operator's
--               pause or the lease for the probes that a relay is sending.
--   half_open   The circuit opened, but paused_until has passed, so the next claim takes probes.
--
-- The failures column counts how many consecutive times the circuit opened. Only routines in this
-- folder interpret the circuit's columns. For a state diagram, see ADR 51.
CREATE FUNCTION outbox.circuit_state(p_failures INT, p_paused_until DATETIME(3))
RETURNS VARCHAR(20)
NO SQL
RETURN CASE WHEN p_paused_until > UTC_TIMESTAMP(3) THEN 'open' WHEN p_failures > 0 THEN 'half_open' ELSE 'closed' END
