-- Returns the mode of a destination, given the columns of its row:
--   up           Claims take its events.
--   backing_off  Claims take nothing until paused_until, because it is down or throttles, or because a relay is probing it.
--   retry_after  The same, for a time that the destination has asked for. No settlement shortens it.
--   probing      A backoff has ended, and the next claim takes probes.
--   paused       Claims take nothing until an operator or a deployment resumes it.
--
-- Only the routines of this folder interpret the columns of a destination's health. All others ask for its mode.
CREATE FUNCTION outbox.destination_mode(p_failures INT, p_paused_until DATETIME(3), p_error_code TEXT)
RETURNS VARCHAR(20)
NO SQL
RETURN CASE
  WHEN p_paused_until > UTC_TIMESTAMP(3) THEN CASE p_error_code
    WHEN 'PausedByOperator' THEN 'paused'
    WHEN 'RetryAfter' THEN 'retry_after'
    ELSE 'backing_off'
  END
  WHEN p_failures > 0 THEN 'probing'
  ELSE 'up'
END
//
GRANT EXECUTE ON FUNCTION outbox.destination_mode TO outbox_operator
