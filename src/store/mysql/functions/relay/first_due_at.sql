-- Returns the earliest next_at among the due events with the specified priority, ignoring suspected
-- poison events, or NULL if there are none. If p_floor isn't NULL, the search starts there.
--
-- For why this is a function, see has_due_events.sql. For the optimizer hints, see
-- lease_events.sql.
CREATE FUNCTION outbox.first_due_at(p_destination VARCHAR(255), p_priority INT, p_floor DATETIME(3))
RETURNS DATETIME(3)
READS SQL DATA
BEGIN
  DECLARE v_from DATETIME(3) DEFAULT COALESCE(p_floor, '1000-01-01');
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_first DATETIME(3);

  -- Avoid MIN(), which would ignore the end of the range and keep reading dead records beyond it.
  SELECT (
    SELECT /*+ NO_ICP(queued) */ queued.next_at
    FROM queue queued FORCE INDEX (queue_priority)
    WHERE queued.destination = p_destination
      AND queued.suspect = FALSE
      AND queued.priority = p_priority
      AND queued.next_at BETWEEN v_from AND v_now
      AND queued.bytes >= 0 -- Always true. See the hints in lease_events.sql.
    ORDER BY queued.next_at
    LIMIT 1
  )
  INTO v_first;

  RETURN v_first;
END
