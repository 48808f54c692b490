-- Tells whether a claim would find work at a destination, apart from suspects. The arguments are columns of its row.
-- Unlike on PostgreSQL, an idle half-open circuit is no work: the claim after each wait closes it in any case.
CREATE FUNCTION outbox.needs_claim(
  p_destination VARCHAR(255),
  p_failures INT,
  p_retries_paused_until DATETIME(3),
  p_floor DATETIME(3)
)
RETURNS BOOLEAN
READS SQL DATA
RETURN IF(
  -- Retries that are delayed must not end a claim's wait.
  p_failures = 0 AND p_retries_paused_until > UTC_TIMESTAMP(3),
  COALESCE(first_due_at(p_destination, 0, p_floor), first_due_at(p_destination, 1, NULL)) IS NOT NULL,
  has_due_events(p_destination, FALSE, p_floor)
)
