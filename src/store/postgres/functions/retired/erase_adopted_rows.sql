-- The erasure of earlier releases calls this. It is erase_rows() without pages.
CREATE OR REPLACE FUNCTION erase_adopted_rows(p_selector jsonb)
RETURNS integer
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  v_found record := find_adopted_rows(p_selector);
  v_rows  integer;
  v_ids   uuid[];
BEGIN
  -- A held row may move to refused_rows. This waits for such a move, and the second search sees its result.
  DELETE FROM held_rows
  WHERE position = ANY (v_found.held);
  GET DIAGNOSTICS v_rows = ROW_COUNT;

  IF v_rows < cardinality(v_found.held) THEN
    v_found := find_adopted_rows(p_selector);
  END IF;

  WITH deleted AS (
    DELETE FROM refused_rows
    WHERE id = ANY (v_found.refused)
    RETURNING event_id
  )
  -- A row may have been refused because another event has its id.
  SELECT v_rows + count(*), array_agg(event_id) FILTER (WHERE NOT EXISTS (SELECT FROM events WHERE id = event_id OFFSET 0))
  INTO v_rows, v_ids
  FROM deleted;

  PERFORM forget_audited_events(v_ids)
  WHERE v_ids IS NOT NULL;

  RETURN v_rows;
END $$;
