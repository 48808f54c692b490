-- The cleanup of earlier releases calls this until it returns 0. It is cleanup_batch() from the oldest receipt on, for as many
-- batches as it takes to delete something.
CREATE OR REPLACE FUNCTION cleanup(p_retention_seconds bigint, p_max_rows integer, OUT deleted bigint)
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
DECLARE
  v_from timestamptz;
BEGIN
  LOOP
    SELECT batch.deleted, batch.next_at
    INTO deleted, v_from
    FROM cleanup_batch(p_retention_seconds, p_max_rows, v_from) AS batch;

    EXIT WHEN deleted > 0 OR v_from IS NULL;
  END LOOP;
END $$;
