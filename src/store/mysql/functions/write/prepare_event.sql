-- Validates available_at and detects a repeated idempotency key before InnoDB stores any part of
-- the event. Under REPEATABLE READ, storing a row and then undoing it leaves a gap lock at the end
-- of the primary key. That lock would block all other writers until the transaction ends.
CREATE TRIGGER outbox.prepare_event BEFORE INSERT ON outbox.events FOR EACH ROW
BEGIN
  DECLARE v_existing_id CHAR(36);
  DECLARE v_needs_lock BOOLEAN DEFAULT FALSE;
  DECLARE invalid_json CONDITION FOR SQLSTATE '22032';
  DECLARE CONTINUE HANDLER FOR NOT FOUND, invalid_json BEGIN END;

  -- Without a strict sql_mode, MySQL converts an invalid time to a zero date, which would make the
  -- event due immediately.
  IF CAST(NEW.available_at AS CHAR) LIKE '%-00%' THEN
    SIGNAL SQLSTATE '22007'
    SET MYSQL_ERRNO = 1292,
        MESSAGE_TEXT = 'available_at is an invalid or zero date; use NULL or a UTC time such as 2030-01-31 12:00:00';
  END IF;

  -- Repeat the table's constraints, which MySQL checks only after this trigger. An event that's
  -- about to violate one must not insert a lock row. Undoing that row would also leave a gap lock.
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
    -- This INSERT waits for any open transaction that wrote the same key. Its row count shows
    -- whether the key is new, regardless of the snapshot. Searching the events table for a missing
    -- key would lock a gap.
    INSERT IGNORE INTO writer_locks (bucket, kind, lock_key)
    VALUES (CRC32(NEW.idempotency_key) % 1024, 'idempotency', NEW.idempotency_key);

    IF ROW_COUNT() = 1 THEN
      INSERT IGNORE INTO writer_locks (bucket, kind, lock_key, is_lock)
      VALUES (CRC32(NEW.idempotency_key) % 1024, 'idempotency', NEW.idempotency_key, FALSE);
    ELSE
      -- Try a nonlocking read first. A lock in this index can include the gap before the key, and a
      -- shared lock on the event's row would cause two repeated writes to deadlock. If the snapshot
      -- shows an event that was just manually deleted, the new event is stored with the same ID.
      SELECT seen.id
      INTO v_existing_id
      FROM events seen FORCE INDEX (events_idempotency_key)
      WHERE seen.idempotency_key = NEW.idempotency_key;

      IF v_existing_id IS NULL THEN
        SELECT existing.id
        INTO v_existing_id
        -- Force the index because a scan would lock other events.
        FROM events existing FORCE INDEX (events_idempotency_key)
        WHERE existing.idempotency_key = NEW.idempotency_key
        FOR SHARE;
      END IF;

      -- Reuse the existing ID so that the conflict occurs in the primary key, where InnoDB detects
      -- it before storing anything. The statement then fails with error 1062 or skips the row, just
      -- as it would for a conflict on the idempotency key.
      IF v_existing_id IS NOT NULL THEN
        SET NEW.id = v_existing_id;
      END IF;
    END IF;
  END IF;
END
