-- MySQL can't replace a trigger atomically. The migrator creates the new trigger before dropping
-- the old one, so both fire in between. This view tells the migrator that the replacement is
-- unfinished. The new trigger reads the trigger_version table instead because MySQL would parse a
-- view for every INSERT. If you change this file's code, raise the version throughout the file to
-- your migration's number.
--
-- Order is preserved during the replacement because creating or dropping a trigger waits for all
-- open transactions that wrote an event.
CREATE OR REPLACE VIEW outbox.trigger_upgrade AS SELECT TRUE AS in_progress
//
-- If hand_over fired between the two enqueue triggers, it would remove the old trigger's queue row,
-- and the new trigger would queue the event again. The migration recreates hand_over afterward.
DROP TRIGGER IF EXISTS outbox.hand_over
//
-- Adds a new event to its destinations' queues. The ordering key is locked before seq is allocated
-- and remains locked until the transaction ends. As a result, seq follows commit order within a
-- key.
--
-- This trigger runs in the service's transaction, at any isolation level. It must not search for a
-- row that might be missing or insert a duplicate into a secondary index. Either can take a gap
-- lock that blocks unrelated writers. It also must not change session variables. After a deadlock
-- or lock timeout, MySQL doesn't run a handler that could restore them.
CREATE TRIGGER outbox.enqueue AFTER INSERT ON outbox.events FOR EACH ROW
BEGIN
  -- The approximate size of an event in a claim's response, excluding its text fields.
  DECLARE c_row_overhead_bytes INT DEFAULT 300;
  -- Larger payloads are fetched in chunks, so they don't count toward the size of a claim.
  DECLARE c_max_inline_payload_bytes INT DEFAULT 48000;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  -- Scheduled events aren't ordered. Treat a keyed event as due now if available_at is at most one
  -- second ahead, so that rounding or clock skew can't reorder it.
  DECLARE v_due_at DATETIME(3) DEFAULT
    IF(NEW.available_at > v_now + INTERVAL IF(NEW.ordering_key IS NULL, 0, 1) SECOND, NEW.available_at, v_now);
  DECLARE v_destination VARCHAR(255);
  DECLARE v_further_destinations JSON;
  DECLARE v_skips, v_is_usual_case, v_is_upgraded, v_snapshot_too_old BOOLEAN;
  DECLARE v_seq, v_existing_seq BIGINT;

  -- Repeat the logic of the destinations_of view to avoid reading the event back from its table.
  find_route: BEGIN
    DECLARE table_newer_than_snapshot CONDITION FOR 1412;
    DECLARE CONTINUE HANDLER FOR NOT FOUND, table_newer_than_snapshot BEGIN END;

    -- Usually, no upgrade is in progress and the route has one destination. Handle that case in a
    -- single statement that doesn't require a sort.
    SELECT COUNT(*) = 1, TRUE, COALESCE(NEW.destination, MIN(destination)), MAX(skips)
    INTO v_is_usual_case, v_is_upgraded, v_destination, v_skips
    FROM routes
    JOIN trigger_version
      ON one = TRUE
      AND version >= 21
    WHERE NEW.event_type LIKE event_type
    GROUP BY place
    ORDER BY place
    LIMIT 1;

    IF v_is_usual_case THEN
      LEAVE find_route;
    END IF;

    -- A snapshot taken before the upgrade finished sees an earlier version or none. This is safe
    -- because the trigger then checks whether the event is already queued.
    IF v_is_upgraded IS NULL THEN
      SELECT TRUE
      INTO v_is_upgraded
      FROM trigger_version
      WHERE one = TRUE
        AND version >= 21;
    END IF;

    IF v_is_upgraded IS NULL THEN
      SET v_snapshot_too_old = TRUE;

      SELECT COUNT(*) > 0
      INTO v_snapshot_too_old
      FROM snapshot_probe
      WHERE id = 0;
    END IF;

    -- Discard the route from the first query. Under READ COMMITTED, the routes might have changed
    -- since then.
    SET v_skips = FALSE;

    SELECT IF(NEW.destination IS NULL, JSON_ARRAYAGG(destination), NULL), MAX(skips)
    INTO v_further_destinations, v_skips
    FROM routes
    WHERE NEW.event_type LIKE event_type
    GROUP BY place
    ORDER BY place
    LIMIT 1;

    -- If there's no destination, use '', the unrouted queue.
    SET v_destination = COALESCE(NEW.destination, JSON_UNQUOTE(JSON_EXTRACT(v_further_destinations, '$[0]')), '');
    SET v_further_destinations = JSON_REMOVE(v_further_destinations, '$[0]');
  END find_route;

  IF NEW.ordering_key IS NOT NULL THEN
    lock_ordering_key: BEGIN
      DECLARE v_bucket INT DEFAULT CRC32(NEW.ordering_key) % 1024;
      DECLARE v_is_new_key BOOLEAN;

      IF v_snapshot_too_old THEN
        -- This transaction's snapshot is older than writer_locks, so InnoDB allows it to insert
        -- rows there but not to update them. The key_locks row blocks other transactions with such
        -- a snapshot. INSERT IGNORE blocks all other writers of this key because it takes a shared
        -- lock even on a duplicate.
        INSERT INTO key_locks (slot)
        VALUES (v_bucket)
        ON DUPLICATE KEY UPDATE slot = slot;

        INSERT IGNORE INTO writer_locks (bucket, kind, lock_key)
        VALUES (v_bucket, 'ordering', NEW.ordering_key);
        SET v_is_new_key = ROW_COUNT() = 1;
      ELSE
        -- Use LAST_INSERT_ID(x) to detect whether the row existed. It returns x and remembers the
        -- value until the trigger ends. ROW_COUNT() would be 1 in both cases if the client set
        -- CLIENT_FOUND_ROWS.
        INSERT INTO writer_locks (bucket, kind, lock_key, is_lock)
        VALUES (v_bucket, 'ordering', NEW.ordering_key, NOT LAST_INSERT_ID(FALSE))
        ON DUPLICATE KEY UPDATE is_lock = LAST_INSERT_ID(TRUE);
        SET v_is_new_key = NOT LAST_INSERT_ID();
      END IF;

      -- Insert the guard row (see 0004-key-locks.sql) only for a new key. Inserting a duplicate
      -- would lock the existing guard row.
      IF v_is_new_key THEN
        INSERT IGNORE INTO writer_locks (bucket, kind, lock_key, is_lock)
        VALUES (v_bucket, 'ordering', NEW.ordering_key, FALSE);
      END IF;
    END lock_ordering_key;
  END IF;

  each_destination: LOOP
    -- During an upgrade, the old trigger has probably queued the event already. Skip this check at
    -- other times because searching for a missing row locks a gap under SERIALIZABLE.
    IF v_is_upgraded IS NULL THEN
      SELECT MAX(seq)
      INTO v_existing_seq
      -- Force the index because statistics from an empty queue would favor a scan.
      FROM queue FORCE INDEX (queue_event)
      WHERE event_id = NEW.id
        AND destination = v_destination;
    END IF;

    IF v_existing_seq IS NULL THEN
      INSERT INTO queue (seq, event_id, destination, next_at, due_at, event_type, ordering_key, skips, bytes)
      VALUES (
        v_seq,
        NEW.id,
        v_destination,
        v_due_at,
        v_due_at,
        NEW.event_type,
        -- Omit the key of a scheduled event so that it doesn't block later events.
        IF(v_due_at = v_now, NEW.ordering_key, NULL),
        v_skips,
        c_row_overhead_bytes
          + OCTET_LENGTH(CONCAT_WS('', NEW.event_type, NEW.aggregate_type, NEW.aggregate_id, NEW.ordering_key, NEW.headers))
          + IF(OCTET_LENGTH(NEW.payload) <= c_max_inline_payload_bytes, OCTET_LENGTH(NEW.payload), 0)
      )
      -- The queue row can already exist if the event was manually deleted and is being written
      -- again.
      ON DUPLICATE KEY UPDATE seq = LAST_INSERT_ID(queue.seq);
    END IF;

    IF v_further_destinations IS NULL OR JSON_LENGTH(v_further_destinations) = 0 THEN
      LEAVE each_destination;
    END IF;

    -- Use the same seq at every destination.
    SET v_seq = COALESCE(v_seq, v_existing_seq, LAST_INSERT_ID());
    SET v_destination = JSON_UNQUOTE(JSON_EXTRACT(v_further_destinations, '$[0]'));
    SET v_further_destinations = JSON_REMOVE(v_further_destinations, '$[0]');
  END LOOP each_destination;
END
//
INSERT INTO outbox.trigger_version (version)
VALUES (21)
ON DUPLICATE KEY UPDATE version = 21
//
CREATE OR REPLACE VIEW outbox.trigger_upgrade AS SELECT FALSE AS in_progress
