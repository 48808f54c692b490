-- Tells whether a queue has a due event among its suspects, or among its other events. p_floor is its low-water mark, or NULL.
--
-- As a correlated subquery, this search could use only the first two columns of the index, and would read past every parked,
-- failed and scheduled event of the queue. In a function the arguments are constants, so MySQL seeks to the due events.
CREATE FUNCTION outbox.has_due_events(p_destination VARCHAR(255), p_suspects BOOLEAN, p_floor DATETIME(3))
RETURNS BOOLEAN
READS SQL DATA
BEGIN
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_found BOOLEAN;

  IF p_suspects OR p_floor IS NULL THEN
    -- lease_events.sql explains the hints.
    SELECT EXISTS (
      SELECT /*+ NO_ICP(queued) */ 1
      FROM queue queued FORCE INDEX (queue_next)
      WHERE queued.destination = p_destination
        AND queued.suspect = p_suspects
        AND queued.next_at <= v_now
        AND queued.bytes >= 0 -- lease_events.sql explains this condition.
    )
    INTO v_found;
  ELSE
    -- The low-water mark holds only for first attempts.
    SELECT first_due_at(p_destination, 0, p_floor) IS NOT NULL
      OR first_due_at(p_destination, 1, NULL) IS NOT NULL
      OR first_due_at(p_destination, -1, NULL) IS NOT NULL
    INTO v_found;
  END IF;

  RETURN v_found;
END
