-- Queues at most p_max_rows delivered or discarded events once more, with the same ids, behind what is queued now. With p_again,
-- consumers' inboxes handle them again. Another call with the same p_replay_id continues where this one ended.
CREATE OR REPLACE FUNCTION replay(
  p_filter text, p_max_rows integer, p_replay_id uuid, p_again boolean, p_actor text, p_reason text, p_request uuid,
  OUT events bigint
)
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
DECLARE
  v_filter text := CAST(p_filter AS jsonb) || jsonb_build_object('replayId', p_replay_id);
  v_ids    uuid[];
  v_names  text[];
BEGIN
  events := done_before(p_request);
  IF events IS NOT NULL THEN
    RETURN;
  END IF;

  SELECT array_agg(c.event_id ORDER BY c.ordinality), array_agg(c.destination ORDER BY c.ordinality)
  INTO v_ids, v_names
  FROM choose('replay', v_filter, p_max_rows) WITH ORDINALITY c;

  -- This lock keeps cleanup away from the events. Those that it has deleted already are skipped.
  PERFORM
  FROM events e
  WHERE e.id = ANY (v_ids)
  ORDER BY e.id
  FOR KEY SHARE;

  events := requeue(v_ids, v_names, p_replay_id, p_again);
  INSERT INTO audit (actor, action, reason, filter, request, event_ids, destinations)
  SELECT p_actor, 'replay', p_reason, CAST(v_filter AS json), p_request, v_ids, v_names
  WHERE events > 0;
END $$;
