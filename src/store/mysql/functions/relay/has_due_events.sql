-- Returns whether a destination has a due suspect (see claim.sql) or, if p_suspects is false, a due
-- event that isn't a suspect. p_floor is the queue's floor (see renew_floor.sql), or NULL if it
-- doesn't have one.
--
-- As a correlated subquery, this search could use only the first two columns of the index, so it
-- would read past every parked, failed and scheduled event. In a function, the arguments are
-- constants, so MySQL seeks directly to the due events.
CREATE FUNCTION outbox.has_due_events(p_destination VARCHAR(255), p_suspects BOOLEAN, p_floor DATETIME(3))
RETURNS BOOLEAN
READS SQL DATA
BEGIN
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_found BOOLEAN;

  IF p_suspects OR p_floor IS NULL THEN
    -- For the optimizer hints, see lease_events.sql.
    SELECT EXISTS (
      SELECT /*+ NO_ICP(queued) */ 1
      FROM queue queued FORCE INDEX (queue_next)
      WHERE queued.destination = p_destination
        AND queued.suspect = p_suspects
        AND queued.next_at <= v_now
        AND queued.bytes >= 0 -- Always true. See the hints in lease_events.sql.
    )
    INTO v_found;
  ELSE
    -- The floor applies only to first attempts.
    SELECT first_due_at(p_destination, 0, p_floor) IS NOT NULL
      OR first_due_at(p_destination, 1, NULL) IS NOT NULL
      OR first_due_at(p_destination, -1, NULL) IS NOT NULL
    INTO v_found;
  END IF;

  RETURN v_found;
END
