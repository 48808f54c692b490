-- Tells whether a queue has a due event of this priority that is no suspect. has_due_events.sql explains why this is a function.
CREATE FUNCTION outbox.has_due_priority(p_destination VARCHAR(255), p_priority INT)
RETURNS BOOLEAN
READS SQL DATA
BEGIN
  DECLARE v_earliest DATETIME(3);

  SELECT MIN(queued.next_at)
  INTO v_earliest
  FROM queue queued FORCE INDEX (queue_priority) -- A queue's statistics are always stale.
  WHERE queued.destination = p_destination
    AND queued.suspect = FALSE
    AND queued.priority = p_priority;

  RETURN COALESCE(v_earliest <= UTC_TIMESTAMP(3), FALSE);
END
