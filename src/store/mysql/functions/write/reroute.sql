-- Moves one batch of unrouted events to where the routes say now. They keep their order (seq) and their age (due_at). An event
-- that still has no route is parked until the next configure(), so it is examined once. reroute_horizon() keeps newer events
-- from overtaking those of later batches. The caller is claim(), which holds the lock of the queue of unrouted events.
--
-- Rows are read first and then changed by primary key. A statement that searches and changes would lock gaps, and wait for
-- writers.
CREATE PROCEDURE outbox.reroute()
MODIFIES SQL DATA
BEGIN
  DECLARE c_unrouted VARCHAR(255) DEFAULT '';
  DECLARE c_batch_size INT DEFAULT 5000;

  DECLARE v_now DATETIME(3) DEFAULT UTC_TIMESTAMP(3);
  -- The clock stands still from the start of the claim, which may have waited for its locks since. An event with an ordering key
  -- is never scheduled, so it is due even if it was written or woken during that wait.
  DECLARE v_keyed_until DATETIME(3) DEFAULT v_now + INTERVAL 1 MINUTE;
  DECLARE v_batch, v_moves JSON;

  WITH batch AS (
    SELECT /*+ NO_ICP(queued) */ queued.seq, queued.event_type
    FROM queue queued FORCE INDEX (queue_next) -- lease_events.sql explains the hints.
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
    -- This is the rule of the view destinations_of, which would miss an event whose row was deleted by hand.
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
    -- The event may be in the target's queue already.
    ON DUPLICATE KEY UPDATE seq = queue.seq;

    -- A replay knows by this receipt that it has taken the event, and that its discard is no longer its last outcome here.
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

    -- What is left of the batch has no route.
    UPDATE JSON_TABLE(v_batch, '$[*]' COLUMNS (seq BIGINT PATH '$.seq')) batch
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = batch.seq
      AND queued.destination = c_unrouted
    SET queued.next_at = NULL;
  END IF;
END
