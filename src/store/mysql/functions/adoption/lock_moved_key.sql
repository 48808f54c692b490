-- Locks the ordering key for a row that `outbox adopt` is sending, waiting for any writer that
-- holds it. Returns false without locking anything if the key has no row in writer_locks. The
-- caller must use READ COMMITTED.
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
