-- Saves the session's lastval() for restore_lastval(). Drivers use lastval() to read a new row's ID,
-- and queueing an event changes it.
--
-- This function must run with the caller's privileges. The outbox's owner might not be allowed to
-- read the service's sequence, and the caller must not receive a value that only the owner can read.
--
-- The Data API discards plans between calls, so every expression adds to the cost of a write. Unlike
-- RETURN NULL, RETURN NEW needs no plan, and an assignment is cheaper than PERFORM. The exception
-- block doesn't write anything, so its subtransaction doesn't get a transaction ID.
CREATE OR REPLACE FUNCTION capture_lastval()
RETURNS trigger
LANGUAGE plpgsql
AS $$
DECLARE
  v_ignored text;
BEGIN
  v_ignored := pg_catalog.set_config('outbox.lastval', CAST(pg_catalog.lastval() AS text), true);
  RETURN NEW;
EXCEPTION WHEN object_not_in_prerequisite_state OR insufficient_privilege THEN
  v_ignored := pg_catalog.set_config('outbox.lastval', '', true);
  RETURN NEW;
END $$;
