-- Waits for the ordering key of a row that `outbox adopt` sends, and locks it if it is in use. Call it under READ COMMITTED.
CREATE FUNCTION outbox.lock_moved_key(p_key LONGTEXT)
RETURNS BOOLEAN
MODIFIES SQL DATA
BEGIN
  DECLARE v_key VARCHAR(255) DEFAULT LEFT(p_key, 255);
  DECLARE v_is_locked BOOLEAN;

  SELECT COUNT(*) > 0
  INTO v_is_locked
  FROM writer_locks FORCE INDEX (PRIMARY)
  WHERE (bucket, kind, lock_key, is_lock) = (CRC32(v_key) % 1024, 'ordering', v_key, TRUE)
  FOR UPDATE;

  RETURN v_is_locked;
END
