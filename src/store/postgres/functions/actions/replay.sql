-- Appends up to p_max_rows delivered or discarded events to the queues again, with their original
-- IDs. If p_again is true, consumers' inboxes process the events again. To continue with the next
-- batch, call this function with the same p_replay_id and a new p_request.
--
-- In addition to the fields in choose.sql, p_filter can have "unmarked", an array of
-- {"destination", "ids"}. p_again doesn't apply to these events.
CREATE OR REPLACE FUNCTION replay(
  p_filter text, p_max_rows integer, p_replay_id uuid, p_again boolean, p_actor text, p_reason text, p_request uuid,
  OUT events bigint
)
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
DECLARE
  v_given    jsonb := CAST(p_filter AS jsonb);
  v_filter   jsonb := (v_given - 'unmarked') || jsonb_build_object('replayId', p_replay_id);
  v_ids      uuid[];
  v_names    text[];
  v_unmarked record;
BEGIN
  events := done_before(p_request);
  IF events IS NOT NULL THEN
    RETURN;
  END IF;

  SELECT array_agg(c.event_id ORDER BY c.ordinality), array_agg(c.destination ORDER BY c.ordinality)
  INTO v_ids, v_names
  FROM choose('replay', CAST(v_filter AS text), p_max_rows) WITH ORDINALITY c;

  -- Block cleanup from deleting the events while they are requeued. Any events that it already
  -- deleted are skipped.
  PERFORM
  FROM events e
  WHERE e.id = ANY (v_ids)
  ORDER BY e.id
  FOR KEY SHARE;

  events := requeue(v_ids, v_names, p_replay_id, p_again);

  FOR v_unmarked IN SELECT * FROM jsonb_to_recordset(v_given -> 'unmarked') AS listed (destination text, ids uuid[]) LOOP
    PERFORM remove_again_marks(v_unmarked.destination, v_unmarked.ids, p_replay_id);
  END LOOP;

  -- As in act(), omit IDs that are only one batch of the events that the operator selected.
  IF v_filter -> 'part' IS NOT NULL THEN
    v_filter := v_filter - 'ids' - 'part';
  END IF;

  INSERT INTO audit (actor, action, reason, filter, request, event_ids, destinations)
  SELECT p_actor, 'replay', p_reason, CAST(v_filter AS json), p_request, v_ids, v_names
  WHERE events > 0;
END $$;
