-- Sets a destination's floor if many dead index records precede its first due event, and removes
-- the floor otherwise. A floor is a low-water mark for next_at. Most searches for first attempts
-- (see lease_events.sql) start there to skip dead records that InnoDB can't purge while an old
-- snapshot is held.
--
-- The floor is only a hint. An event can appear below it, for example when a long-running
-- transaction commits. That event is found after the floor expires, when claim() calls this
-- procedure again.
--
-- The caller must hold the destination lock.
CREATE PROCEDURE outbox.renew_floor(p_destination VARCHAR(255))
MODIFIES SQL DATA
BEGIN
  -- A routine can't count the records that InnoDB skips, so time the search instead. This threshold
  -- corresponds to about 20,000 dead records.
  DECLARE c_slow_search_us INT DEFAULT 2000;
  -- For a new floor, require multiple slow searches because one might just have waited for the CPU
  -- or disk.
  DECLARE c_searches_for_new_floor INT DEFAULT 3;
  -- Set the floor at least this far in the past so that ordinary transactions have time to commit.
  DECLARE c_slack_seconds INT DEFAULT 1;
  -- Start a new epoch (see key_floor_epoch.sql) if renewals stop for longer than this, because the
  -- database might have been restored.
  DECLARE c_max_break_seconds INT DEFAULT 10;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  DECLARE v_has_floor, v_continues_period, v_is_slow BOOLEAN;
  DECLARE v_searches INT DEFAULT 0;
  DECLARE v_started_at DATETIME(6);
  DECLARE v_first_due_at DATETIME(3);

  SELECT floor_next_at IS NOT NULL, v_now BETWEEN floors_set_at AND floors_set_at + INTERVAL c_max_break_seconds SECOND
  INTO v_has_floor, v_continues_period
  FROM destinations
  WHERE name = p_destination;

  REPEAT
    -- Use SYSDATE() because the other clock functions don't advance during a statement.
    SET v_started_at = SYSDATE(6);
    SELECT first_due_at(p_destination, 0, NULL)
    INTO v_first_due_at;
    SET v_is_slow = TIMESTAMPDIFF(MICROSECOND, v_started_at, SYSDATE(6)) > c_slow_search_us;
    SET v_searches = v_searches + 1;
  UNTIL v_has_floor OR NOT v_is_slow OR v_searches = c_searches_for_new_floor
  END REPEAT;

  IF v_is_slow THEN
    UPDATE destinations destination
    SET destination.floor_next_at = LEAST(COALESCE(v_first_due_at, v_now), v_now - INTERVAL c_slack_seconds SECOND),
        destination.floors_set_at = v_now,
        destination.floor_period = IF(v_continues_period, destination.floor_period, UUID())
    WHERE destination.name = p_destination;
  ELSEIF v_has_floor THEN
    UPDATE destinations destination
    SET destination.floor_next_at = NULL,
        destination.floors_set_at = NULL,
        destination.floor_period = NULL
    WHERE destination.name = p_destination;
  END IF;
END
