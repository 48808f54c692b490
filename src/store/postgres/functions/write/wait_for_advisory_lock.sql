-- Waits until no other transaction holds the specified advisory lock, and returns without holding
-- it.
--
-- The caller must provide the search path. A SET clause would add overhead for every key in a bulk
-- import.
CREATE OR REPLACE FUNCTION wait_for_advisory_lock(p_lock bigint)
RETURNS void
LANGUAGE plpgsql
AS $$
BEGIN
  -- Check whether the lock is free by taking and releasing it. A query cannot be canceled between
  -- two calls in one expression, so the session never keeps the lock.
  IF pg_try_advisory_lock(p_lock) AND pg_advisory_unlock(p_lock) THEN
    RETURN;
  END IF;

  BEGIN
    PERFORM pg_advisory_xact_lock(p_lock);
    -- Roll back this block, which is the only way to release a transaction-level lock early.
    RAISE SQLSTATE 'OBUND';
  EXCEPTION WHEN SQLSTATE 'OBUND' THEN
    NULL;
  END;
END $$;
