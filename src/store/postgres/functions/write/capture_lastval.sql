-- Saves the session's lastval() for restore_lastval(). Drivers use lastval() to read a new row's ID,
-- and queueing an event changes it.
--
-- This function must run with the caller's privileges. The outbox's owner might not be allowed to
-- read the service's sequence, and the caller must not receive a value that only the owner can read.
--
-- This function must never fail a write. lastval() fails if the session has no value or can't read
-- it. It also locks its sequence, which a migration might be altering or dropping. A transaction
-- that generated the ID already holds that lock, so don't wait for it.
--
-- The Data API discards plans between calls, so every expression adds to the cost of a write. Unlike
-- RETURN NULL, RETURN NEW needs no plan, and an assignment is cheaper than PERFORM. The exception
-- block doesn't write anything, so its subtransaction doesn't get a transaction ID.
CREATE OR REPLACE FUNCTION capture_lastval()
RETURNS trigger
LANGUAGE plpgsql
SET lock_timeout = '100ms'
AS $$
DECLARE
  v_ignored text;
BEGIN
  v_ignored := pg_catalog.set_config('outbox.lastval', CAST(pg_catalog.lastval() AS text), true);
  RETURN NEW;
EXCEPTION WHEN OTHERS THEN
  RETURN NEW;
END $$;
