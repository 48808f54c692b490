-- Sets p_idle to true if no earlier event with the same key can be waiting for a Debezium
-- destination. The caller must hold the lock for the ordering key.
--
-- The snapshot might be older than that lock, but a locking read of the queue would block other
-- transactions. Instead, a writer that leaves an event queued changes queued_at in the key's lock
-- row. A snapshot that has the current queued_at therefore also includes all of those events.
CREATE PROCEDURE outbox.check_key_idle(p_generation VARCHAR(64), p_id CHAR(36), p_key VARCHAR(255), OUT p_idle BOOLEAN)
MODIFIES SQL DATA
BEGIN
  DECLARE v_bucket INT DEFAULT CRC32(p_key) % 1024;
  DECLARE v_seen DATETIME(6);

  SELECT MAX(queued_at)
  INTO v_seen
  FROM writer_locks
  WHERE bucket = v_bucket
    AND kind = 'ordering'
    AND lock_key = p_key
    AND is_lock = TRUE;

  -- Use an UPDATE to compare the snapshot's value with the current row. SELECT ... FOR UPDATE would
  -- check the service's privileges instead of the definer's.
  UPDATE writer_locks FORCE INDEX (PRIMARY)
  SET queued_at = COALESCE(queued_at, UTC_TIMESTAMP(6)) + INTERVAL 1 MICROSECOND
  WHERE bucket = v_bucket
    AND kind = 'ordering'
    AND lock_key = p_key
    AND is_lock = TRUE
    AND NOT (queued_at <=> v_seen);

  SET p_idle = ROW_COUNT() = 0;

  -- Check every queue that the trigger serves, as well as '', the unrouted queue. After this
  -- transaction changes the lock row, the comparison above always passes. In that case, the
  -- transaction has left one of its own events in one of these queues, and this query finds it.
  SELECT p_idle AND COUNT(*) = 0
  INTO p_idle
  FROM (
    SELECT name FROM debezium_destinations WHERE generation = p_generation
    UNION ALL
    SELECT ''
  ) watched
  WHERE (
    SELECT 1
    -- Force the index because statistics from an empty queue would favor a scan.
    FROM queue earlier FORCE INDEX (queue_key)
    WHERE earlier.destination = watched.name
      AND earlier.ordering_key = p_key
      AND earlier.event_id <> p_id
    LIMIT 1
  ) IS NOT NULL;
END
