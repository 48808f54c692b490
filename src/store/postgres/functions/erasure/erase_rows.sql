-- Deletes the next batch from find_erasable_rows() and returns the number of deleted rows. If a row
-- concurrently becomes an event, the following search for events finds it.
CREATE OR REPLACE FUNCTION erase_rows(p_selector jsonb, p_after text, OUT erased integer, OUT next_after text)
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Force index scans because the statistics usually show held_rows and refused_rows as empty.
SET enable_seqscan = off
AS $$
DECLARE
  v_found record := find_erasable_rows(p_selector, p_after);
  v_ids   uuid[];
BEGIN
  next_after := v_found.next_after;

  -- If a row is being moved to refused_rows, this DELETE waits for the move, and a later call finds
  -- the row there.
  DELETE FROM held_rows
  WHERE source = ANY (v_found.sources)
    AND position = ANY (v_found.held);
  GET DIAGNOSTICS erased = ROW_COUNT;

  WITH deleted AS (
    DELETE FROM refused_rows
    WHERE id = ANY (v_found.refused)
    RETURNING event_id
  )
  -- Collect the event IDs of the deleted rows so that they can be removed from the audit log. Skip
  -- an ID if it belongs to an existing event, which might be why the row was refused.
  SELECT erased + count(*), array_agg(event_id) FILTER (WHERE NOT EXISTS (SELECT FROM events WHERE id = event_id OFFSET 0))
  INTO erased, v_ids
  FROM deleted;

  PERFORM forget_audited_events(v_ids)
  WHERE v_ids IS NOT NULL;
END $$;
