-- Moves one batch of unrouted events to where the routes say now. They keep their order (seq) and their age (due_at). An event
-- that still has no route sleeps until the next configure(), so it is examined once. reroute_horizon() keeps newer events from
-- overtaking those of later batches.
CREATE OR REPLACE FUNCTION reroute()
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  c_batch_size CONSTANT integer := 5000;
  v_now        timestamptz;
  v_moved      tid[];
  v_unrouted   tid[];
  v_targets    text[];
  v_keys       text[];
BEGIN
  PERFORM
  FROM destinations d
  WHERE d.name = ''
  FOR UPDATE;
  PERFORM hold_key_floors();
  v_now := clock_timestamp();

  -- Rows are addressed by ctid, which the destination lock keeps valid, so stale statistics have no join to get wrong.
  WITH batch AS MATERIALIZED (
    SELECT q.ctid AS row_id, q.*
    FROM queue q
    WHERE q.destination = ''
      AND NOT q.suspect
      AND is_due_for_routing(q.next_at, q.ordering_key, v_now)
    ORDER BY q.next_at, q.seq
    LIMIT c_batch_size
  ),
  routed AS MATERIALIZED (
    SELECT b.*, d.destination AS target, d.skips AS target_skips
    FROM batch b
    CROSS JOIN LATERAL destinations_of(b.event_type, NULL) d
  ),
  inserted AS (
    INSERT INTO queue (
      event_id, destination, seq, next_at, due_at, event_type, ordering_key, skips, bytes, replay_id, again, requeued
    )
    SELECT
      r.event_id, r.target, r.seq, r.next_at, r.due_at, r.event_type, r.ordering_key, r.target_skips, r.bytes,
      r.replay_id, r.again, r.requeued
    FROM routed r
    WHERE r.target <> ''
    ON CONFLICT DO NOTHING
  ),
  -- A replay knows by this receipt that it has taken the event, and that its discard is no longer its last outcome here.
  recorded AS (
    INSERT INTO receipts (event_id, destination, at, outcome, attempts, replay_id, seq, event_type, ordering_key)
    SELECT DISTINCT r.event_id, r.destination, v_now, 'rerouted', 0, r.replay_id, r.seq, r.event_type, r.ordering_key
    FROM routed r
    WHERE r.target <> ''
      AND r.replay_id IS NOT NULL
  )
  SELECT
    array_agg(r.row_id) FILTER (WHERE r.target <> ''),
    array_agg(r.row_id) FILTER (WHERE r.target = ''),
    array_agg(DISTINCT r.target),
    array_agg(DISTINCT r.ordering_key)
  INTO v_moved, v_unrouted, v_targets, v_keys
  FROM routed r;

  -- The events may have arrived below the floors of their keys.
  DELETE FROM key_floors f
  WHERE f.destination = ANY (v_targets)
    AND f.ordering_key = ANY (v_keys);

  DELETE FROM queue q
  WHERE q.ctid = ANY (v_moved);

  UPDATE queue q
  SET next_at = NULL
  WHERE q.ctid = ANY (v_unrouted);
END $$;
