-- Waits until no other transaction holds an advisory lock, and does not keep it.
--
-- The caller has set the search path, and a SET clause would cost each key of an import.
CREATE OR REPLACE FUNCTION wait_for_advisory_lock(p_lock bigint)
RETURNS void
LANGUAGE plpgsql
AS $$
BEGIN
  -- A cancellation cannot come between two calls of one expression, so the session never keeps the lock.
  IF pg_try_advisory_lock(p_lock) AND pg_advisory_unlock(p_lock) THEN
    RETURN;
  END IF;

  BEGIN
    PERFORM pg_advisory_xact_lock(p_lock);
    -- Only a rollback releases such a lock before the transaction ends.
    RAISE SQLSTATE 'OBUND';
  EXCEPTION WHEN SQLSTATE 'OBUND' THEN
    NULL;
  END;
END $$;
