-- Records that a consumer failed to handle an event. Call it after the handler's rollback.
-- p_failure is a JSON object that's described in docs/guide/plain-sql.md. Does nothing if the
-- event's ID isn't one that an outbox can have sent. The call is safe to repeat.
--
-- Outside a transaction, this procedure uses its own READ COMMITTED transaction, which locks no
-- gaps. Inside one, it joins it. Starting another would commit whatever the caller had done.
--
-- Consumers call this procedure by name, so its statements must never change, and it can't call
-- another routine. It's granted to the accounts that can write to the inbox (see derived-grants.ts).
CREATE PROCEDURE outbox.record_failure(p_failure LONGTEXT)
MODIFIES SQL DATA
BEGIN
  -- These codes say nothing about the cause, so each replaces only itself and the codes after it.
  DECLARE c_vague_codes VARCHAR(50) DEFAULT 'PartlyHandled,RecordLocked,NotTried';

  DECLARE v_event_id, v_consumer, v_replay_id, v_code, v_location, v_message, v_queue_arn LONGTEXT;
  DECLARE v_id CHAR(36);
  DECLARE v_attempt, v_vagueness INT;
  DECLARE v_is_last, v_has_event BOOLEAN;
  DECLARE v_owns_transaction BOOLEAN DEFAULT TRUE;
  DECLARE v_table_wait_seconds BIGINT DEFAULT @@session.lock_wait_timeout;
  DECLARE v_row_wait_seconds BIGINT DEFAULT @@session.innodb_lock_wait_timeout;
  DECLARE transaction_in_progress CONDITION FOR 1568;

  -- The definer might be allowed to write to a read-only server, which would break replication.
  IF @@read_only THEN
    SIGNAL SQLSTATE 'HY000'
    SET MYSQL_ERRNO = 1290,
        MESSAGE_TEXT = 'read_only is ON, as on a replica, and the outbox never writes to a read-only server';
  END IF;

  SELECT
    given.event_id,
    given.consumer,
    COALESCE(given.replay_id, ''),
    COALESCE(given.attempt, 1),
    COALESCE(given.is_last, FALSE),
    LEFT(COALESCE(given.code, 'Error'), 255),
    LEFT(given.location, 300),
    LEFT(given.message, 1000),
    LEFT(given.queue_arn, 255)
  INTO v_event_id, v_consumer, v_replay_id, v_attempt, v_is_last, v_code, v_location, v_message, v_queue_arn
  FROM JSON_TABLE(p_failure, '$' COLUMNS (
    event_id LONGTEXT COLLATE utf8mb4_0900_bin PATH '$.eventId',
    consumer LONGTEXT COLLATE utf8mb4_0900_bin PATH '$.consumer',
    replay_id LONGTEXT COLLATE utf8mb4_0900_bin PATH '$.replayId',
    attempt INT PATH '$.attempt' ERROR ON ERROR,
    is_last BOOLEAN PATH '$.isLast' ERROR ON ERROR,
    code LONGTEXT COLLATE utf8mb4_0900_bin PATH '$.code',
    location LONGTEXT COLLATE utf8mb4_0900_bin PATH '$.location',
    message LONGTEXT COLLATE utf8mb4_0900_bin PATH '$.message',
    queue_arn LONGTEXT COLLATE utf8mb4_0900_bin PATH '$.queueArn'
  )) given;

  IF (
    v_event_id IS NOT NULL
    AND CHAR_LENGTH(v_consumer) BETWEEN 1 AND 255
    AND CHAR_LENGTH(v_replay_id) <= 255
  ) IS NOT TRUE THEN
    SIGNAL SQLSTATE '22023'
    SET MESSAGE_TEXT = 'record_failure needs an eventId, a consumer of 1 to 255 characters, and a replayId of at most 255';
  END IF;

  IF CHAR_LENGTH(v_event_id) = 36 AND IS_UUID(v_event_id) THEN
    SET v_id = v_event_id, v_vagueness = FIND_IN_SET(v_code, c_vague_codes);

    BEGIN
      DECLARE EXIT HANDLER FOR transaction_in_progress SET v_owns_transaction = FALSE;
      SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
      START TRANSACTION;
    END;

    BEGIN
      DECLARE EXIT HANDLER FOR SQLEXCEPTION
      BEGIN
        SET SESSION lock_wait_timeout = v_table_wait_seconds, SESSION innodb_lock_wait_timeout = v_row_wait_seconds;
        IF v_owns_transaction THEN
          ROLLBACK;
        END IF;
        RESIGNAL;
      END;

      -- The consumer might need this connection for its next message.
      SET SESSION lock_wait_timeout = 1, SESSION innodb_lock_wait_timeout = 1;

      -- Store the message only while holding the event, so that a late attempt can't restore text
      -- that an erasure or the cleanup has removed. Look before locking. In a caller's REPEATABLE
      -- READ transaction, locking an unknown ID would lock a gap that writers insert into.
      SELECT COUNT(*)
      INTO v_has_event
      FROM events event FORCE INDEX (PRIMARY)
      WHERE event.id = v_id;

      IF v_has_event THEN
        SELECT COUNT(*)
        INTO v_has_event
        FROM events event FORCE INDEX (PRIMARY)
        WHERE event.id = v_id
        FOR SHARE SKIP LOCKED;
      END IF;
      SET v_message = IF(v_has_event, v_message, NULL);

      -- Assign error_code last because each assignment sees the results of the earlier ones.
      INSERT INTO consumer_failures (
        event_id, consumer, replay_id, attempts, first_at, last_at, gave_up, error_code, location, message, queue_arn
      )
      VALUES (
        v_id, v_consumer, v_replay_id, v_attempt, UTC_TIMESTAMP(6), UTC_TIMESTAMP(6), v_is_last, v_code, v_location,
        v_message, v_queue_arn
      )
      ON DUPLICATE KEY UPDATE
        attempts = v_attempt,
        last_at = UTC_TIMESTAMP(6),
        gave_up = v_is_last,
        queue_arn = COALESCE(v_queue_arn, queue_arn),
        location = IF(v_vagueness <= FIND_IN_SET(error_code, c_vague_codes), v_location, location),
        message = IF(v_vagueness <= FIND_IN_SET(error_code, c_vague_codes), v_message, message),
        error_code = IF(v_vagueness <= FIND_IN_SET(error_code, c_vague_codes), v_code, error_code);

      IF v_owns_transaction THEN
        COMMIT;
      END IF;
      SET SESSION lock_wait_timeout = v_table_wait_seconds, SESSION innodb_lock_wait_timeout = v_row_wait_seconds;
    END;
  END IF;
END
