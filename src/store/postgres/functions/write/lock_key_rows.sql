-- Locks any number of distinct ordering keys, in the given order, without filling the server's lock table.
--
-- A key is inserted into key_locks and deleted at once. Until this transaction ends, another insert of the same key waits on
-- the unique index, at every isolation level.
--
-- An insert steps over the deleted rows of its value, and an old snapshot keeps them all. So the value begins with an epoch,
-- which advances whenever a transaction finds that no other holds a row.
CREATE OR REPLACE FUNCTION lock_key_rows(p_outbox bigint, p_keys text[])
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
-- The DELETE must find its rows by ctid. A table scan would make unrelated SERIALIZABLE writers conflict.
SET enable_seqscan = off
SET enable_tidscan = on
-- Planning would cost more than running these statements.
SET plan_cache_mode = force_generic_plan
AS $$
DECLARE
  -- Every transaction that holds a row holds this lock in shared mode, so they all use the same epoch.
  c_epoch_lock     CONSTANT bigint := hashtextextended('', -p_outbox);
  -- Locking one key again and again would take quadratic time. A transaction therefore remembers its latest keys in a local
  -- setting, which a rollback undoes together with the locks.
  c_max_remembered CONSTANT integer := 32;
  c_setting        CONSTANT text := 'outbox.row_keys_' || p_outbox;
  v_remembered     text[] := NULLIF(current_setting(c_setting, true), '');
  v_epoch          bigint;
  v_rows           tid[];
BEGIN
  -- A transaction's own shared lock does not stop it, so only the first call may try this.
  IF v_remembered IS NULL THEN
    BEGIN
      IF pg_try_advisory_xact_lock(c_epoch_lock) THEN
        -- RESET ALL can make a later call look like the first, so this asks the server.
        PERFORM nextval('key_lock_epoch')
        WHERE NOT EXISTS (
          SELECT
          FROM pg_locks
          WHERE pid = pg_backend_pid()
            AND locktype = 'advisory'
            AND mode = 'ShareLock'
            AND CAST(classid AS bigint) << 32 | CAST(objid AS bigint) = c_epoch_lock
        );
        -- The exception releases the lock, and does not undo nextval().
        RAISE SQLSTATE 'OBUND';
      END IF;
    EXCEPTION WHEN SQLSTATE 'OBUND' THEN
      NULL;
    END;
    PERFORM pg_advisory_xact_lock_shared(c_epoch_lock);
    v_remembered := '{}';
  END IF;

  -- A sequence has the same value in every snapshot.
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
      -- The key may have a holder from before the first bulk writer, with only the advisory lock. This waits for it before the
      -- next key is locked, so that writers that keep the order of the keys cannot deadlock.
      wait_for_advisory_lock(hashtextextended(substr(ordering_key, strpos(ordering_key, ':') + 1), p_outbox))
  )
  SELECT array_agg(locked.ctid), array_agg(locked.ordering_key) || v_remembered
  INTO v_rows, v_remembered
  FROM locked;

  DELETE FROM key_locks
  WHERE ctid = ANY (v_rows);

  PERFORM set_config(c_setting, CAST(v_remembered[1 : c_max_remembered] AS text), true);
END $$;
