-- Appends up to p_max_rows delivered or discarded events to the queues again, with their original
-- IDs. If p_again is true, consumers' inboxes process the events again. To continue with the next
-- batch, call this function with the same p_replay_id and a new p_request.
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

  -- Block cleanup from deleting the events while they are requeued. Any events that it already
  -- deleted are skipped.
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
