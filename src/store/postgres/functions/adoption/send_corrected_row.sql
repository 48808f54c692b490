-- Corrects a refused row and writes it as an event. If the event is written or is a duplicate, this
-- function deletes the row and records the action in the audit log. If p_request is null, the
-- corrected row is only validated.
--
-- p_correction is {"values": {column: text or null}, "newId", "unquote", "wrap"}.
--
-- Returns one of these values:
--   sent         The event was written, the row passed validation or p_request is already recorded.
--   duplicate    An event with the same ID or idempotency key already has the same content.
--   gone         The row doesn't exist.
--   Other text   The reason that the row is still invalid. The row isn't changed.
--
-- Each call handles one row, so it locks only one ordering key and can't deadlock with a service
-- that writes multiple keys.
CREATE OR REPLACE FUNCTION send_corrected_row(p_id bigint, p_correction text, p_actor text, p_reason text, p_request uuid)
RETURNS text
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
DECLARE
  v_correction json := CAST(p_correction AS json);
  v_row        refused_rows;
  v_payload    json;
  v_outcome    text;
BEGIN
  IF done_before(p_request) IS NOT NULL THEN
    RETURN 'sent';
  END IF;

  SELECT *
  INTO v_row
  FROM refused_rows
  WHERE id = p_id
  FOR UPDATE;

  IF NOT FOUND THEN
    RETURN 'gone';
  END IF;

  v_row := json_populate_record(v_row, v_correction -> 'values');
  v_row.reason := NULL;
  IF v_correction ->> 'newId' = 'true' THEN
    v_row.event_id := gen_random_uuid();
  END IF;

  BEGIN
    v_payload := CAST(v_row.payload AS json);
    IF v_correction ->> 'unquote' = 'true' AND json_typeof(v_payload) = 'string' THEN
      v_row.payload := v_payload #>> '{}';
      v_payload := CAST(v_row.payload AS json);
    END IF;
  EXCEPTION WHEN data_exception OR statement_too_complex THEN
    v_payload := to_json(v_row.payload);
  END;

  IF v_correction ->> 'wrap' IS NOT NULL THEN
    v_row.payload := '{' || CAST(to_json(v_correction ->> 'wrap') AS text) || ':' || CAST(v_payload AS text) || '}';
  END IF;

  IF p_request IS NULL THEN
    RETURN COALESCE(find_row_problem(v_row), 'sent');
  END IF;

  v_outcome := send_row(v_row, 'refused');
  IF v_outcome NOT IN ('sent', 'duplicate') THEN
    RETURN v_outcome;
  END IF;

  DELETE FROM refused_rows
  WHERE id = p_id;

  INSERT INTO audit (actor, action, reason, filter, request, event_ids)
  VALUES (
    p_actor,
    'send-refused',
    p_reason,
    json_build_object('rows', ARRAY[p_id], 'table', v_row.source),
    p_request,
    ARRAY[v_row.event_id]
  );

  RETURN v_outcome;
END $$;

GRANT EXECUTE ON FUNCTION send_corrected_row(bigint, text, text, text, uuid) TO outbox_operator;
