-- Deletes up to p_max_rows events that are past retention, along with their receipts and the error
-- messages of consumers. Returns {"deleted", "next_at"}.
--
-- Each call reads a limited number of receipts, starting at the time p_from. This bounds the work
-- even if a replay or another destination is retaining many old events. Specify NULL for the first
-- call, and pass each next_at to the following call until next_at is null.
--
-- STRAIGHT_JOIN and FORCE INDEX force one lookup per event. Only existing rows are deleted, using
-- their full primary key. A scan, a range or a missing key would lock gaps that writers insert
-- into. With Debezium, writers also insert receipts.
CREATE FUNCTION outbox.cleanup(p_retention_seconds BIGINT, p_max_rows INT, p_from DATETIME(6))
RETURNS JSON
MODIFIES SQL DATA
BEGIN
  DECLARE v_candidates, v_expired, v_events, v_receipts JSON;
  DECLARE v_last DATETIME(6);

  CALL lock_history();
  CALL find_expired_events(p_retention_seconds, p_max_rows, p_from, v_candidates, v_last);

  -- Skip events that still have a lock row for their idempotency key. A writer that repeats the key
  -- locks the event, so leave these events to prune_locks(), which can skip keys that are locked.
  SELECT JSON_ARRAYAGG(expired.id)
  INTO v_expired
  FROM JSON_TABLE(v_candidates, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) expired
  WHERE (
    SELECT 1
    FROM events event FORCE INDEX (PRIMARY)
    STRAIGHT_JOIN writer_locks FORCE INDEX (PRIMARY)
      ON writer_locks.bucket = CRC32(event.idempotency_key) % 1024
      AND writer_locks.kind = 'idempotency'
      AND writer_locks.lock_key = event.idempotency_key
      AND writer_locks.is_lock = TRUE
    WHERE event.id = expired.id
  ) IS NULL;

  -- prune_locks() might already have deleted some of the events, so find the ones that remain.
  SELECT JSON_ARRAYAGG(event.id)
  INTO v_events
  FROM JSON_TABLE(v_expired, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) expired
  STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
    ON event.id = expired.id;

  DELETE event
  FROM JSON_TABLE(v_events, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) expired
  STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
    ON event.id = expired.id;

  SELECT JSON_ARRAYAGG(JSON_ARRAY(receipt.event_id, receipt.destination, receipt.at))
  INTO v_receipts
  FROM JSON_TABLE(v_expired, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) expired
  STRAIGHT_JOIN receipts receipt FORCE INDEX (PRIMARY)
    ON receipt.event_id = expired.id;

  DELETE receipt
  FROM JSON_TABLE(v_receipts, '$[*]' COLUMNS (
    event_id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$[0]',
    destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[1]',
    at DATETIME(6) PATH '$[2]'
  )) expired
  STRAIGHT_JOIN receipts receipt FORCE INDEX (PRIMARY)
    ON receipt.event_id = expired.event_id
    AND receipt.destination = expired.destination
    AND receipt.at = expired.at;

  -- A message can quote the payload. The rest of a failure stays because dead letters outlive events.
  -- This must be a locking read to see a message that was stored after this function's snapshot.
  -- It comes last because its gap locks make record_failure() wait for the commit.
  UPDATE JSON_TABLE(v_expired, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) expired
  STRAIGHT_JOIN consumer_failures failure FORCE INDEX (PRIMARY)
    ON failure.event_id = expired.id
  SET failure.message = NULL;

  RETURN JSON_OBJECT(
    'deleted', COALESCE(JSON_LENGTH(v_expired), 0),
    -- Resume at the same timestamp because more receipts might share it. If every event in the
    -- batch was skipped, move past the timestamp and leave those events to the next cleanup run.
    'next_at', CAST(v_last + INTERVAL IF(v_expired IS NULL, 1, 0) MICROSECOND AS CHAR)
  );
END
//
GRANT EXECUTE ON FUNCTION outbox.cleanup TO outbox_cleanup
