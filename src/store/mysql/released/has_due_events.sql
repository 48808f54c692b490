-- Tells whether a queue has a due event among its suspects, or among its other events.
--
-- As a correlated subquery, this search could use only the first two columns of the index, and would read past every sleeping,
-- failed and scheduled event of the queue. In a function the arguments are constants, so MySQL seeks to the due events.
CREATE FUNCTION outbox.has_due_events(p_destination VARCHAR(255), p_suspects BOOLEAN)
RETURNS BOOLEAN
READS SQL DATA
BEGIN
  DECLARE v_earliest DATETIME(3);

  SELECT MIN(queued.next_at)
  INTO v_earliest
  FROM queue queued FORCE INDEX (queue_next) -- A queue's statistics are always stale.
  WHERE queued.destination = p_destination
    AND queued.suspect = p_suspects;

  RETURN COALESCE(v_earliest <= UTC_TIMESTAMP(3), FALSE);
END
