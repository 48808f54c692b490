-- Deletes a key's writer_locks row if the next cleanup() call will delete the key's newest event,
-- unless a writer holds the row or its queued_at is recent. At the end of a cleanup run, it
-- searches for rows without any events instead. Deleting an unlocked row is safe because the next
-- writer inserts it again.
--
-- An event with an idempotency key is deleted here, together with its lock row, and cleanup()
-- deletes its receipts later. If the event outlived the row, the prepare_event trigger wouldn't
-- detect a repeated key, and the unique index would take a gap lock when rejecting it.
--
-- This procedure skips the keys that writers hold instead of waiting, and it never locks a gap. It
-- can't be a function because it requires SKIP LOCKED and READ COMMITTED. STRAIGHT_JOIN and FORCE
-- INDEX force one lookup per key, regardless of statistics.
CREATE PROCEDURE outbox.prune_locks(p_retention_seconds BIGINT, p_max_rows INT, p_from DATETIME(6))
MODIFIES SQL DATA
BEGIN
  DECLARE c_sample_rows INT DEFAULT 5000;

  DECLARE v_random_bucket INT DEFAULT FLOOR(RAND() * 1024);
  DECLARE v_expired, v_unused, v_locked JSON;
  DECLARE v_last DATETIME(6);
  -- If the caller has an open transaction, do nothing rather than implicitly commit it.
  DECLARE transaction_in_progress CONDITION FOR 1568;
  DECLARE EXIT HANDLER FOR transaction_in_progress BEGIN END;
  DECLARE EXIT HANDLER FOR SQLEXCEPTION
  BEGIN
    ROLLBACK;
    RESIGNAL;
  END;

  DO require_writer();
  SET TRANSACTION ISOLATION LEVEL READ COMMITTED;
  START TRANSACTION;
  CALL lock_history();
  CALL find_expired_events(p_retention_seconds, p_max_rows, p_from, v_expired, v_last);

  IF v_expired IS NOT NULL THEN
    WITH expired AS (
      SELECT event.id, event.created_at, event.ordering_key, event.idempotency_key
      FROM JSON_TABLE(v_expired, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
      STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
        ON event.id = item.id
      LIMIT p_max_rows -- Makes MySQL materialize the rows once for both references.
    ),
    expired_keys AS (
      SELECT ordering_key, MAX(created_at) AS last_created_at
      FROM expired
      WHERE ordering_key IS NOT NULL
      GROUP BY ordering_key
    ),
    unused AS (
      SELECT 'idempotency' AS kind, expired.idempotency_key AS lock_key, expired.id AS event_id
      FROM expired
      WHERE expired.idempotency_key IS NOT NULL
      UNION ALL
      SELECT 'ordering', expired_keys.ordering_key, NULL
      FROM expired_keys
      WHERE (
        SELECT 1
        FROM events later FORCE INDEX (events_key)
        WHERE later.ordering_key = expired_keys.ordering_key
          AND later.created_at > expired_keys.last_created_at
        LIMIT 1
      ) IS NULL
    )
    SELECT JSON_ARRAYAGG(JSON_ARRAY(kind, lock_key, event_id))
    INTO v_unused
    FROM unused;
  ELSEIF v_last IS NULL THEN
    -- Check a random sample for rows without events. These are left behind if the row was held by a
    -- writer or had a recent queued_at, or if its events were deleted manually or by the cleanup in
    -- release 0.1.0.
    WITH sample AS (
      (
        SELECT kind, lock_key
        FROM writer_locks
        WHERE is_lock AND bucket >= v_random_bucket
        ORDER BY bucket
        LIMIT c_sample_rows
      )
      UNION ALL
      (
        SELECT kind, lock_key
        FROM writer_locks
        WHERE is_lock AND bucket < v_random_bucket
        ORDER BY bucket DESC
        LIMIT c_sample_rows
      )
    )
    SELECT JSON_ARRAYAGG(JSON_ARRAY(kind, lock_key))
    INTO v_unused
    FROM sample
    WHERE IF(
      kind = 'ordering',
      (SELECT 1 FROM events event FORCE INDEX (events_key) WHERE event.ordering_key = sample.lock_key LIMIT 1),
      (SELECT 1 FROM events event FORCE INDEX (events_idempotency_key) WHERE event.idempotency_key = sample.lock_key)
    ) IS NULL;
  END IF;

  SELECT JSON_ARRAYAGG(JSON_ARRAY(writer_locks.kind, writer_locks.lock_key, item.event_id))
  INTO v_locked
  FROM JSON_TABLE(v_unused, '$[*]' COLUMNS (
    kind VARCHAR(11) COLLATE utf8mb4_0900_bin PATH '$[0]',
    lock_key VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[1]',
    event_id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$[2]'
  )) item
  STRAIGHT_JOIN writer_locks FORCE INDEX (PRIMARY)
    ON writer_locks.bucket = CRC32(item.lock_key) % 1024
    AND writer_locks.kind = item.kind
    AND writer_locks.lock_key = item.lock_key
    AND writer_locks.is_lock = TRUE
  -- Keep rows with a recent queued_at because check_key_idle() depends on it. A writer might have
  -- set it after the search above.
  WHERE (writer_locks.queued_at > UTC_TIMESTAMP() - INTERVAL 1 HOUR) IS NOT TRUE
  FOR UPDATE OF writer_locks SKIP LOCKED;

  -- Omit the is_lock condition so that the guard rows (see ADR 14) are also deleted.
  DELETE writer_locks
  FROM JSON_TABLE(v_locked, '$[*]' COLUMNS (
    kind VARCHAR(11) COLLATE utf8mb4_0900_bin PATH '$[0]',
    lock_key VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$[1]'
  )) item
  STRAIGHT_JOIN writer_locks FORCE INDEX (PRIMARY)
    ON writer_locks.bucket = CRC32(item.lock_key) % 1024
    AND writer_locks.kind = item.kind
    AND writer_locks.lock_key = item.lock_key;

  DELETE event
  FROM JSON_TABLE(v_locked, '$[*]' COLUMNS (event_id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$[2]')) item
  STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
    ON event.id = item.event_id;

  COMMIT;
END
//
GRANT EXECUTE ON PROCEDURE outbox.prune_locks TO outbox_cleanup
