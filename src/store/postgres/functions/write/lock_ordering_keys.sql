-- Locks ordering keys for the rest of the transaction. p_outbox distinguishes multiple outboxes in
-- the same database.
--
-- Up to 16 keys per transaction use advisory locks, which are cheap and don't leave dead rows. The
-- server's lock table is small, so a call that would exceed this limit locks all of its new keys
-- using lock_key_rows() instead. Its transaction is then called a bulk writer. While a bulk writer
-- is active, other transactions also use lock_key_rows() for any key that gets an advisory lock.
--
-- The caller must provide the search path. A SET clause would add overhead to every write.
CREATE OR REPLACE FUNCTION lock_ordering_keys(p_outbox bigint, p_keys text[])
RETURNS void
LANGUAGE plpgsql
AS $$
DECLARE
  -- A quarter of the default max_locks_per_transaction.
  c_max_advisory_locks CONSTANT integer := 16;
  -- Every bulk writer holds this lock in shared mode. It is derived from the empty string, which is
  -- never an ordering key.
  c_bulk_lock          CONSTANT bigint := hashtextextended('', p_outbox);
  -- A transaction-local setting lists the keys with advisory locks. A rollback resets the setting
  -- when it releases the locks.
  c_setting            CONSTANT text := 'outbox.advisory_keys_' || p_outbox;
  v_held_keys          text[] := COALESCE(NULLIF(current_setting(c_setting, true), ''), '{}');
  v_new_keys           text[] := p_keys;
  v_key                text;
  v_lock               bigint;
  v_ignored            text;
BEGIN
  IF cardinality(p_keys) > 1 OR p_keys[1] = ANY (v_held_keys) THEN
    v_new_keys := ARRAY(
      SELECT DISTINCT wanted.ordering_key COLLATE "C"
      FROM unnest(p_keys) AS wanted (ordering_key)
      -- Skip keys that this transaction already holds. A bulk writer might hold the key_locks row
      -- for such a key while waiting for this transaction, so locking the key again could deadlock.
      WHERE wanted.ordering_key <> ALL (v_held_keys)
      -- Lock keys in a consistent order so that two statements cannot deadlock.
      ORDER BY 1
    );
  END IF;

  IF cardinality(v_held_keys) + cardinality(v_new_keys) > c_max_advisory_locks THEN
    PERFORM pg_advisory_xact_lock_shared(c_bulk_lock);
    PERFORM lock_key_rows(p_outbox, v_new_keys);
    RETURN;
  END IF;

  FOREACH v_key IN ARRAY v_new_keys LOOP
    v_lock := hashtextextended(v_key, p_outbox);

    -- This block does not write anything, so its subtransaction does not get a transaction ID.
    BEGIN
      -- PERFORM starts the executor, so the common path uses only conditions and assignments.
      IF NOT pg_try_advisory_xact_lock(v_lock) THEN
        PERFORM pg_advisory_xact_lock(v_lock);
      END IF;

      -- Check for an active bulk writer, which might hold the key_locks row for this key. A bulk
      -- writer that starts later waits for the advisory lock instead. A query cannot be canceled
      -- between two calls in one expression, so the session never keeps the bulk lock.
      IF NOT (pg_try_advisory_lock(c_bulk_lock) AND pg_advisory_unlock(c_bulk_lock)) THEN
        RAISE SQLSTATE 'OBUND';
      END IF;
    EXCEPTION WHEN SQLSTATE 'OBUND' THEN
      -- The exception released the advisory lock. To prevent deadlocks, a writer that needs both
      -- locks must lock the key_locks row first.
      PERFORM lock_key_rows(p_outbox, ARRAY[v_key]);
      PERFORM pg_advisory_xact_lock(v_lock);
    END;
  END LOOP;

  v_ignored := set_config(c_setting, CAST(v_held_keys || v_new_keys AS text), true);
END $$;
