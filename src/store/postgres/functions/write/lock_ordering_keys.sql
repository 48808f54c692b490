-- Locks ordering keys until the transaction ends. p_outbox tells the outboxes of one database apart.
--
-- The first keys of a transaction get advisory locks, which are cheap and leave no dead rows. The server's lock table is small,
-- so a bulk writer locks its further keys with lock_key_rows(). While one is open, everybody else takes both kinds of lock.
--
-- The trigger has set the search path, and a SET clause would cost each write.
CREATE OR REPLACE FUNCTION lock_ordering_keys(p_outbox bigint, p_keys text[])
RETURNS void
LANGUAGE plpgsql
AS $$
DECLARE
  -- This is a quarter of the default of max_locks_per_transaction.
  c_max_advisory_locks CONSTANT integer := 16;
  -- Every bulk writer holds this lock in shared mode. No ordering key is empty.
  c_bulk_lock          CONSTANT bigint := hashtextextended('', p_outbox);
  -- The transaction lists its advisory locks in a local setting, which a rollback undoes together with the locks.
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
      -- A bulk writer may hold the row of such a key while it waits for us, so locking the key again could deadlock.
      WHERE wanted.ordering_key <> ALL (v_held_keys)
      -- Every statement locks in the same order, so two statements cannot deadlock.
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

    -- This block writes nothing, so its subtransaction gets no transaction id.
    BEGIN
      -- PERFORM starts the executor, so the usual case uses only conditions and assignments.
      IF NOT pg_try_advisory_xact_lock(v_lock) THEN
        PERFORM pg_advisory_xact_lock(v_lock);
      END IF;

      -- A bulk writer that begins after this test waits for our advisory lock. One that is open may hold the key's row.
      -- A cancellation cannot come between two calls of one expression, so the session never keeps the bulk lock.
      IF NOT (pg_try_advisory_lock(c_bulk_lock) AND pg_advisory_unlock(c_bulk_lock)) THEN
        RAISE SQLSTATE 'OBUND';
      END IF;
    EXCEPTION WHEN SQLSTATE 'OBUND' THEN
      -- The exception has released the advisory lock. Everybody locks the row first, or they would deadlock.
      PERFORM lock_key_rows(p_outbox, ARRAY[v_key]);
      PERFORM pg_advisory_xact_lock(v_lock);
    END;
  END LOOP;

  v_ignored := set_config(c_setting, CAST(v_held_keys || v_new_keys AS text), true);
END $$;
