-- Returns how long a destination's circuit stays open, given the columns of its row. It is 0 while it is half-open, and NULL
-- while it is closed.
CREATE FUNCTION outbox.backoff_left_ms(p_failures INT, p_paused_until DATETIME(3), p_error_code TEXT)
RETURNS BIGINT
NO SQL
RETURN IF(
  destination_mode(p_failures, p_paused_until, p_error_code) <> 'up',
  GREATEST(0, TIMESTAMPDIFF(MICROSECOND, UTC_TIMESTAMP(3), p_paused_until) DIV 1000),
  NULL
)
