-- Applies an operator's action to events at one destination. p_seqs is a JSON array of their seq
-- values. The caller, act(), holds the destination locks.
--
-- Actions:
--   send          Makes the events due now, overriding any retry delay, schedule or backoff.
--   redrive       Retries failed events at their original position in the queue.
--   release       Clears the ordering keys of failed events so that later events can continue.
--   reroute       Moves the events to p_target, preserving their position.
--   discard       Removes the events without delivering them.
--   acknowledge   Prevents the events from triggering alarms. This is reset if an event later fails
--                 or is redriven.
--
-- STRAIGHT_JOIN and FORCE INDEX force one lookup per event. A scan would lock gaps that writers
-- insert into.
CREATE PROCEDURE outbox.apply_action(
  p_action VARCHAR(20),
  p_destination VARCHAR(255),
  p_seqs JSON,
  p_target VARCHAR(255),
  p_audit_id BIGINT
)
MODIFIES SQL DATA
BEGIN
  DECLARE v_now DATETIME(6) DEFAULT UTC_TIMESTAMP(6);
  DECLARE v_outcome VARCHAR(20) DEFAULT CASE p_action
    WHEN 'discard' THEN 'discarded'
    WHEN 'reroute' THEN 'rerouted'
    WHEN 'redrive' THEN 'failed'
  END;

  IF v_outcome IS NOT NULL THEN
    INSERT INTO receipts (
      event_id, destination, at, outcome, attempts, replay_id, error_code, error, seq, event_type, ordering_key, act_id
    )
    SELECT
      queued.event_id,
      queued.destination,
      IF(p_action = 'redrive', queued.failed_at, v_now),
      v_outcome,
      queued.tries,
      queued.replay_id,
      queued.last_error_code,
      queued.last_error,
      queued.seq,
      queued.event_type,
      queued.ordering_key,
      p_audit_id
    FROM JSON_TABLE(p_seqs, '$[*]' COLUMNS (seq BIGINT PATH '$')) chosen
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = chosen.seq
      AND queued.destination = p_destination;
  END IF;

  IF p_action = 'reroute' THEN
    INSERT INTO queue (
      seq, event_id, destination, next_at, due_at, event_type, ordering_key, skips, bytes, crashes, replay_id, again
    )
    SELECT
      queued.seq,
      queued.event_id,
      p_target,
      GREATEST(v_now, queued.due_at),
      queued.due_at,
      queued.event_type,
      queued.ordering_key,
      queued.skips,
      queued.bytes,
      queued.crashes,
      queued.replay_id,
      queued.again
    FROM JSON_TABLE(p_seqs, '$[*]' COLUMNS (seq BIGINT PATH '$')) chosen
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = chosen.seq
      AND queued.destination = p_destination
    -- Skip events that are already in the target queue.
    ON DUPLICATE KEY UPDATE seq = queue.seq;
  END IF;

  CASE
  WHEN p_action IN ('discard', 'reroute') THEN
    DELETE queued
    FROM JSON_TABLE(p_seqs, '$[*]' COLUMNS (seq BIGINT PATH '$')) chosen
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = chosen.seq
      AND queued.destination = p_destination;

  WHEN p_action = 'acknowledge' THEN
    UPDATE JSON_TABLE(p_seqs, '$[*]' COLUMNS (seq BIGINT PATH '$')) chosen
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = chosen.seq
      AND queued.destination = p_destination
    SET queued.acknowledged = TRUE;

  WHEN p_action = 'release' THEN
    UPDATE JSON_TABLE(p_seqs, '$[*]' COLUMNS (seq BIGINT PATH '$')) chosen
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = chosen.seq
      AND queued.destination = p_destination
    SET queued.ordering_key = NULL;

  WHEN p_action = 'send' THEN
    UPDATE JSON_TABLE(p_seqs, '$[*]' COLUMNS (seq BIGINT PATH '$')) chosen
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = chosen.seq
      AND queued.destination = p_destination
    SET queued.next_at = v_now,
        queued.priority = 1,
        queued.due_at = LEAST(queued.due_at, v_now);

    CALL move_backoff_end(p_destination, NULL);

  WHEN p_action = 'redrive' THEN
    UPDATE JSON_TABLE(p_seqs, '$[*]' COLUMNS (seq BIGINT PATH '$')) chosen
    STRAIGHT_JOIN queue queued FORCE INDEX (PRIMARY)
      ON queued.seq = chosen.seq
      AND queued.destination = p_destination
    SET queued.next_at = v_now,
        queued.due_at = v_now,
        queued.failed_at = NULL,
        queued.priority = 0,
        queued.attempts = 0,
        queued.tries = 0,
        queued.tried_at = NULL,
        queued.crashes = 0,
        queued.acknowledged = FALSE,
        queued.last_error_code = NULL,
        queued.last_error = NULL;
  END CASE;
END
