-- Moves one batch of unrouted events to the destinations that the current routes specify. The
-- events keep their order (seq) and age (due_at). If an event still has no route, it's parked so
-- that claims don't keep examining it. wake_unrouted() unparks it when the routes are next stored.
-- reroute_horizon() prevents newer events from overtaking the keyed events in later batches.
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

  -- Address rows by ctid so that stale statistics cannot cause a bad join plan. The destination
  -- lock keeps the ctids valid.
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
  -- If a replay queued the event, record a receipt so that the same replay does not select the
  -- event again. The receipt also supersedes an earlier discard as the latest outcome in the
  -- unrouted queue.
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

  -- Delete the key floors at the targets because the events might have arrived below them.
  DELETE FROM key_floors f
  WHERE f.destination = ANY (v_targets)
    AND f.ordering_key = ANY (v_keys);

  DELETE FROM queue q
  WHERE q.ctid = ANY (v_moved);

  UPDATE queue q
  SET next_at = NULL
  WHERE q.ctid = ANY (v_unrouted);
END $$;
