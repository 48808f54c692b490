-- Makes a consumer skip an event and its failed replays, and reports whether anything changed. A
-- skip is an ordinary inbox record plus a marker with the same handled_at, so they expire together.
--
-- If p_may_finish is true, a partly handled event becomes a handled one.
--
-- Each DELETE specifies a whole primary key. A range would also wait for the next event's handler.
CREATE PROCEDURE outbox.skip_event(
  p_consumer VARCHAR(255),
  p_id CHAR(36),
  p_may_finish BOOLEAN,
  OUT o_is_changed BOOLEAN
)
MODIFIES SQL DATA
BEGIN
  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  -- Lock the records in the consumer's order, which starts with the original.
  DECLARE v_key VARCHAR(255) DEFAULT '';

  SET o_is_changed = FALSE;

  WHILE v_key IS NOT NULL DO
    -- This waits for a running handler, and inserts nothing if the handler commits.
    INSERT IGNORE INTO inbox_events (consumer, event_id, replay_id, handled_at)
    VALUES (p_consumer, p_id, v_key, v_now);

    IF ROW_COUNT() > 0 THEN
      -- Pruning can leave a marker without its record.
      DELETE FROM inbox_events WHERE consumer = p_consumer AND event_id = p_id AND replay_id = CONCAT('discarded:', v_key);
      DELETE FROM inbox_events WHERE consumer = p_consumer AND event_id = p_id AND replay_id = CONCAT('unfinished:', v_key);

      INSERT INTO inbox_events (consumer, event_id, replay_id, handled_at)
      VALUES (p_consumer, p_id, CONCAT('discarded:', v_key), v_now);
      SET o_is_changed = TRUE;
    END IF;

    SELECT MIN(failure.replay_id)
    INTO v_key
    FROM consumer_failures failure FORCE INDEX (PRIMARY)
    WHERE failure.event_id = p_id
      AND failure.consumer = p_consumer
      AND failure.replay_id > v_key;
  END WHILE;

  each_marker: WHILE p_may_finish DO
    SELECT MIN(entry.replay_id)
    INTO v_key
    FROM inbox_events entry FORCE INDEX (PRIMARY)
    WHERE entry.consumer = p_consumer
      AND entry.event_id = p_id
      AND entry.replay_id LIKE 'unfinished:%';

    DELETE FROM inbox_events WHERE consumer = p_consumer AND event_id = p_id AND replay_id = v_key;
    IF ROW_COUNT() = 0 THEN
      LEAVE each_marker;
    END IF;
    SET o_is_changed = TRUE;
  END WHILE each_marker;
END
