-- Deletes a consumer's skips and partly handled records of an event, with their markers and
-- failures. Reports whether it found any. As in skip_event.sql, each DELETE specifies a whole key.
CREATE PROCEDURE outbox.reopen_event(p_consumer VARCHAR(255), p_id CHAR(36), OUT o_is_changed BOOLEAN)
MODIFIES SQL DATA
BEGIN
  DECLARE v_key VARCHAR(255);
  DECLARE v_is_applied BOOLEAN;
  DECLARE v_originals, v_markers INT;

  SET o_is_changed = FALSE;

  -- Wait for a handler of a replay with --again, which has a shared lock on the original's record.
  SELECT COUNT(*)
  INTO v_originals
  FROM inbox_events original FORCE INDEX (PRIMARY)
  WHERE original.consumer = p_consumer
    AND original.event_id = p_id
    AND original.replay_id = ''
  FOR UPDATE;

  each_record: LOOP
    SELECT MAX(IF(records.is_marked, records.replay_id, NULL)), MAX(NOT records.is_marked)
    INTO v_key, v_is_applied
    FROM (
      SELECT entry.replay_id, (
        SELECT COUNT(*) > 0
        FROM inbox_events marker FORCE INDEX (PRIMARY)
        WHERE marker.consumer = p_consumer
          AND marker.event_id = p_id
          AND (
            marker.replay_id = CONCAT('unfinished:', entry.replay_id)
            OR marker.replay_id = CONCAT('discarded:', entry.replay_id) AND marker.handled_at = entry.handled_at
          )
      ) AS is_marked
      FROM inbox_events entry FORCE INDEX (PRIMARY)
      WHERE entry.consumer = p_consumer
        AND entry.event_id = p_id
        AND entry.replay_id NOT LIKE 'unfinished:%'
        AND entry.replay_id NOT LIKE 'discarded:%'
    ) records;

    DELETE FROM inbox_events WHERE consumer = p_consumer AND event_id = p_id AND replay_id = CONCAT('unfinished:', v_key);
    SET v_markers = ROW_COUNT();

    -- If a replay has applied the event, the original's skip stays as it is.
    IF v_key <> '' OR NOT v_is_applied THEN
      DELETE FROM inbox_events WHERE consumer = p_consumer AND event_id = p_id AND replay_id = CONCAT('discarded:', v_key);
      SET v_markers = v_markers + ROW_COUNT();
    END IF;

    -- If another call deleted the marker first, the record may now be a handler's.
    IF v_markers = 0 THEN
      LEAVE each_record;
    END IF;

    -- If a replay has applied the event, the original's record keeps it from being applied twice.
    IF v_key <> '' OR NOT v_is_applied THEN
      DELETE FROM inbox_events WHERE consumer = p_consumer AND event_id = p_id AND replay_id = v_key;
    END IF;

    DELETE FROM consumer_failures WHERE event_id = p_id AND consumer = p_consumer AND replay_id = v_key;
    SET o_is_changed = TRUE;
  END LOOP each_record;
END
