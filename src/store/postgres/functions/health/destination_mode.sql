-- Returns the mode of a destination at p_now:
--   up           Claims take its events.
--   backing_off  Claims take nothing until paused_until, because it is down or throttles, or because a relay is probing it.
--   retry_after  The same, for a time that the destination has asked for. No settlement shortens it.
--   probing      A backoff has ended, and the next claim takes probes.
--   paused       Claims take nothing until an operator or a deployment resumes it.
--
-- Only the routines of this folder interpret the columns of a destination's health. All others ask for its mode.
-- This function has no SET clause, so the planner inlines it into the calling statement.
CREATE OR REPLACE FUNCTION destination_mode(p_state destinations, p_now timestamptz)
RETURNS text
LANGUAGE sql
IMMUTABLE
AS $$
  SELECT CASE
    WHEN p_state.paused_until > p_now THEN CASE p_state.error_code
      WHEN 'PausedByOperator' THEN 'paused'
      WHEN 'RetryAfter' THEN 'retry_after'
      ELSE 'backing_off'
    END
    WHEN p_state.failures > 0 THEN 'probing'
    ELSE 'up'
  END
$$;

GRANT EXECUTE ON FUNCTION destination_mode(destinations, timestamptz) TO outbox_operator;
