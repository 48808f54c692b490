-- Used only by earlier releases, which call it until it returns 0. It runs cleanup_batch() from the
-- oldest receipt until a batch deletes something or no receipts remain.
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
