-- Checks a new event before InnoDB stores any part of it. Under REPEATABLE READ, a row that is stored and then undone leaves a
-- gap lock at the end of the primary key, which blocks every other writer until the transaction ends.
CREATE TRIGGER outbox.prepare_event BEFORE INSERT ON outbox.events FOR EACH ROW
BEGIN
  DECLARE v_existing_id CHAR(36);
  DECLARE v_needs_lock BOOLEAN DEFAULT FALSE;
  DECLARE invalid_json CONDITION FOR SQLSTATE '22032';
  DECLARE CONTINUE HANDLER FOR NOT FOUND, invalid_json BEGIN END;

  -- Without a strict sql_mode, MySQL turns an invalid time into a zero date, and the event would be sent at once.
  IF CAST(NEW.available_at AS CHAR) LIKE '%-00%' THEN
    SIGNAL SQLSTATE '22007'
    SET MYSQL_ERRNO = 1292,
        MESSAGE_TEXT = 'available_at is an invalid or zero date; use NULL or a UTC time such as 2030-01-31 12:00:00';
  END IF;

  -- These are the constraints of the table, which MySQL checks after this trigger. An event that is about to fail one must not
  -- insert a lock row, because undoing that row would leave a gap lock too.
  IF NEW.idempotency_key IS NOT NULL THEN
    SET v_needs_lock = OCTET_LENGTH(NEW.idempotency_key) BETWEEN 1 AND 255
      AND OCTET_LENGTH(NEW.event_type) BETWEEN 1 AND 255
      AND NEW.event_version IS NOT NULL
      AND (NEW.aggregate_type IS NULL OR OCTET_LENGTH(NEW.aggregate_type) <= 255)
      AND (NEW.aggregate_id IS NULL OR OCTET_LENGTH(NEW.aggregate_id) <= 255)
      AND (NEW.ordering_key IS NULL OR OCTET_LENGTH(NEW.ordering_key) BETWEEN 1 AND 255)
      AND (NEW.destination IS NULL OR OCTET_LENGTH(NEW.destination) BETWEEN 1 AND 255)
      AND (NEW.headers IS NULL OR (OCTET_LENGTH(NEW.headers) <= 8192 AND JSON_TYPE(NEW.headers) = 'OBJECT'))
      AND JSON_TYPE(NEW.payload) <> 'STRING';
  END IF;

  IF v_needs_lock THEN
    -- This waits for an open transaction that wrote the same key, and tells whether the key is known, whatever the snapshot.
    -- Searching events for a key that is not there would lock a gap.
    INSERT IGNORE INTO writer_locks (bucket, kind, lock_key)
    VALUES (CRC32(NEW.idempotency_key) % 1024, 'idempotency', NEW.idempotency_key);

    IF ROW_COUNT() = 1 THEN
      INSERT IGNORE INTO writer_locks (bucket, kind, lock_key, is_lock)
      VALUES (CRC32(NEW.idempotency_key) % 1024, 'idempotency', NEW.idempotency_key, FALSE);
    ELSE
      -- A lock in this index can cover the gap before the key, so the snapshot is asked first. A shared lock on the event's row
      -- would make two repeats deadlock. If the event has just been deleted by hand, the repeat is stored under the same id.
      SELECT seen.id
      INTO v_existing_id
      FROM events seen FORCE INDEX (events_idempotency_key)
      WHERE seen.idempotency_key = NEW.idempotency_key;

      IF v_existing_id IS NULL THEN
        SELECT existing.id
        INTO v_existing_id
        FROM events existing FORCE INDEX (events_idempotency_key) -- A scan would lock other events.
        WHERE existing.idempotency_key = NEW.idempotency_key
        FOR SHARE;
      END IF;

      -- With the same id, the repeat is a duplicate in the primary key, which InnoDB finds before it stores anything.
      -- The statement then fails with 1062, or skips the row, as it would for the idempotency key.
      IF v_existing_id IS NOT NULL THEN
        SET NEW.id = v_existing_id;
      END IF;
    END IF;
  END IF;
END
