-- Applies an operator's action to up to p_max_rows queued events, records it in the audit log and
-- returns the number of affected events. Each batch requires a new p_request because repeating a
-- recorded one returns the earlier result. For the actions, see apply_action.sql. For the filter,
-- see choose.sql.
CREATE OR REPLACE FUNCTION act(p_action text, p_filter text, p_max_rows integer, p_actor text, p_reason text, p_request uuid)
RETURNS bigint
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
DECLARE
  c_unrouted       CONSTANT text := '';
  v_earlier_result bigint := done_before(p_request);
  v_target         text := CAST(p_filter AS json) ->> 'to';
  v_locked         text[];
  v_ids            uuid[];
  v_destinations   text[];
  v_keys           text[];
  v_audit_id       bigint;
BEGIN
  IF v_earlier_result IS NOT NULL THEN
    RETURN v_earlier_result;
  END IF;

  SELECT array_agg(event_id), array_agg(DISTINCT destination) || v_target
  INTO v_ids, v_locked
  FROM choose(p_action, p_filter, p_max_rows);

  IF v_ids IS NULL THEN
    RETURN 0;
  END IF;

  -- For a reroute, also lock the unrouted queue to prevent a deadlock. A claim that holds this lock
  -- can call reroute(), which changes the queue and key floors for the target without locking the
  -- target. That claim might then wait for the lock on the target.
  IF p_action = 'reroute' THEN
    v_locked := v_locked || c_unrouted;
  END IF;

  -- A destination that a writer misspelled has no row to lock yet, so create one.
  INSERT INTO destinations (name, configured)
  SELECT name, false
  FROM unnest(v_locked) AS name
  WHERE name IS NOT NULL
  ON CONFLICT DO NOTHING;

  PERFORM
  FROM destinations
  WHERE name = ANY (v_locked)
  ORDER BY name
  FOR UPDATE;

  -- Check the events again because they might have changed while this call waited for the locks.
  WITH chosen AS (
    SELECT *, bool_and(destination = ANY (v_locked)) OVER (PARTITION BY ordering_key ORDER BY ordinality) AS is_key_locked
    FROM choose(p_action, CAST(CAST(p_filter AS jsonb) || jsonb_build_object('ids', v_ids) AS text), p_max_rows) WITH ORDINALITY
    ORDER BY ordinality
  )
  SELECT array_agg(event_id), array_agg(destination), array_agg(ordering_key)
  INTO v_ids, v_destinations, v_keys
  FROM chosen
  WHERE destination = ANY (v_locked)
    -- If an event moved to another queue, the next call handles it. Later events with the same key
    -- must not reach the target first.
    AND (p_action <> 'reroute' OR ordering_key IS NULL OR is_key_locked);

  IF v_ids IS NULL THEN
    RETURN 0;
  END IF;

  INSERT INTO audit (actor, action, reason, filter, request, event_ids, destinations)
  VALUES (
    p_actor,
    p_action,
    p_reason,
    -- If the filter has a part field (see choose.sql), its IDs are only one batch of the events
    -- that the operator selected. Omit the IDs because event_ids already records them.
    CASE
      WHEN CAST(p_filter AS json) -> 'part' IS NULL THEN CAST(p_filter AS json)
      ELSE CAST(CAST(p_filter AS jsonb) - 'ids' - 'part' AS json)
    END,
    p_request,
    v_ids,
    CASE WHEN v_target IS NULL THEN v_destinations ELSE array_fill(v_target, ARRAY[cardinality(v_ids)]) END
  )
  RETURNING id INTO v_audit_id;

  PERFORM apply_action(p_action, destination, array_agg(event_id), v_target, v_audit_id)
  FROM unnest(v_ids, v_destinations) AS chosen (event_id, destination)
  GROUP BY destination;

  PERFORM wake(destination, array_agg(DISTINCT ordering_key))
  FROM unnest(v_destinations, v_keys) AS chosen (destination, ordering_key)
  WHERE ordering_key IS NOT NULL
  GROUP BY destination;

  RETURN cardinality(v_ids);
END $$;
