-- Hands a new event over to Debezium within the writer's transaction. An event that's handed over
-- leaves its queue and gets a receipt, as if a relay had delivered it. A skipped event remains
-- queued for the relay.
--
-- The hand_over trigger, which calls this procedure, is installed only if a deployment has a
-- Debezium destination. It fires after the enqueue trigger has locked the ordering key and queued
-- the event. To avoid gap locks, this procedure changes only rows that the transaction already
-- holds, and finds them by primary key.
CREATE PROCEDURE outbox.hand_over_event(p_generation VARCHAR(64), p_id CHAR(36), p_type VARCHAR(255), p_key VARCHAR(255))
MODIFIES SQL DATA
BEGIN
  DECLARE v_may_hand_over, v_is_left_queued, v_is_key_idle, v_is_ready, v_written, v_is_done BOOLEAN;
  DECLARE v_destination, v_topic VARCHAR(255);
  DECLARE v_source VARCHAR(256);
  DECLARE v_max_bytes INT;
  DECLARE v_seq BIGINT;
  DECLARE table_newer_than_snapshot CONDITION FOR 1412;

  DECLARE due_rows CURSOR FOR
    SELECT
      queued.seq,
      queued.destination,
      settings.topic,
      settings.source,
      settings.max_bytes,
      -- Check the configured and target columns because deploying an earlier release updates them
      -- without updating the hand_over trigger.
      destination_mode(destination.failures, destination.paused_until, destination.error_code) = 'up'
        AND destination.configured
        AND destination.target = CONCAT('debezium:', settings.topic)
    FROM queue queued FORCE INDEX (queue_event)
    LEFT JOIN debezium_destinations settings
      ON settings.generation = p_generation
      AND settings.name = queued.destination
    LEFT JOIN destinations destination
      ON destination.name = settings.name
    WHERE queued.event_id = p_id
      -- Match only rows that the current statement queued and that aren't scheduled.
      AND queued.due_at = UTC_TIMESTAMP(3)
      AND (settings.name IS NOT NULL OR queued.destination = '');

  DECLARE CONTINUE HANDLER FOR NOT FOUND SET v_is_done = TRUE;
  -- A transaction that started before the upgrade from 0.1.0 can't update writer_locks.
  DECLARE EXIT HANDLER FOR table_newer_than_snapshot BEGIN END;

  -- If the Performance Schema is disabled, no transaction can hand over events, so there's no need
  -- to update queued_at either.
  IF @@performance_schema THEN
    SET v_may_hand_over = may_hand_over(p_generation);
    SET v_is_left_queued = NOT v_may_hand_over;
  END IF;

  IF v_may_hand_over THEN
    SET v_is_key_idle = IF(p_key IS NULL, TRUE, NULL);
    OPEN due_rows;
    each_row: LOOP
      FETCH due_rows INTO v_seq, v_destination, v_topic, v_source, v_max_bytes, v_is_ready;
      IF v_is_done THEN
        LEAVE each_row;
      END IF;

      IF v_is_ready AND v_is_key_idle IS NULL THEN
        CALL check_key_idle(p_generation, p_id, p_key, v_is_key_idle);
      END IF;

      SET v_written = FALSE;
      IF v_is_ready AND v_is_key_idle THEN
        CALL feed_event(p_id, v_topic, v_source, v_max_bytes, v_written);
      END IF;

      IF v_written THEN
        DELETE queued
        FROM queue queued FORCE INDEX (PRIMARY)
        WHERE queued.seq = v_seq
          AND queued.destination = v_destination;

        INSERT INTO receipts (event_id, destination, at, outcome, attempts, broker_message_id, seq, event_type, ordering_key)
        VALUES (
          p_id,
          v_destination,
          -- Use the actual time because replays follow the order of the receipts. UTC_TIMESTAMP()
          -- is fixed at the start of the statement, before any wait for the ordering key.
          UTC_TIMESTAMP(6) + INTERVAL TIMESTAMPDIFF(MICROSECOND, NOW(6), SYSDATE(6)) MICROSECOND,
          'delivered',
          1,
          'handed to Debezium',
          v_seq,
          p_type,
          p_key
        );
      ELSE
        SET v_is_left_queued = TRUE;
      END IF;
    END LOOP;
  END IF;

  -- Change queued_at so that check_key_idle() can detect a snapshot that's missing this event. The
  -- value always increases, even if the clock doesn't.
  IF v_is_left_queued AND p_key IS NOT NULL THEN
    UPDATE writer_locks FORCE INDEX (PRIMARY)
    SET queued_at = GREATEST(UTC_TIMESTAMP(6), COALESCE(queued_at + INTERVAL 1 MICROSECOND, UTC_TIMESTAMP(6)))
    WHERE bucket = CRC32(p_key) % 1024
      AND kind = 'ordering'
      AND lock_key = p_key
      AND is_lock = TRUE;
  END IF;
END
