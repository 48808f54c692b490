-- Locks any number of distinct ordering keys, in the specified order, without filling the server's
-- lock table.
--
-- Each key is inserted into key_locks and immediately deleted. For the rest of this transaction,
-- another insert of the same key waits on the unique index, at every isolation level.
--
-- An insert has to skip the dead rows with the same value, and these accumulate while an old
-- snapshot is held. To limit them, each value is prefixed with an epoch. The epoch advances
-- whenever a transaction finds that no other transaction holds a row.
CREATE OR REPLACE FUNCTION lock_key_rows(p_outbox bigint, p_keys text[])
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- Make the DELETE look up its rows by ctid. A table scan would cause conflicts between unrelated
-- SERIALIZABLE writers.
SET enable_seqscan = off
SET enable_tidscan = on
-- Plan once per session because planning would cost more than running these statements.
SET plan_cache_mode = force_generic_plan
AS $$
DECLARE
  -- Every transaction that holds a row also holds this lock in shared mode, which ensures that they
  -- all use the same epoch.
  c_epoch_lock     CONSTANT bigint := hashtextextended('', -p_outbox);
  -- Repeatedly locking the same key would take quadratic time, so remember the most recent keys in
  -- a transaction-local setting. A rollback resets the setting when it releases the locks.
  c_max_remembered CONSTANT integer := 32;
  c_setting        CONSTANT text := 'outbox.row_keys_' || p_outbox;
  v_remembered     text[] := NULLIF(current_setting(c_setting, true), '');
  v_epoch          bigint;
  v_rows           tid[];
BEGIN
  -- Try to advance the epoch only on the first call in a transaction. A later call could acquire
  -- the exclusive lock even though this transaction already holds rows and the shared lock.
  IF v_remembered IS NULL THEN
    BEGIN
      IF pg_try_advisory_xact_lock(c_epoch_lock) THEN
        -- Also check pg_locks because RESET ALL can make a later call look like the first.
        PERFORM nextval('key_lock_epoch')
        WHERE NOT EXISTS (
          SELECT
          FROM pg_locks
          WHERE pid = pg_backend_pid()
            AND locktype = 'advisory'
            AND mode = 'ShareLock'
            AND CAST(classid AS bigint) << 32 | CAST(objid AS bigint) = c_epoch_lock
        );
        -- Raise an exception to release the lock. This does not undo nextval().
        RAISE SQLSTATE 'OBUND';
      END IF;
    EXCEPTION WHEN SQLSTATE 'OBUND' THEN
      NULL;
    END;
    PERFORM pg_advisory_xact_lock_shared(c_epoch_lock);
    v_remembered := '{}';
  END IF;

  -- Sequences ignore snapshots, so this reads the current epoch at every isolation level.
  SELECT last_value
  INTO v_epoch
  FROM key_lock_epoch;

  WITH locked AS (
    INSERT INTO key_locks (ordering_key)
    SELECT v_epoch || ':' || wanted.ordering_key
    FROM unnest(p_keys) AS wanted (ordering_key)
    WHERE wanted.ordering_key <> ALL (v_remembered)
    RETURNING
      ctid,
      substr(ordering_key, strpos(ordering_key, ':') + 1) AS ordering_key,
      -- A transaction that locked the key before any bulk writer started (see
      -- lock_ordering_keys.sql) holds only the advisory lock. Wait for that transaction before
      -- locking the next key so that writers that lock keys in the same order cannot deadlock.
      wait_for_advisory_lock(hashtextextended(substr(ordering_key, strpos(ordering_key, ':') + 1), p_outbox))
  )
  SELECT array_agg(locked.ctid), array_agg(locked.ordering_key) || v_remembered
  INTO v_rows, v_remembered
  FROM locked;

  DELETE FROM key_locks
  WHERE ctid = ANY (v_rows);

  PERFORM set_config(c_setting, CAST(v_remembered[1 : c_max_remembered] AS text), true);
END $$;
