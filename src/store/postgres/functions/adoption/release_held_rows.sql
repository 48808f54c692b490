-- Sends up to p_max_rows of the oldest rows held during a backfill, and returns the number of rows
-- processed. Rows that are marked as sent are only deleted. The caller must have locked the
-- adoption_moves row for p_source.
CREATE OR REPLACE FUNCTION release_held_rows(p_source text, p_max_rows integer)
RETURNS integer
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Force index scans because the statistics usually show an empty table.
SET enable_seqscan = off
SET enable_bitmapscan = off
SET jit = off
AS $$
DECLARE
  v_held  held_rows;
  v_count integer := 0;
BEGIN
  FOR v_held IN
    SELECT *
    FROM held_rows
    WHERE source = p_source
    ORDER BY position
    LIMIT p_max_rows
    FOR UPDATE
  LOOP
    IF NOT v_held.is_sent THEN
      PERFORM send_row(json_populate_record(CAST(NULL AS refused_rows), to_json(v_held)), 'held');
    END IF;

    DELETE FROM held_rows
    WHERE source = p_source
      AND position = v_held.position;
    v_count := v_count + 1;
  END LOOP;
  RETURN v_count;
END $$;
