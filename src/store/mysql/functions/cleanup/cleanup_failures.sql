-- Checks about p_max_rows of consumers' failures, starting at the event ID p_from. Specify NULL for
-- the first call, and pass each result to the following call until the result is NULL.
--
-- A failure is deleted when it expires or the inbox has closed it. A closed failure must be deleted
-- before the consumer prunes its inbox record, which takes at least a day. Otherwise, it would
-- appear to be open again.
--
-- Rows are found without locks and then changed by their full primary key, so this function never
-- waits for a handler. STRAIGHT_JOIN and FORCE INDEX force one lookup per row.
CREATE FUNCTION outbox.cleanup_failures(p_max_rows INT, p_from CHAR(36))
RETURNS CHAR(36)
MODIFIES SQL DATA
BEGIN
  -- The longest time that SQS keeps a dead letter.
  DECLARE c_retention_days INT DEFAULT 14;
  -- A discarded dead letter usually gets a retry next, which finds the queue in this table.
  DECLARE c_discard_grace_hours INT DEFAULT 1;

  DECLARE v_from CHAR(36) DEFAULT COALESCE(p_from, '');
  DECLARE v_last, v_next CHAR(36);
  DECLARE v_expired, v_closed, v_orphans JSON;
  DECLARE missing_table CONDITION FOR 1146;

  SELECT MAX(page.event_id)
  INTO v_last
  FROM (
    SELECT failure.event_id
    FROM consumer_failures failure FORCE INDEX (PRIMARY)
    WHERE failure.event_id >= v_from
    ORDER BY failure.event_id
    LIMIT p_max_rows
  ) page;

  IF v_last IS NULL THEN
    RETURN NULL;
  END IF;

  SELECT JSON_ARRAYAGG(JSON_ARRAY(failure.event_id, failure.consumer, failure.replay_id, failure.last_at))
  INTO v_expired
  FROM consumer_failures failure FORCE INDEX (PRIMARY)
  WHERE failure.event_id BETWEEN v_from AND v_last
    AND failure.last_at < UTC_TIMESTAMP(6) - INTERVAL c_retention_days DAY;

  BEGIN
    -- The schema might not have an inbox.
    DECLARE EXIT HANDLER FOR missing_table BEGIN END;

    SELECT JSON_ARRAYAGG(JSON_ARRAY(failure.event_id, failure.consumer, failure.replay_id, failure.last_at))
    INTO v_closed
    FROM consumer_failures failure FORCE INDEX (PRIMARY)
    WHERE failure.event_id BETWEEN v_from AND v_last
      AND (
        SELECT MAX(inbox_events.replay_id = failure.replay_id)
          AND NOT MAX(inbox_events.replay_id = CONCAT('unfinished:', failure.replay_id))
          AND NOT MAX(
            inbox_events.replay_id = CONCAT('discarded:', failure.replay_id)
            AND failure.gave_up
            AND inbox_events.handled_at > UTC_TIMESTAMP(3) - INTERVAL c_discard_grace_hours HOUR
          )
        FROM inbox_events FORCE INDEX (PRIMARY)
        WHERE inbox_events.consumer = failure.consumer
          AND inbox_events.event_id = failure.event_id
      );
  END;

  -- cleanup() and erasure clear the messages of the events that they delete. This covers events
  -- that were deleted manually or by an earlier release's cleanup.
  SELECT JSON_ARRAYAGG(JSON_ARRAY(failure.event_id, failure.consumer, failure.replay_id))
  INTO v_orphans
  FROM consumer_failures failure FORCE INDEX (PRIMARY)
  WHERE failure.event_id BETWEEN v_from AND v_last
    AND failure.message IS NOT NULL
    AND 0 = (SELECT COUNT(*) FROM events event FORCE INDEX (PRIMARY) WHERE event.id = failure.event_id);

  UPDATE JSON_TABLE(v_orphans, '$[*]' COLUMNS (
    event_id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$[0]',
    consumer VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[1]',
    replay_id VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[2]'
  )) item
  STRAIGHT_JOIN consumer_failures failure FORCE INDEX (PRIMARY)
    ON failure.event_id = item.event_id
    AND failure.consumer = item.consumer
    AND failure.replay_id = item.replay_id
  SET failure.message = NULL;

  -- Compare last_at to keep a failure that has been recorded again since it was read.
  SET v_closed = JSON_MERGE_PRESERVE(COALESCE(v_closed, JSON_ARRAY()), COALESCE(v_expired, JSON_ARRAY()));
  DELETE failure
  FROM JSON_TABLE(v_closed, '$[*]' COLUMNS (
    event_id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$[0]',
    consumer VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[1]',
    replay_id VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[2]',
    last_at DATETIME(6) PATH '$[3]'
  )) item
  STRAIGHT_JOIN consumer_failures failure FORCE INDEX (PRIMARY)
    ON failure.event_id = item.event_id
    AND failure.consumer = item.consumer
    AND failure.replay_id = item.replay_id
  WHERE failure.last_at = item.last_at;

  SELECT MAX(following.event_id)
  INTO v_next
  FROM (
    SELECT failure.event_id
    FROM consumer_failures failure FORCE INDEX (PRIMARY)
    WHERE failure.event_id > v_last
    ORDER BY failure.event_id
    LIMIT 1
  ) following;

  RETURN v_next;
END
//
GRANT EXECUTE ON FUNCTION outbox.cleanup_failures TO outbox_cleanup
