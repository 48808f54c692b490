-- Tries to take the lock that hold_key_floors() shares, until the transaction ends. It never waits, because a later claim can
-- raise the keys' low-water marks just as well.
CREATE OR REPLACE FUNCTION may_raise_key_floors()
RETURNS boolean
LANGUAGE sql
AS $$
  SELECT pg_try_advisory_xact_lock(1869968482, -3)
$$;
