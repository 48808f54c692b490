-- Raises the floor (see key_floor.sql) of each claimed ordering key to the key's head, which is its
-- oldest queued event. p_taken is a JSON array of the claimed events' seq values. Later searches
-- for a head start at the floor, which skips the key's dead index records.
--
-- To preserve order, an event must never be queued below its key's floor. A writer locks the key
-- before allocating seq and holds the lock until it commits, so a snapshot that includes an event
-- queued by a writer also includes all earlier events with that key. If a writer queued the head,
-- only reroute() and operator actions can add an event below it. The conditions below skip heads
-- that a writer might not have queued and keys that reroute() could affect. key_floor_epoch()
-- handles operator actions.
--
-- The key_floors table is a cache with a fixed number of slots, so it doesn't need cleanup. If a
-- key loses its slot, its next search just takes longer.
--
-- The caller must hold the locks for the destination and the unrouted queue.
CREATE PROCEDURE outbox.raise_key_floors(p_destination VARCHAR(255), p_epoch VARCHAR(100), p_taken JSON)
MODIFIES SQL DATA
BEGIN
  DECLARE c_unrouted VARCHAR(255) DEFAULT '';
  DECLARE c_slots INT DEFAULT 16384;

  DECLARE v_floors JSON;

  WITH heads AS (
    SELECT MIN(queued.seq) AS seq
    FROM JSON_TABLE(p_taken, '$[*]' COLUMNS (seq BIGINT PATH '$')) taken
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = taken.seq
      AND queued.destination = p_destination
    WHERE queued.ordering_key IS NOT NULL
    GROUP BY queued.ordering_key
  )
  SELECT JSON_ARRAYAGG(JSON_ARRAY(CRC32(head.ordering_key) % c_slots, SHA2(CONCAT(p_epoch, head.ordering_key), 256), head.seq))
  INTO v_floors
  FROM heads
  STRAIGHT_JOIN queue head FORCE INDEX (PRIMARY)
    ON head.seq = heads.seq
    AND head.destination = p_destination
  -- Skip events that appear in audit_events. Replays and repairs, which are recorded there,
  -- allocate seq without the key's lock, so a writer might still commit a lower seq.
  WHERE (
      SELECT 1
      FROM audit_events changed FORCE INDEX (PRIMARY)
      WHERE changed.event_id = head.event_id
      LIMIT 1
    ) IS NULL
    -- Skip keys with unrouted events because reroute() could move an earlier event into this queue.
    AND (
      SELECT 1
      FROM queue unrouted FORCE INDEX (queue_key)
      WHERE unrouted.destination = c_unrouted
        AND unrouted.ordering_key = head.ordering_key
      LIMIT 1
    ) IS NULL;

  -- Insert in a separate statement because INSERT ... SELECT would lock the rows it searches.
  INSERT INTO key_floors (destination, slot, fingerprint, seq)
  SELECT p_destination, raised.slot, raised.fingerprint, raised.seq
  FROM JSON_TABLE(v_floors, '$[*]' COLUMNS (
    slot INT PATH '$[0]',
    fingerprint CHAR(64) COLLATE utf8mb4_0900_bin PATH '$[1]',
    seq BIGINT PATH '$[2]'
  )) raised
  ON DUPLICATE KEY UPDATE fingerprint = raised.fingerprint, seq = raised.seq;
END
