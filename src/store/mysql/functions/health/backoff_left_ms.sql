-- Returns how long a destination's circuit remains open, based on the columns in its row. The
-- result is 0 if the circuit is half-open and null if it's closed.
CREATE FUNCTION outbox.backoff_left_ms(p_failures INT, p_paused_until DATETIME(3), p_error_code TEXT)
RETURNS BIGINT
NO SQL
RETURN IF(
  destination_mode(p_failures, p_paused_until, p_error_code) <> 'up',
  GREATEST(0, TIMESTAMPDIFF(MICROSECOND, UTC_TIMESTAMP(3), p_paused_until) DIV 1000),
  NULL
)
