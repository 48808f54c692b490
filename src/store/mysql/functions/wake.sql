-- Makes the first queued event of each of these keys claimable, if it is parked. The caller holds the destination locks.
-- p_keys is a JSON array of {"destination", "key"}. Elements without a key are ignored.
CREATE PROCEDURE outbox.wake(p_keys JSON)
MODIFIES SQL DATA
BEGIN
  DECLARE v_parked_heads JSON;

  WITH changed AS (
    SELECT DISTINCT given.destination, given.ordering_key
    FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (
      destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination',
      ordering_key VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.key'
    )) given
    WHERE given.ordering_key IS NOT NULL
  )
  SELECT JSON_ARRAYAGG(JSON_OBJECT('seq', head.seq, 'destination', changed.destination))
  INTO v_parked_heads
  FROM changed
  -- take.sql explains the index hint and the ORDER BY.
  CROSS JOIN LATERAL (
    SELECT queued.seq, queued.next_at, queued.failed_at
    FROM queue queued FORCE INDEX (queue_key)
    WHERE queued.destination = changed.destination
      AND queued.ordering_key = changed.ordering_key
    ORDER BY queued.destination, queued.ordering_key, queued.seq
    LIMIT 1
  ) head
  WHERE head.next_at IS NULL
    AND head.failed_at IS NULL;

  -- An UPDATE with the search above would lock gaps and wait for writers. This one uses the primary key.
  UPDATE JSON_TABLE(v_parked_heads, '$[*]' COLUMNS (
    seq BIGINT PATH '$.seq',
    destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination'
  )) head
  STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
    ON queued.seq = head.seq
    AND queued.destination = head.destination
  SET queued.next_at = queued.due_at;
END
