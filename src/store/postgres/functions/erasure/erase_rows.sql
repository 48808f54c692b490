-- Deletes the batch that find_erasable_rows() finds, and counts it. A row that becomes an event meanwhile is found by the search
-- that follows.
CREATE OR REPLACE FUNCTION erase_rows(p_selector jsonb, p_after text, OUT erased integer, OUT next_after text)
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- The statistics of both tables are usually those of an empty table.
SET enable_seqscan = off
AS $$
DECLARE
  v_found record := find_erasable_rows(p_selector, p_after);
  v_ids   uuid[];
BEGIN
  next_after := v_found.next_after;

  -- This waits for a row that is moving to refused_rows, where a later call finds it.
  DELETE FROM held_rows
  WHERE source = ANY (v_found.sources)
    AND position = ANY (v_found.held);
  GET DIAGNOSTICS erased = ROW_COUNT;

  WITH deleted AS (
    DELETE FROM refused_rows
    WHERE id = ANY (v_found.refused)
    RETURNING event_id
  )
  -- A row may have been refused because another event has its id.
  SELECT erased + count(*), array_agg(event_id) FILTER (WHERE NOT EXISTS (SELECT FROM events WHERE id = event_id OFFSET 0))
  INTO erased, v_ids
  FROM deleted;

  PERFORM forget_audited_events(v_ids)
  WHERE v_ids IS NOT NULL;
END $$;
