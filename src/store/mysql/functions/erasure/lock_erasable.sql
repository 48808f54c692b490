-- Locks the events in p_ids, a JSON array, for erase_events() without waiting for writers or
-- consumers.
--
-- Results, each a JSON array or NULL if empty:
--   p_free    The events that can be erased now.
--   p_locks   The writer_locks rows that might be unused after the events are erased.
--
-- STRAIGHT_JOIN and FORCE INDEX force one lookup per event, regardless of statistics.
CREATE PROCEDURE outbox.lock_erasable(p_ids JSON, p_selector JSON, OUT p_free JSON, OUT p_locks JSON)
MODIFIES SQL DATA
BEGIN
  DECLARE v_names, v_locked, v_failures, v_settled, v_keys, v_busy JSON;

  SELECT JSON_ARRAYAGG(named.name)
  INTO v_names
  FROM (
    SELECT name
    FROM destinations
    UNION
    SELECT queued.destination
    FROM JSON_TABLE(p_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    STRAIGHT_JOIN queue queued FORCE INDEX (queue_event)
      ON queued.event_id = item.id
  ) named;

  -- Lock all destinations because the events can move between queues while this statement waits.
  -- For why this is an upsert, see act.sql.
  INSERT INTO destinations (name, configured)
  SELECT given.name, FALSE
  FROM JSON_TABLE(v_names, '$[*]' COLUMNS (name VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$')) given
  ORDER BY given.name
  ON DUPLICATE KEY UPDATE failures = destinations.failures;

  -- Skip locked events. A writer that repeats an ID locks the existing event.
  SELECT JSON_ARRAYAGG(event.id)
  INTO v_locked
  FROM JSON_TABLE(p_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
  STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
    ON event.id = item.id
  FOR UPDATE OF event SKIP LOCKED;

  -- A consumer can lock its failure without locking the event. Relays must not wait for it to commit.
  SELECT JSON_ARRAYAGG(JSON_ARRAY(failure.event_id, failure.consumer, failure.replay_id))
  INTO v_failures
  FROM JSON_TABLE(p_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
  STRAIGHT_JOIN consumer_failures failure FORCE INDEX (PRIMARY)
    ON failure.event_id = item.id
  WHERE failure.message IS NOT NULL
  FOR UPDATE OF failure SKIP LOCKED;

  SELECT JSON_ARRAYAGG(item.id)
  INTO v_settled
  FROM JSON_TABLE(p_ids, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
  WHERE (item.id MEMBER OF (v_locked) OR 0 = (SELECT COUNT(*) FROM events event FORCE INDEX (PRIMARY) WHERE event.id = item.id))
    AND 0 = (
      SELECT COUNT(failure.message)
      FROM consumer_failures failure FORCE INDEX (PRIMARY)
      WHERE failure.event_id = item.id
        AND (JSON_ARRAY(failure.event_id, failure.consumer, failure.replay_id) MEMBER OF (v_failures)) IS NOT TRUE
    )
    AND 0 = (
      SELECT COUNT(*)
      FROM queue queued FORCE INDEX (queue_event)
      LEFT JOIN leases lease
        ON lease.destination = queued.destination
        AND lease.until > UTC_TIMESTAMP(3)
        AND queued.seq MEMBER OF (lease.events)
      WHERE queued.event_id = item.id
        AND (lease.token IS NOT NULL OR NOT queued.destination MEMBER OF (v_names))
    );

  -- Find the lock rows to delete. Skip ordering keys with other events so that writers using a busy
  -- key aren't blocked.
  WITH settled AS (
    SELECT event.ordering_key, event.idempotency_key
    FROM JSON_TABLE(v_settled, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
    STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
      ON event.id = item.id
  )
  SELECT JSON_ARRAYAGG(JSON_ARRAY(unused.kind, unused.lock_key))
  INTO v_keys
  FROM (
    SELECT 'idempotency' AS kind, idempotency_key AS lock_key
    FROM settled
    WHERE idempotency_key IS NOT NULL
    UNION ALL
    SELECT 'ordering', used.ordering_key
    FROM (SELECT DISTINCT ordering_key FROM settled WHERE ordering_key IS NOT NULL) used
    WHERE (
      SELECT 1
      FROM events other FORCE INDEX (events_key)
      WHERE other.ordering_key = used.ordering_key
        AND NOT other.id MEMBER OF (v_settled)
      LIMIT 1
    ) IS NULL
  ) unused;

  CALL take_writer_locks(v_keys, p_locks, v_busy);

  -- Keep an event if a writer holds one of its writer_locks rows in v_keys. Without the event, a
  -- later call couldn't find that row. The exception is an ordering key that contains the erased
  -- value, because erase_writer_locks() finds those rows.
  SELECT JSON_ARRAYAGG(item.id)
  INTO p_free
  FROM JSON_TABLE(v_settled, '$[*]' COLUMNS (id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$')) item
  WHERE v_busy IS NULL OR 0 = (
    SELECT COUNT(*)
    FROM events event FORCE INDEX (PRIMARY)
    WHERE event.id = item.id
      AND (
        JSON_ARRAY('idempotency', event.idempotency_key) MEMBER OF (v_busy)
        OR JSON_ARRAY('ordering', event.ordering_key) MEMBER OF (v_busy)
          AND (JSON_CONTAINS_PATH(p_selector, 'one', '$.ids') OR redact(event.ordering_key, p_selector) = event.ordering_key)
      )
  );
END
