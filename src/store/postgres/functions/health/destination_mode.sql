-- Reports circuit_state() under its released names, which also say why a circuit is open:
--   up           closed
--   backing_off  open after failures or throttling, or while a relay sends probes
--   retry_after  open for a time that the destination has asked for, which no settlement shortens
--   paused       open until an operator or a deployment resumes the destination
--   probing      half-open
--
-- It has no SET clause, so the planner inlines it. Without a search path, it cannot call circuit_state().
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
