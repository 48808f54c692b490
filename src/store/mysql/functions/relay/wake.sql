-- Unparks the first queued event for each key, unless that event is marked as failed. p_keys is a
-- JSON array of {"destination", "key"}, and elements without a key are ignored. The caller must
-- hold the destination locks.
--
-- An element can also specify "from", the lowest seq that the caller changed for that key. The
-- search starts there to skip the key's dead index records. If an earlier event is still queued,
-- the key's first event hasn't changed, so that event doesn't need to be unparked.
CREATE PROCEDURE outbox.wake(p_keys JSON)
MODIFIES SQL DATA
BEGIN
  DECLARE v_parked_heads JSON;

  WITH changed AS (
    SELECT given.destination, given.ordering_key, MIN(given.from_seq) AS from_seq
    FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (
      destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination',
      ordering_key VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.key',
      from_seq BIGINT PATH '$.from'
    )) given
    WHERE given.ordering_key IS NOT NULL
    GROUP BY given.destination, given.ordering_key
  ),
  heads AS (
    SELECT changed.destination, first_event.seq
    FROM changed
    -- For the index hint and the ORDER BY, see lease_events.sql.
    CROSS JOIN LATERAL (
      SELECT queued.seq
      FROM queue queued FORCE INDEX (queue_key)
      WHERE queued.destination = changed.destination
        AND queued.ordering_key = changed.ordering_key
      ORDER BY queued.destination, queued.ordering_key, queued.seq
      LIMIT 1
    ) first_event
    WHERE changed.from_seq IS NULL
    UNION ALL
    SELECT changed.destination, first_event.seq
    FROM changed
    CROSS JOIN JSON_TABLE(
      events_of_key(changed.destination, changed.ordering_key, changed.from_seq, 1),
      '$[*]' COLUMNS (seq BIGINT PATH '$')
    ) first_event
    WHERE changed.from_seq IS NOT NULL
  )
  SELECT JSON_ARRAYAGG(JSON_OBJECT('seq', head.seq, 'destination', head.destination, 'due_at', head.due_at))
  INTO v_parked_heads
  FROM heads
  STRAIGHT_JOIN queue head FORCE INDEX (PRIMARY)
    ON head.seq = heads.seq
    AND head.destination = heads.destination
  WHERE head.next_at IS NULL
    AND head.failed_at IS NULL;

  IF v_parked_heads IS NOT NULL THEN
    -- Update by primary key. Searching in the UPDATE would lock gaps and wait for writers.
    UPDATE JSON_TABLE(v_parked_heads, '$[*]' COLUMNS (
      seq BIGINT PATH '$.seq',
      destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination'
    )) head
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = head.seq
      AND queued.destination = head.destination
    SET queued.next_at = queued.due_at;

    -- Lower the floor (see renew_floor.sql) to include the unparked events. Otherwise, a busy key
    -- would have to wait for the floor to be renewed each time it's unparked.
    UPDATE (
      SELECT head.destination, MIN(head.due_at) AS due_at
      FROM JSON_TABLE(v_parked_heads, '$[*]' COLUMNS (
        destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination',
        due_at DATETIME(3) PATH '$.due_at'
      )) head
      GROUP BY head.destination
    ) woken
    STRAIGHT_JOIN destinations destination FORCE INDEX (PRIMARY)
      ON destination.name = woken.destination
    SET destination.floor_next_at = woken.due_at
    WHERE destination.floor_next_at > woken.due_at;
  END IF;
END
