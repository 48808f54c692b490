-- Waits up to p_wait_ms until an event is due at one of p_destinations, a JSON array of names, or
-- until an unrouted event needs routing. An expired floor also ends the wait. Destinations with an
-- open circuit are ignored, and so are delayed retries (see needs_claim.sql).
--
-- An idle relay calls this procedure before it claims, except with the drain profile. claim() can't
-- poll because a function has a single snapshot.
CREATE PROCEDURE outbox.wait(p_destinations LONGTEXT, p_wait_ms INT)
MODIFIES SQL DATA
BEGIN
  -- Poll more often if an event was claimed and delivered in the last second, because more events
  -- are likely.
  DECLARE c_busy_poll_seconds DECIMAL(4, 3) DEFAULT 0.008;
  DECLARE c_idle_poll_seconds DECIMAL(4, 3) DEFAULT 0.025;
  DECLARE c_unrouted VARCHAR(255) DEFAULT '';

  -- Use UTC. In the session's time zone, the end of daylight saving time could add an hour to the
  -- wait.
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_deadline DATETIME(3) DEFAULT v_now + INTERVAL p_wait_ms * 1000 MICROSECOND;
  DECLARE v_destinations JSON DEFAULT p_destinations;
  DECLARE v_due_queues INT;
  DECLARE v_poll_seconds DECIMAL(4, 3);

  SELECT IF(MAX(accepted_at) > v_now - INTERVAL 1 SECOND, c_busy_poll_seconds, c_idle_poll_seconds)
  INTO v_poll_seconds
  FROM destinations;

  REPEAT
    -- Commit so that each poll gets a new snapshot.
    COMMIT AND NO CHAIN NO RELEASE;

    SELECT COUNT(*), UTC_TIMESTAMP(3)
    INTO v_due_queues, v_now
    FROM destinations destination
    WHERE (destination.name = c_unrouted OR destination.name MEMBER OF (v_destinations))
      AND CASE
        WHEN circuit_state(destination.failures, destination.paused_until) = 'open' THEN FALSE
        -- If the floor (see renew_floor.sql) has expired, stop waiting so that the claim renews it
        -- and finds any events below it.
        WHEN destination.floors_set_at IS NOT NULL AND has_floor_expired(destination.floors_set_at) THEN TRUE
        WHEN has_due_events(destination.name, TRUE, NULL) THEN TRUE
        ELSE needs_claim(destination.name, destination.failures, destination.retries_paused_until, destination.floor_next_at)
      END;
  UNTIL v_due_queues > 0 OR v_now >= v_deadline OR SLEEP(v_poll_seconds)
  END REPEAT;
END
//
GRANT EXECUTE ON PROCEDURE outbox.wait TO outbox_relay
