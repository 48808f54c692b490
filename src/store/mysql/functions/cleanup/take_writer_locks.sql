-- Locks rows in writer_locks without waiting. p_keys is a JSON array of [kind, key]. The caller
-- must use READ COMMITTED.
--
-- Results, in the same format as p_keys, or NULL if empty:
--   p_taken   The keys that this call locked.
--   p_busy    The keys that another transaction holds.
CREATE PROCEDURE outbox.take_writer_locks(p_keys JSON, OUT p_taken JSON, OUT p_busy JSON)
MODIFIES SQL DATA
BEGIN
  SELECT JSON_ARRAYAGG(JSON_ARRAY(writer_locks.kind, writer_locks.lock_key))
  INTO p_taken
  FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (
    kind VARCHAR(11) COLLATE utf8mb4_0900_bin PATH '$[0]',
    lock_key VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[1]'
  )) item
  STRAIGHT_JOIN writer_locks FORCE INDEX (PRIMARY)
    ON writer_locks.bucket = CRC32(item.lock_key) % 1024
    AND writer_locks.kind = item.kind
    AND writer_locks.lock_key = item.lock_key
    AND writer_locks.is_lock = TRUE
  FOR UPDATE OF writer_locks SKIP LOCKED;

  SELECT JSON_ARRAYAGG(JSON_ARRAY(writer_locks.kind, writer_locks.lock_key))
  INTO p_busy
  FROM JSON_TABLE(p_keys, '$[*]' COLUMNS (
    kind VARCHAR(11) COLLATE utf8mb4_0900_bin PATH '$[0]',
    lock_key VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[1]'
  )) item
  STRAIGHT_JOIN writer_locks FORCE INDEX (PRIMARY)
    ON writer_locks.bucket = CRC32(item.lock_key) % 1024
    AND writer_locks.kind = item.kind
    AND writer_locks.lock_key = item.lock_key
    AND writer_locks.is_lock = TRUE
  WHERE (JSON_ARRAY(item.kind, item.lock_key) MEMBER OF (p_taken)) IS NOT TRUE;
END
