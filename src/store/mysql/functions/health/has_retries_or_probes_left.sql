-- Tells whether another call of choose_retries_and_probes() would meet further events, after one that has chosen none. Such a
-- call has parked the events that it met, so a due event that is not in flight has not been examined yet.
--
-- Call it under the destination lock. lease_events.sql explains the hints.
CREATE FUNCTION outbox.has_retries_or_probes_left(p_destination VARCHAR(255), p_retries INT, p_in_flight JSON)
RETURNS BOOLEAN
READS SQL DATA
BEGIN
  -- This is the smallest window of choose_retries_and_probes(), so its next call reaches any event that is found here.
  DECLARE c_narrow_window INT DEFAULT 100;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_priority INT DEFAULT 1;
  DECLARE v_is_probe, v_takes_retries, v_has_more BOOLEAN DEFAULT FALSE;

  SELECT circuit_state(failures, paused_until) <> 'closed', p_retries > 0 AND retries_paused_until <= v_now
  INTO v_is_probe, v_takes_retries
  FROM destinations
  WHERE name = p_destination;

  WHILE v_priority >= -1 AND NOT v_has_more DO
    IF v_is_probe OR v_priority = 1 OR (v_priority = -1 AND v_takes_retries) THEN
      SELECT COUNT(*) > 0
      INTO v_has_more
      FROM (
        SELECT /*+ NO_ICP(queued) */ queued.seq
        FROM queue queued FORCE INDEX (queue_priority)
        WHERE queued.destination = p_destination
          AND queued.suspect = FALSE
          AND queued.priority = v_priority
          AND queued.next_at <= v_now
          AND queued.bytes >= 0
        ORDER BY queued.next_at, queued.seq
        LIMIT c_narrow_window
      ) front
      WHERE (front.seq MEMBER OF (p_in_flight)) IS NOT TRUE;
    END IF;

    SET v_priority = v_priority - 1;
  END WHILE;

  RETURN v_has_more;
END
