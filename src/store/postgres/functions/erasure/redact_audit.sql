-- Removes the selector's value from the reasons and filters on one page of the audit log. Actors
-- are never redacted because an operator could otherwise erase the record of who did what.
--
-- p_selector comes from read_selector(). Specify null for p_after in the first call, and pass each
-- result to the following call until it's null.
CREATE OR REPLACE FUNCTION redact_audit(p_selector jsonb, p_after bigint)
RETURNS bigint
LANGUAGE plpgsql
SET search_path FROM CURRENT
SET plan_cache_mode = force_custom_plan
AS $$
DECLARE
  c_page_rows CONSTANT integer := 2000;
  c_nil_id    CONSTANT uuid := '00000000-0000-0000-0000-000000000000';
  v_narrow    jsonb := narrow_selector(p_selector);
  v_ids       uuid[] := ARRAY(SELECT CAST(jsonb_array_elements_text(p_selector -> 'ids') AS uuid));
  v_page      bigint[];
BEGIN
  v_page := ARRAY(
    SELECT id
    FROM audit
    WHERE p_after IS NULL OR id > p_after
    ORDER BY id
    LIMIT c_page_rows
  );

  -- An entry about an erased event lists the nil UUID in its place: see forget_audited_events.sql.
  UPDATE audit
  SET (reason, filter) = (
    SELECT redact(reason, chosen.selector), redact_filter(CAST(filter AS jsonb), chosen.selector, v_ids)
    FROM (SELECT CASE WHEN c_nil_id = ANY (event_ids) THEN p_selector ELSE v_narrow END AS selector) AS chosen
  )
  WHERE id = ANY (v_page)
    AND (
      redact(reason, p_selector) <> reason
      OR redact_filter(CAST(filter AS jsonb), p_selector, v_ids) <> CAST(filter AS jsonb)
    )
    -- Skip an entry that selected this aggregate ID but changed only the events of another type.
    AND NOT CASE WHEN filter ->> 'aggregateId' = p_selector ->> 'aggregateId' AND c_nil_id <> ALL (event_ids)
      THEN EXISTS (SELECT FROM events WHERE id = ANY (event_ids) AND aggregate_type <> p_selector ->> 'aggregateType')
      ELSE false
    END;

  -- The audit log can still contain the IDs of events that cleanup already deleted.
  PERFORM forget_audited_events(v_ids)
  WHERE p_after IS NULL;

  RETURN v_page[c_page_rows];
END $$;
