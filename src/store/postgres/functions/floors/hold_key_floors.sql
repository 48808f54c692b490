-- Keeps the low-water marks of all keys from rising until the transaction ends. It waits for a claim that is raising some.
-- See raise_key_floors.sql.
CREATE OR REPLACE FUNCTION hold_key_floors()
RETURNS void
LANGUAGE sql
AS $$
  SELECT pg_advisory_xact_lock_shared(1869968482, -3)
$$;
