-- Locks the ordering key for a row that `outbox adopt` is sending. If a service holds the key and
-- p_may_wait is false, this function fails with SQLSTATE 55P03.
--
-- A backfill batch that already holds a key must not wait for another. That could cause a deadlock,
-- and PostgreSQL might abort the service's transaction to resolve it.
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

  -- Check whether the lock is free by taking and releasing it. A query cannot be canceled between
  -- two calls in one expression, so the session never keeps the lock.
  IF NOT p_may_wait AND NOT (pg_try_advisory_lock(c_lock) AND pg_advisory_unlock(c_lock)) THEN
    RAISE lock_not_available USING MESSAGE = 'an open transaction holds the ordering key of a row';
  END IF;

  -- Lock the key here so that the lock_timeout of the caller limits any wait for a bulk writer. The
  -- enqueue trigger would wait for five seconds.
  PERFORM lock_ordering_keys(c_outbox, ARRAY[p_key]);
  RETURN true;
END $$;
