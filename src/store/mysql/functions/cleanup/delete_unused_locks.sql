-- Deletes the writer_locks rows in p_taken, along with their guard rows, if no event uses their
-- key. p_taken comes from take_writer_locks(). For guard rows, see ADR 14.
--
-- The row for an idempotency key must exist as long as its event does (see prune_locks.sql). The
-- row for an ordering key is kept because events with that key might be queued, and
-- check_key_idle() uses its queued_at to detect them.
CREATE PROCEDURE outbox.delete_unused_locks(p_taken JSON)
MODIFIES SQL DATA
BEGIN
  DECLARE v_unused JSON;

  -- Search in a separate statement because the DELETE would lock the events it reads.
  SELECT JSON_ARRAYAGG(JSON_ARRAY(item.kind, item.lock_key))
  INTO v_unused
  FROM JSON_TABLE(p_taken, '$[*]' COLUMNS (
    kind VARCHAR(11) COLLATE utf8mb4_0900_bin PATH '$[0]',
    lock_key VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[1]'
  )) item
  WHERE IF(
    item.kind = 'ordering',
    (SELECT 1 FROM events event FORCE INDEX (events_key) WHERE event.ordering_key = item.lock_key LIMIT 1),
    (SELECT 1 FROM events event FORCE INDEX (events_idempotency_key) WHERE event.idempotency_key = item.lock_key)
  ) IS NULL;

  DELETE writer_locks
  FROM JSON_TABLE(v_unused, '$[*]' COLUMNS (
    kind VARCHAR(11) COLLATE utf8mb4_0900_bin PATH '$[0]',
    lock_key VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[1]'
  )) item
  STRAIGHT_JOIN writer_locks FORCE INDEX (PRIMARY)
    ON writer_locks.bucket = CRC32(item.lock_key) % 1024
    AND writer_locks.kind = item.kind
    AND writer_locks.lock_key = item.lock_key;
END
