-- Deletes a batch from find_erasable_rows() and returns the number of deleted rows. If a row
-- concurrently becomes an event, the following search for events finds it.
CREATE OR REPLACE FUNCTION delete_erasable_rows(p_refused bigint[], p_held bigint[], p_sources text[], OUT erased integer)
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Force index scans because the statistics usually show held_rows and refused_rows as empty.
SET enable_seqscan = off
AS $$
DECLARE
  v_ids uuid[];
BEGIN
  -- If a row is being moved to refused_rows, this DELETE waits for the move, and a later call finds
  -- the row there.
  DELETE FROM held_rows
  WHERE source = ANY (p_sources)
    AND position = ANY (p_held);
  GET DIAGNOSTICS erased = ROW_COUNT;

  WITH deleted AS (
    DELETE FROM refused_rows
    WHERE id = ANY (p_refused)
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
