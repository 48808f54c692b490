-- Makes a consumer skip an event and its failed replays, and returns whether anything changed. A
-- skip is an ordinary inbox record plus a marker with the same handled_at, so they expire together.
--
-- If p_may_finish is true, a partly handled event becomes a handled one.
CREATE OR REPLACE FUNCTION skip_event(p_consumer text, p_id text, p_may_finish boolean)
RETURNS boolean
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  v_key        text;
  v_is_changed boolean := false;
BEGIN
  -- Lock the records in the consumer's order, which starts with the original.
  FOR v_key IN
    SELECT ''
    UNION
    SELECT replay_id FROM consumer_failures WHERE event_id = CAST(p_id AS uuid) AND consumer = p_consumer
    ORDER BY 1
  LOOP
    -- This waits for a running handler, and inserts nothing if the handler commits.
    INSERT INTO inbox_events (consumer, event_id, replay_id, handled_at)
    VALUES (p_consumer, p_id, v_key, now())
    ON CONFLICT DO NOTHING;
    CONTINUE WHEN NOT FOUND;

    -- Pruning can leave a marker without its record.
    DELETE FROM inbox_events
    WHERE consumer = p_consumer
      AND event_id = p_id
      AND replay_id IN ('discarded:' || v_key, 'unfinished:' || v_key);

    INSERT INTO inbox_events (consumer, event_id, replay_id, handled_at)
    VALUES (p_consumer, p_id, 'discarded:' || v_key, now());
    v_is_changed := true;
  END LOOP;

  IF p_may_finish THEN
    DELETE FROM inbox_events
    WHERE consumer = p_consumer
      AND event_id = p_id
      AND starts_with(replay_id, 'unfinished:');
    v_is_changed := v_is_changed OR FOUND;
  END IF;

  RETURN v_is_changed;
END $$;
