-- Inserts events for the writer library. p_events is a JSON array of objects whose field names
-- match the columns in the events table.
--
-- An event is skipped if its ID or idempotency key already exists, so the call is safe to repeat.
-- If an open transaction wrote the same key, the call waits for that transaction to end. The INSERT
-- is wrapped in a function because ON DUPLICATE KEY UPDATE requires the UPDATE privilege, which
-- services don't have.
--
-- Never change this function's statements. That would change its installed name, which writers from
-- other releases depend on.
CREATE FUNCTION outbox.write_events(p_events LONGTEXT)
RETURNS BOOLEAN
MODIFIES SQL DATA
BEGIN
  INSERT INTO events (
    id, event_type, event_version, aggregate_type, aggregate_id, ordering_key, destination, headers, payload, idempotency_key,
    available_at
  )
  SELECT
    e.id,
    e.event_type,
    COALESCE(e.event_version, 1),
    e.aggregate_type,
    e.aggregate_id,
    e.ordering_key,
    e.destination,
    e.headers,
    e.payload,
    e.idempotency_key,
    CAST(REPLACE(LEFT(e.available_at, 23), 'T', ' ') AS DATETIME(3))
  FROM JSON_TABLE(p_events, '$[*]' COLUMNS (
    position FOR ORDINALITY,
    id CHAR(36) PATH '$.id',
    event_type VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.event_type',
    event_version INT PATH '$.event_version',
    aggregate_type VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.aggregate_type',
    aggregate_id VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.aggregate_id',
    ordering_key VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.ordering_key',
    destination VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.destination',
    headers LONGTEXT COLLATE utf8mb4_0900_bin PATH '$.headers',
    payload LONGTEXT COLLATE utf8mb4_0900_bin PATH '$.payload',
    idempotency_key VARCHAR(2000) COLLATE utf8mb4_0900_bin PATH '$.idempotency_key',
    available_at VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.available_at'
  )) e
  -- To avoid deadlocks, all calls must lock keys in the same order. Sort by bucket here, and rely
  -- on writing.ts to sort the keys within a bucket. Events with the same key keep their order from
  -- the array.
  ORDER BY CRC32(e.ordering_key) % 1024, e.position
  ON DUPLICATE KEY UPDATE id = events.id;

  RETURN TRUE;
END
//
GRANT EXECUTE ON FUNCTION outbox.write_events TO outbox_writer
