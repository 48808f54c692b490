-- MySQL cannot replace a trigger in one statement. The migration creates the new one and then drops the old one, so for a while
-- both fire. This view tells the migrator that the switch is unfinished. The new trigger reads trigger_version instead, because
-- MySQL would parse a view for each INSERT. A release that changes this file raises the version to that of its migration.
--
-- Order holds across the switch, because CREATE TRIGGER and DROP TRIGGER wait for every transaction that has written an event.
CREATE OR REPLACE VIEW outbox.trigger_upgrade AS SELECT TRUE AS in_progress
//
-- This trigger would remove the old trigger's queue row, and the new one would queue the event again. The deployment restores it.
DROP TRIGGER IF EXISTS outbox.hand_over
//
-- Adds a new event to the queues of its destinations. The ordering key is locked before seq is drawn and stays locked until the
-- transaction ends, so within a key seq follows the order of the commits.
--
-- This runs in the service's transaction, at any isolation level. It must not search for a row that may be absent, nor insert a
-- duplicate into a secondary index: either can leave a gap lock that blocks unrelated writers. It must not change a session
-- variable either, because after a deadlock or a lock timeout MySQL runs no handler that could restore it.
CREATE TRIGGER outbox.enqueue AFTER INSERT ON outbox.events FOR EACH ROW
BEGIN
  -- A claim returns about this much for each event, besides its texts.
  DECLARE c_row_overhead_bytes INT DEFAULT 300;
  -- A larger payload is fetched in chunks, so it does not count towards the size of a claim.
  DECLARE c_max_inline_payload_bytes INT DEFAULT 48000;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  -- A rounded "now", or that of another clock, can lie just ahead. It is no schedule, and must not cost an event its order.
  DECLARE v_due_at DATETIME(3) DEFAULT
    IF(NEW.available_at > v_now + INTERVAL IF(NEW.ordering_key IS NULL, 0, 1) SECOND, NEW.available_at, v_now);
  DECLARE v_destination VARCHAR(255);
  DECLARE v_further_destinations JSON;
  DECLARE v_skips, v_is_usual_case, v_is_upgraded, v_snapshot_too_old BOOLEAN;
  DECLARE v_seq, v_existing_seq BIGINT;

  -- This is the rule of the view destinations_of, without reading the event back.
  find_route: BEGIN
    DECLARE table_newer_than_snapshot CONDITION FOR 1412;
    DECLARE CONTINUE HANDLER FOR NOT FOUND, table_newer_than_snapshot BEGIN END;

    -- Usually the upgrade is long over and the route has one destination. That takes one statement, and no sort.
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

    -- A snapshot from before the end of the upgrade has an earlier version or none, which is the safe side.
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

    -- Under READ COMMITTED the routes may have changed since the first statement, so nothing of its result is used.
    SET v_skips = FALSE;

    SELECT IF(NEW.destination IS NULL, JSON_ARRAYAGG(destination), NULL), MAX(skips)
    INTO v_further_destinations, v_skips
    FROM routes
    WHERE NEW.event_type LIKE event_type
    GROUP BY place
    ORDER BY place
    LIMIT 1;

    -- '' is the queue of unrouted events.
    SET v_destination = COALESCE(NEW.destination, JSON_UNQUOTE(JSON_EXTRACT(v_further_destinations, '$[0]')), '');
    SET v_further_destinations = JSON_REMOVE(v_further_destinations, '$[0]');
  END find_route;

  IF NEW.ordering_key IS NOT NULL THEN
    lock_ordering_key: BEGIN
      DECLARE v_bucket INT DEFAULT CRC32(NEW.ordering_key) % 1024;
      DECLARE v_is_new_key BOOLEAN;

      IF v_snapshot_too_old THEN
        -- The transaction began before the upgrade, and InnoDB lets it insert into writer_locks but not update it. The slot
        -- excludes other such transactions, and the shared lock that INSERT IGNORE takes on a duplicate excludes all the rest.
        INSERT INTO key_locks (slot)
        VALUES (v_bucket)
        ON DUPLICATE KEY UPDATE slot = slot;

        INSERT IGNORE INTO writer_locks (bucket, kind, lock_key)
        VALUES (v_bucket, 'ordering', NEW.ordering_key);
        SET v_is_new_key = ROW_COUNT() = 1;
      ELSE
        -- LAST_INSERT_ID(x) returns x and remembers it until the trigger ends, which tells whether the row existed.
        -- ROW_COUNT() is 1 in both cases if the client has set CLIENT_FOUND_ROWS.
        INSERT INTO writer_locks (bucket, kind, lock_key, is_lock)
        VALUES (v_bucket, 'ordering', NEW.ordering_key, NOT LAST_INSERT_ID(FALSE))
        ON DUPLICATE KEY UPDATE is_lock = LAST_INSERT_ID(TRUE);
        SET v_is_new_key = NOT LAST_INSERT_ID();
      END IF;

      -- Inserting the guard row a second time would lock it.
      IF v_is_new_key THEN
        INSERT IGNORE INTO writer_locks (bucket, kind, lock_key, is_lock)
        VALUES (v_bucket, 'ordering', NEW.ordering_key, FALSE);
      END IF;
    END lock_ordering_key;
  END IF;

  each_destination: LOOP
    -- The previous trigger has probably queued the event. At other times this search would lock a gap under SERIALIZABLE.
    IF v_is_upgraded IS NULL THEN
      SELECT MAX(seq)
      INTO v_existing_seq
      FROM queue FORCE INDEX (queue_event) -- Statistics of an empty queue would suggest a scan.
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
        IF(v_due_at = v_now, NEW.ordering_key, NULL), -- A scheduled event has no place in the order of its key.
        v_skips,
        c_row_overhead_bytes
          + OCTET_LENGTH(CONCAT_WS('', NEW.event_type, NEW.aggregate_type, NEW.aggregate_id, NEW.ordering_key, NEW.headers))
          + IF(OCTET_LENGTH(NEW.payload) <= c_max_inline_payload_bytes, OCTET_LENGTH(NEW.payload), 0)
      )
      -- The row exists if the event was deleted by hand and is now written again.
      ON DUPLICATE KEY UPDATE seq = LAST_INSERT_ID(queue.seq);
    END IF;

    IF v_further_destinations IS NULL OR JSON_LENGTH(v_further_destinations) = 0 THEN
      LEAVE each_destination;
    END IF;

    -- The event has the same seq at every destination.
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
