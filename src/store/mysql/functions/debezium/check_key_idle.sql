-- Sets p_idle if no earlier event of a key can be waiting for Debezium. The caller holds the key's lock.
--
-- The snapshot may be older than that lock, and a locking read of the queue would block others. So a writer that leaves an event
-- queued changes queued_at in the key's lock row. If the snapshot has the current value, it has all those events too.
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

  -- An UPDATE reads the current row. SELECT ... FOR UPDATE would too, but asks for the privileges of the service.
  UPDATE writer_locks FORCE INDEX (PRIMARY)
  SET queued_at = COALESCE(queued_at, UTC_TIMESTAMP(6)) + INTERVAL 1 MICROSECOND
  WHERE bucket = v_bucket
    AND kind = 'ordering'
    AND lock_key = p_key
    AND is_lock = TRUE
    AND NOT (queued_at <=> v_seen);

  SET p_idle = ROW_COUNT() = 0;

  -- Once this transaction has changed the row, the comparison above always passes. But then it has left an event of its own in
  -- one of these queues, which is why all of them count. '' is the queue of unrouted events.
  SELECT p_idle AND COUNT(*) = 0
  INTO p_idle
  FROM (
    SELECT name FROM debezium_destinations WHERE generation = p_generation
    UNION ALL
    SELECT ''
  ) watched
  WHERE (
    SELECT 1
    FROM queue earlier FORCE INDEX (queue_key) -- Statistics of an empty queue would suggest a scan.
    WHERE earlier.destination = watched.name
      AND earlier.ordering_key = p_key
      AND earlier.event_id <> p_id
    LIMIT 1
  ) IS NOT NULL;
END
