-- Saves the session's lastval() for restore_lastval(). Drivers use lastval() to read a new row's ID,
-- and queueing an event changes it.
--
-- This function must run with the caller's privileges. The outbox's owner might not be allowed to
-- read the service's sequence, and the caller must not receive a value that only the owner can read.
CREATE OR REPLACE FUNCTION capture_lastval()
RETURNS trigger
LANGUAGE plpgsql
AS $$
DECLARE
  v_value text := '';
BEGIN
  -- This block does not write anything, so its subtransaction does not get a transaction ID.
  BEGIN
    v_value := pg_catalog.lastval();
  EXCEPTION WHEN object_not_in_prerequisite_state OR insufficient_privilege THEN
    NULL;
  END;

  -- An assignment is faster than PERFORM, which starts the executor.
  v_value := pg_catalog.set_config('outbox.lastval', v_value, true);
  RETURN NULL;
END $$;
