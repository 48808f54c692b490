-- Returns whether a claim might find work for a destination, ignoring suspected poison events.
-- Leased and rate-limited events count as work, and the caller must check for an open circuit. The
-- arguments are columns from the destination's row.
--
-- Unlike on PostgreSQL, an idle half-open circuit doesn't count as work because the claim that
-- follows each wait closes it anyway.
CREATE FUNCTION outbox.needs_claim(
  p_destination VARCHAR(255),
  p_failures INT,
  p_retries_paused_until DATETIME(3),
  p_floor DATETIME(3)
)
RETURNS BOOLEAN
READS SQL DATA
RETURN IF(
  -- While retries are delayed, ignore them so that wait() keeps polling.
  p_failures = 0 AND p_retries_paused_until > UTC_TIMESTAMP(3),
  COALESCE(first_due_at(p_destination, 0, p_floor), first_due_at(p_destination, 1, NULL)) IS NOT NULL,
  has_due_events(p_destination, FALSE, p_floor)
)
