-- Returns whether calling choose_retries_and_probes() again would reach more events after a call
-- that returned none. That call parked the blocked events it examined, up to a limit, so the next
-- call gets further if any due, unleased event remains.
--
-- The caller must hold the destination lock. For the optimizer hints, see lease_events.sql.
CREATE FUNCTION outbox.has_retries_or_probes_left(p_destination VARCHAR(255), p_retries INT, p_in_flight JSON)
RETURNS BOOLEAN
READS SQL DATA
BEGIN
  -- Match the smallest window in choose_retries_and_probes() so that its next call reaches any
  -- event found here.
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
