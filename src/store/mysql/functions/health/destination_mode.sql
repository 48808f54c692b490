-- Reports circuit_state() under its released names, which also say why a circuit is open:
--   up           closed
--   backing_off  open after failures or throttling, or while a relay sends probes
--   retry_after  open for a time that the destination has asked for, which no settlement shortens
--   paused       open until an operator or a deployment resumes the destination
--   probing      half-open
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
