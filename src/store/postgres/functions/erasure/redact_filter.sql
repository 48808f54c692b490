-- Returns an audit entry's filter with the selector's value and the IDs in p_ids removed. Each ID
-- is replaced with the nil UUID to preserve the list's length. p_selector comes from
-- read_selector().
CREATE OR REPLACE FUNCTION redact_filter(p_filter jsonb, p_selector jsonb, p_ids uuid[])
RETURNS jsonb
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  c_nil_id CONSTANT text := '00000000-0000-0000-0000-000000000000';
  v_filter jsonb := p_filter;
  v_field  text;
BEGIN
  FOREACH v_field IN ARRAY ARRAY['aggregateId', 'orderingKey', 'eventType', 'eventTypes', 'after', 'sourceId', 'aggregateTypes'] LOOP
    IF redact(v_filter ->> v_field, p_selector) <> v_filter ->> v_field THEN
      v_filter := v_filter || jsonb_build_object(
        v_field,
        CAST(CASE jsonb_typeof(v_filter -> v_field) WHEN 'array' THEN '["[erased]"]' ELSE '"[erased]"' END AS jsonb)
      );
    END IF;
  END LOOP;

  IF jsonb_typeof(v_filter -> 'ids') = 'array' AND v_filter -> 'ids' <> '[]' AND cardinality(p_ids) > 0 THEN
    SELECT v_filter || jsonb_build_object('ids', jsonb_agg(
      CASE WHEN lower(listed.id) IN (SELECT CAST(unnest(p_ids) AS text)) THEN c_nil_id ELSE listed.id END
      ORDER BY listed.place
    ))
    INTO v_filter
    FROM jsonb_array_elements_text(v_filter -> 'ids') WITH ORDINALITY AS listed (id, place);
  END IF;

  -- The cursor of an abandoned erasure might contain erased IDs. Removing the cursor would restart
  -- an erasure that is still running, so remove the cursor only if none of the events in its batch
  -- are queued.
  IF v_filter #> '{next,batch}' IS NOT NULL THEN
    PERFORM
    FROM queue
    WHERE event_id = ANY (ARRAY(SELECT CAST(jsonb_array_elements_text(v_filter #> '{next,batch}') AS uuid)));

    IF NOT FOUND THEN
      v_filter := v_filter - 'next';
    END IF;
  END IF;

  -- An erasure that stopped after its check still lists the events that it found.
  IF v_filter #> '{next,found}' IS NOT NULL THEN
    PERFORM
    FROM jsonb_array_elements_text(v_filter #> '{next,found}') AS listed (id)
    WHERE NOT EXISTS (SELECT FROM events WHERE events.id = CAST(listed.id AS uuid) OFFSET 0);

    IF FOUND THEN
      v_filter := v_filter - 'next';
    END IF;
  END IF;

  RETURN v_filter;
END $$;
