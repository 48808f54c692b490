-- Locks the ordering key of a row that `outbox adopt` sends. Unless p_may_wait, it fails with 3572 if a service holds the key.
--
-- A batch that holds a key must not wait for another, because InnoDB ends a deadlock by rolling back the smaller transaction.
-- A key that is not in use has no row, and the trigger enqueue inserts that next. Call it under READ COMMITTED.
CREATE FUNCTION outbox.lock_moved_key(p_key LONGTEXT, p_may_wait BOOLEAN)
RETURNS BOOLEAN
MODIFIES SQL DATA
BEGIN
  DECLARE v_key VARCHAR(255) DEFAULT LEFT(p_key, 255);
  DECLARE v_is_locked BOOLEAN;

  IF p_may_wait THEN
    SELECT COUNT(*) > 0
    INTO v_is_locked
    FROM writer_locks FORCE INDEX (PRIMARY)
    WHERE (bucket, kind, lock_key, is_lock) = (CRC32(v_key) % 1024, 'ordering', v_key, TRUE)
    FOR UPDATE;
  ELSE
    SELECT COUNT(*) > 0
    INTO v_is_locked
    FROM writer_locks FORCE INDEX (PRIMARY)
    WHERE (bucket, kind, lock_key, is_lock) = (CRC32(v_key) % 1024, 'ordering', v_key, TRUE)
    FOR UPDATE NOWAIT;
  END IF;

  RETURN v_is_locked;
END
