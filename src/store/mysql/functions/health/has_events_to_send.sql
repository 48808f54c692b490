-- Returns whether a destination has an event that's due or waiting for a retry. It checks only the
-- earliest event per priority. Scheduled, failed and parked events don't count, and neither do
-- suspected poison events.
CREATE FUNCTION outbox.has_events_to_send(p_destination VARCHAR(255))
RETURNS BOOLEAN
READS SQL DATA
BEGIN
  DECLARE v_priority INT DEFAULT -1;
  DECLARE v_found BOOLEAN DEFAULT FALSE;

  WHILE v_priority <= 1 AND NOT v_found DO
    SELECT COUNT(*) > 0
    INTO v_found
    FROM (
      SELECT queued.due_at
      FROM queue queued FORCE INDEX (queue_priority) -- The queue's statistics are usually stale.
      WHERE queued.destination = p_destination
        AND queued.suspect = FALSE
        AND queued.priority = v_priority
        AND queued.next_at IS NOT NULL
      ORDER BY queued.next_at, queued.seq
      LIMIT 1
    ) first_event
    WHERE first_event.due_at <= UTC_TIMESTAMP(3);

    SET v_priority = v_priority + 1;
  END WHILE;

  RETURN v_found;
END
