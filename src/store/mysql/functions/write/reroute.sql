-- Moves one batch of unrouted events to the destinations that the current routes specify. The
-- events keep their order (seq) and age (due_at). If an event still has no route, it's parked until
-- the next configure() so that it's examined only once. reroute_horizon() prevents newer events
-- from overtaking the events in later batches.
--
-- Rows are read first and then changed by primary key. Searching in a statement that changes rows
-- would lock gaps and wait for writers.
--
-- The caller, claim(), holds the destination lock for the unrouted queue.
CREATE PROCEDURE outbox.reroute()
MODIFIES SQL DATA
BEGIN
  DECLARE c_unrouted VARCHAR(255) DEFAULT '';
  DECLARE c_batch_size INT DEFAULT 5000;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  -- UTC_TIMESTAMP() is fixed at the start of the claim, which might have waited for locks since
  -- then. Queued events with an ordering key are never scheduled, so treat them as due even if they
  -- were written or unparked during that wait.
  DECLARE v_keyed_until DATETIME(3) DEFAULT v_now + INTERVAL 1 MINUTE;
  DECLARE v_batch, v_moves JSON;

  WITH batch AS (
    SELECT /*+ NO_ICP(queued) */ queued.seq, queued.event_type
    FROM queue queued FORCE INDEX (queue_next) -- For the hints, see lease_events.sql.
    WHERE queued.destination = c_unrouted
      AND queued.suspect = FALSE
      AND queued.next_at <= v_keyed_until
      AND (queued.next_at <= v_now OR queued.ordering_key IS NOT NULL)
    ORDER BY queued.next_at, queued.seq
    LIMIT c_batch_size
  )
  SELECT JSON_ARRAYAGG(JSON_OBJECT('seq', batch.seq, 'type', batch.event_type))
  INTO v_batch
  FROM batch;

  IF v_batch IS NOT NULL THEN
    -- Repeat the logic of the destinations_of view. The view itself would miss an event that was
    -- manually deleted from the events table.
    SELECT JSON_ARRAYAGG(JSON_OBJECT('seq', batch.seq, 'target', route.destination, 'skips', route.skips))
    INTO v_moves
    FROM JSON_TABLE(v_batch, '$[*]' COLUMNS (
      seq BIGINT PATH '$.seq',
      event_type VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.type'
    )) batch
    STRAIGHT_JOIN routes route
      ON route.place = (
        SELECT MIN(matching.place)
        FROM routes matching
        WHERE batch.event_type LIKE matching.event_type
      );

    INSERT INTO queue (seq, event_id, destination, next_at, due_at, event_type, ordering_key, skips, bytes, replay_id, again)
    SELECT
      queued.seq,
      queued.event_id,
      move.target,
      queued.next_at,
      queued.due_at,
      queued.event_type,
      queued.ordering_key,
      move.skips,
      queued.bytes,
      queued.replay_id,
      queued.again
    FROM JSON_TABLE(v_moves, '$[*]' COLUMNS (
      seq BIGINT PATH '$.seq',
      target VARCHAR(255) COLLATE utf8mb4_0900_bin PATH '$.target',
      skips BOOLEAN PATH '$.skips'
    )) move
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = move.seq
      AND queued.destination = c_unrouted
    -- Skip events that are already in the target queue.
    ON DUPLICATE KEY UPDATE seq = queue.seq;

    -- If a replay queued the event, record a receipt so that the replay doesn't select the event
    -- again. The receipt also supersedes an earlier discard as the event's latest outcome in the
    -- unrouted queue.
    INSERT INTO receipts (event_id, destination, at, outcome, attempts, replay_id, seq, event_type, ordering_key)
    SELECT DISTINCT
      queued.event_id,
      queued.destination,
      UTC_TIMESTAMP(6),
      'rerouted',
      0,
      queued.replay_id,
      queued.seq,
      queued.event_type,
      queued.ordering_key
    FROM JSON_TABLE(v_moves, '$[*]' COLUMNS (seq BIGINT PATH '$.seq')) move
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = move.seq
      AND queued.destination = c_unrouted
    WHERE queued.replay_id IS NOT NULL;

    DELETE queued
    FROM JSON_TABLE(v_moves, '$[*]' COLUMNS (seq BIGINT PATH '$.seq')) move
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = move.seq
      AND queued.destination = c_unrouted;

    -- Park the rest of the batch, which still has no route.
    UPDATE JSON_TABLE(v_batch, '$[*]' COLUMNS (seq BIGINT PATH '$.seq')) batch
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = batch.seq
      AND queued.destination = c_unrouted
    SET queued.next_at = NULL;
  END IF;
END
