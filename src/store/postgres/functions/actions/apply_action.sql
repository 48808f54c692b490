-- Applies an operator's action to events at one destination. The caller, act(), holds the
-- destination locks.
--
-- Actions:
--   send          Makes the events due now, overriding any retry delay, schedule or backoff.
--   redrive       Retries failed events, preserving their order within each key.
--   release       Clears the keys of failed events so that later events can continue.
--   reroute       Moves the events to p_target, preserving their order within each key.
--   discard       Removes the events without delivering them.
--   acknowledge   Prevents the events from triggering alarms until they next fail or are redriven.
CREATE OR REPLACE FUNCTION apply_action(p_action text, p_destination text, p_ids uuid[], p_target text, p_audit_id bigint)
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Relays wait for this function, so force primary key lookups regardless of statistics. For
-- details, see claim.sql.
SET enable_indexscan = on
SET enable_seqscan = off
SET jit = off
AS $$
DECLARE
  v_now     timestamptz := clock_timestamp();
  v_outcome text := CASE p_action WHEN 'discard' THEN 'discarded' WHEN 'reroute' THEN 'rerouted' WHEN 'redrive' THEN 'failed' END;
BEGIN
  IF v_outcome IS NOT NULL THEN
    INSERT INTO receipts (
      event_id, destination, at, outcome, attempts, replay_id, error_code, error, seq, event_type, ordering_key, act_id
    )
    SELECT
      event_id,
      destination,
      CASE p_action WHEN 'redrive' THEN failed_at ELSE v_now END,
      v_outcome,
      tries,
      replay_id,
      last_error_code,
      last_error,
      seq,
      event_type,
      ordering_key,
      p_audit_id
    FROM queue
    WHERE event_id = ANY (p_ids)
      AND destination = p_destination;
  END IF;

  CASE p_action
  WHEN 'discard', 'reroute' THEN
    -- Remove the events from expired leases. Otherwise, a late settlement could apply to a replay
    -- of the same event.
    UPDATE leases
    SET events = ARRAY(SELECT event_id FROM unnest(events) AS event_id WHERE event_id NOT IN (SELECT unnest(p_ids)))
    WHERE destination = p_destination
      AND until <= v_now
      AND events && p_ids;

    -- For a reroute, delete the key floors at the target. The events keep their seq, so they might
    -- arrive below those floors.
    DELETE FROM key_floors
    WHERE p_action = 'reroute'
      AND destination = p_target
      AND ordering_key = ANY (ARRAY(SELECT ordering_key FROM queue WHERE event_id = ANY (p_ids) AND destination = p_destination));

    WITH removed AS (
      DELETE FROM queue
      WHERE event_id = ANY (p_ids)
        AND destination = p_destination
      RETURNING *
    )
    INSERT INTO queue (
      event_id, destination, seq, next_at, due_at, event_type, ordering_key, skips, bytes, crashes, replay_id, again, requeued
    )
    SELECT
      event_id, p_target, seq, greatest(v_now, due_at), due_at, event_type, ordering_key, skips, bytes, crashes,
      replay_id, again, requeued
    FROM removed
    WHERE p_action = 'reroute'
    -- Skip events that are already in the target queue.
    ON CONFLICT DO NOTHING;

  WHEN 'acknowledge' THEN
    UPDATE queue
    SET acknowledged = true
    WHERE event_id = ANY (p_ids)
      AND destination = p_destination;

  WHEN 'release' THEN
    UPDATE queue
    SET ordering_key = NULL
    WHERE event_id = ANY (p_ids)
      AND destination = p_destination;

  WHEN 'send' THEN
    UPDATE queue
    SET
      next_at = v_now,
      priority = 1,
      due_at = least(due_at, v_now)
    WHERE event_id = ANY (p_ids)
      AND destination = p_destination;

    PERFORM move_backoff_end(p_destination, NULL);

  WHEN 'redrive' THEN
    UPDATE queue
    SET
      next_at = v_now,
      due_at = v_now,
      failed_at = NULL,
      priority = 0,
      attempts = 0,
      tries = 0,
      tried_at = NULL,
      crashes = 0,
      acknowledged = false,
      last_error_code = NULL,
      last_error = NULL
    WHERE event_id = ANY (p_ids)
      AND destination = p_destination;
  END CASE;
END $$;
