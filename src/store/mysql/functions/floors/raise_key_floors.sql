-- Raises the low-water mark of each key in p_taken, a JSON array of seq, to its head. The search for the key's next head starts
-- there, and not at its first dead index record. Call it under the locks of the destination and of the queue of unrouted events.
--
-- Order depends on these marks. A writer draws seq under the key's lock, so a snapshot that has a written event has all earlier
-- ones of its key. No event can therefore appear below such a head, except through reroute() or an operator. key_floor_epoch()
-- covers the operators.
--
-- The table is a cache with a fixed number of slots, so it needs no cleanup. A key that loses its slot only has a longer search.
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
  -- A replay or a repair draws seq without the key's lock, so a writer may yet commit a lower one. Both list their events here.
  WHERE (
      SELECT 1
      FROM audit_events changed FORCE INDEX (PRIMARY)
      WHERE changed.event_id = head.event_id
      LIMIT 1
    ) IS NULL
    -- reroute() could move an earlier event of the key into this queue.
    AND (
      SELECT 1
      FROM queue unrouted FORCE INDEX (queue_key)
      WHERE unrouted.destination = c_unrouted
        AND unrouted.ordering_key = head.ordering_key
      LIMIT 1
    ) IS NULL;

  -- An INSERT with the search above would lock what it reads.
  INSERT INTO key_floors (destination, slot, fingerprint, seq)
  SELECT p_destination, raised.slot, raised.fingerprint, raised.seq
  FROM JSON_TABLE(v_floors, '$[*]' COLUMNS (
    slot INT PATH '$[0]',
    fingerprint CHAR(64) COLLATE utf8mb4_0900_bin PATH '$[1]',
    seq BIGINT PATH '$[2]'
  )) raised
  ON DUPLICATE KEY UPDATE fingerprint = raised.fingerprint, seq = raised.seq;
END
