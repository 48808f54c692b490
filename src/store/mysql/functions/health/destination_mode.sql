-- Returns the circuit's state using the public names, which also indicate why it's open:
--   up            Closed.
--   backing_off   Open after failures or throttling, or while a relay is sending probes.
--   retry_after   Open for a period that the destination requested. Settlements can't shorten it.
--   paused        Open until an operator or a deployment resumes the destination.
--   probing       Half-open.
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
