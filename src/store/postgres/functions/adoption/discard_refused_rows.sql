-- Deletes the refused rows listed in p_ids, a JSON array of IDs. Records the action in the audit
-- log and returns the number of deleted rows. Repeating a recorded p_request returns the earlier
-- result and has no effect.
CREATE OR REPLACE FUNCTION discard_refused_rows(p_ids text, p_filter text, p_actor text, p_reason text, p_request uuid)
RETURNS bigint
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
DECLARE
  v_earlier_result bigint := done_before(p_request);
  v_event_ids      uuid[];
BEGIN
  IF v_earlier_result IS NOT NULL THEN
    RETURN v_earlier_result;
  END IF;

  WITH deleted AS (
    DELETE FROM refused_rows
    WHERE id = ANY (ARRAY(SELECT CAST(json_array_elements_text(CAST(p_ids AS json)) AS bigint)))
    RETURNING event_id
  )
  SELECT array_agg(event_id)
  INTO v_event_ids
  FROM deleted;

  IF v_event_ids IS NULL THEN
    RETURN 0;
  END IF;

  INSERT INTO audit (actor, action, reason, filter, request, event_ids)
  VALUES (p_actor, 'discard-refused', p_reason, CAST(p_filter AS json), p_request, v_event_ids);

  RETURN cardinality(v_event_ids);
END $$;

GRANT EXECUTE ON FUNCTION discard_refused_rows(text, text, text, text, uuid) TO outbox_operator;
