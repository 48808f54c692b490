-- Locks the ordering key of a row that `outbox adopt` sends. Unless p_may_wait, it fails with 55P03 if a service holds the key.
--
-- A batch that holds a key must not wait for another, because the service could be chosen as the victim of their deadlock.
CREATE OR REPLACE FUNCTION lock_moved_key(p_key text, p_may_wait boolean)
RETURNS boolean
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  c_outbox CONSTANT bigint := CAST(CAST('events' AS regclass) AS oid);
  c_lock   CONSTANT bigint := hashtextextended(p_key, c_outbox);
BEGIN
  IF (octet_length(p_key) BETWEEN 1 AND 255) IS NOT TRUE THEN
    RETURN false;
  END IF;

  -- A cancellation cannot come between two calls of one expression, so the session never keeps the lock.
  IF NOT p_may_wait AND NOT (pg_try_advisory_lock(c_lock) AND pg_advisory_unlock(c_lock)) THEN
    RAISE lock_not_available USING MESSAGE = 'an open transaction holds the ordering key of a row';
  END IF;

  -- Here the caller's lock_timeout limits the wait for a bulk writer. The trigger enqueue would wait five seconds.
  PERFORM lock_ordering_keys(c_outbox, ARRAY[p_key]);
  RETURN true;
END $$;
