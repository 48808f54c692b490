-- Deletes a consumer's skips and partly handled records of an event, with their markers and
-- failures. Returns whether it found any.
CREATE OR REPLACE FUNCTION reopen_event(p_consumer text, p_id text)
RETURNS boolean
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  v_keys       text[];
  v_is_applied boolean;
  v_markers    integer;
BEGIN
  -- A handler of a replay with --again runs despite the original's record, and doesn't lock it. Only
  -- a table lock waits for that handler. It also delays other events, so take it only if the event
  -- might have been replayed.
  IF NOT EXISTS (SELECT FROM events WHERE id = CAST(p_id AS uuid))
    OR EXISTS (SELECT FROM queue WHERE event_id = CAST(p_id AS uuid) AND again IS TRUE)
    OR EXISTS (SELECT FROM receipts WHERE event_id = CAST(p_id AS uuid) AND (replay_id IS NULL) IS FALSE)
  THEN
    LOCK TABLE inbox_events IN SHARE ROW EXCLUSIVE MODE;
  END IF;

  WITH entries AS MATERIALIZED (
    SELECT replay_id, handled_at FROM inbox_events WHERE consumer = p_consumer AND event_id = p_id
  ),
  records AS (
    SELECT entry.replay_id, EXISTS (
      SELECT
      FROM entries AS marker
      WHERE marker.replay_id = 'unfinished:' || entry.replay_id
        OR marker.replay_id = 'discarded:' || entry.replay_id AND marker.handled_at = entry.handled_at
    ) AS is_marked
    FROM entries AS entry
    WHERE NOT starts_with(entry.replay_id, 'unfinished:')
      AND NOT starts_with(entry.replay_id, 'discarded:')
  )
  SELECT array_agg(replay_id) FILTER (WHERE is_marked), bool_or(NOT is_marked)
  INTO v_keys, v_is_applied
  FROM records;

  -- If a replay has applied the event, the original's skip stays as it is.
  DELETE FROM inbox_events
  WHERE consumer = p_consumer
    AND event_id = p_id
    AND replay_id = ANY (ARRAY(
      SELECT prefix || replay_id
      FROM unnest(ARRAY['unfinished:', 'discarded:']) AS prefix, unnest(v_keys) AS replay_id
    ))
    AND (replay_id <> 'discarded:' OR NOT v_is_applied);

  -- If another call deleted the markers first, the records may now be a handler's.
  GET DIAGNOSTICS v_markers = ROW_COUNT;
  IF v_markers = 0 THEN
    RETURN false;
  END IF;

  -- If a replay has applied the event, the original's record keeps it from being applied twice.
  DELETE FROM inbox_events
  WHERE consumer = p_consumer
    AND event_id = p_id
    AND replay_id = ANY (v_keys)
    AND (replay_id <> '' OR NOT v_is_applied);

  DELETE FROM consumer_failures
  WHERE event_id = CAST(p_id AS uuid)
    AND consumer = p_consumer
    AND replay_id = ANY (v_keys);

  RETURN true;
END $$;
