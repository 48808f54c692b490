-- Appends stored events to the queues again, in the order of p_events, and sets p_queued_rows to
-- the number of new queue rows. p_events is a JSON array of {"id", "destination"}. An event without
-- a destination is routed like a new event. An optional "again" field overrides p_again.
--
-- The caller must have called lock_history().
CREATE PROCEDURE outbox.requeue(p_events JSON, p_replay_id CHAR(36), p_again BOOLEAN, OUT p_queued_rows INT)
MODIFIES SQL DATA
BEGIN
  -- These two values match the enqueue trigger. For details, see enqueue.sql.
  DECLARE c_row_overhead_bytes INT DEFAULT 300;
  DECLARE c_max_inline_payload_bytes INT DEFAULT 48000;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  -- Like the enqueue trigger, don't treat a keyed event as scheduled if it's due within a second.
  DECLARE v_nearly_now DATETIME(3) DEFAULT v_now + INTERVAL 1 SECOND;
  DECLARE v_new_rows JSON;

  -- Read the routes and queues in a separate statement because the INSERT below locks the rows it
  -- reads.
  WITH routed AS (
    SELECT
      requested.id,
      COALESCE(requested.destination, route.destination) AS target,
      MIN(requested.position) AS position,
      MIN(route.skips) AS skips,
      COALESCE(MIN(requested.again), p_again) AS again
    FROM JSON_TABLE(p_events, '$[*]' COLUMNS (
      position FOR ORDINALITY,
      id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$.id',
      destination VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.destination',
      again BOOLEAN PATH '$.again'
    )) requested
    STRAIGHT_JOIN destinations_of route -- Force one lookup per event, regardless of statistics.
      ON route.event_id = requested.id
    GROUP BY requested.id, target
  )
  SELECT
    COUNT(*),
    JSON_ARRAYAGG(JSON_OBJECT('position', position, 'id', id, 'target', target, 'skips', skips, 'again', again))
  INTO p_queued_rows, v_new_rows
  FROM routed
  -- Skip events that are already queued. Avoid NOT EXISTS, which could become an antijoin that
  -- reads the whole queue.
  WHERE 0 = (
    SELECT COUNT(*)
    FROM queue queued
    WHERE queued.event_id = routed.id
      AND queued.destination = routed.target
  );

  INSERT INTO queue (event_id, destination, next_at, due_at, event_type, ordering_key, skips, bytes, replay_id, again)
  SELECT
    event.id,
    new_row.target,
    IF(event.available_at > IF(event.ordering_key IS NULL, v_now, v_nearly_now), event.available_at, v_now),
    IF(event.available_at > IF(event.ordering_key IS NULL, v_now, v_nearly_now), event.available_at, v_now),
    event.event_type,
    -- Clear the key of a scheduled event so that it doesn't block later events.
    IF(event.available_at > v_nearly_now, NULL, event.ordering_key),
    new_row.skips,
    c_row_overhead_bytes
      + OCTET_LENGTH(CONCAT_WS('', event.event_type, event.aggregate_type, event.aggregate_id, event.ordering_key, event.headers))
      + IF(OCTET_LENGTH(event.payload) <= c_max_inline_payload_bytes, OCTET_LENGTH(event.payload), 0),
    p_replay_id,
    new_row.again
  FROM JSON_TABLE(v_new_rows, '$[*]' COLUMNS (
    position INT PATH '$.position',
    id CHAR(36) COLLATE utf8mb4_0900_bin PATH '$.id',
    target VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.target',
    skips BOOLEAN PATH '$.skips',
    again BOOLEAN PATH '$.again'
  )) new_row
  STRAIGHT_JOIN events event FORCE INDEX (PRIMARY)
    ON event.id = new_row.id
  -- AUTO_INCREMENT allocates seq in this order.
  ORDER BY new_row.position
  ON DUPLICATE KEY UPDATE seq = queue.seq;
END
