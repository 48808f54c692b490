-- Applies an operator's action to events of one queue. The caller is act(), which holds the destination locks.
--
--   send          Makes the events due now, even if they wait for a retry, a schedule or a destination that was down.
--   redrive       Retries failed events at their old position.
--   release       Lets the keys of failed events continue without them.
--   reroute       Moves the events to the queue of p_target, at their old position.
--   discard       Removes the events without delivering them.
--   acknowledge   Stops the events from raising alarms.
CREATE OR REPLACE FUNCTION apply_action(p_action text, p_destination text, p_ids uuid[], p_target text, p_audit_id bigint)
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Relays wait for this function, so it must use the primary key whatever the statistics say. See claim.sql.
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
    -- Such a lease has expired. Its late settlement would otherwise apply to a replay of the event.
    UPDATE leases
    SET events = ARRAY(SELECT event_id FROM unnest(events) AS event_id WHERE event_id NOT IN (SELECT unnest(p_ids)))
    WHERE destination = p_destination
      AND until <= v_now
      AND events && p_ids;

    -- The events may arrive below the low-water marks of their keys.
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
    -- The event may be in the target's queue already.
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
