-- Locks ordering keys for the trigger of release 0.2.0, which runs until an upgrade has replaced it. The current trigger calls
-- lock_ordering_keys(), whose locks do not exclude these.
--
-- A key is inserted into key_locks and deleted at once. Until this transaction ends, another insert of the same key waits on
-- the unique index, at every isolation level. The server's lock table is not used, so the number of keys has no limit.
CREATE OR REPLACE FUNCTION lock_keys(p_outbox oid, p_keys text[])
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
  -- Each insert steps over the deleted rows of its key, so locking one key again and again would take quadratic time.
  -- A transaction therefore remembers its latest keys in a local setting, which a rollback undoes together with the locks.
  c_max_remembered CONSTANT integer := 32;
  c_setting        CONSTANT text := 'outbox.locked_keys_' || p_outbox;
  v_remembered     text[] := COALESCE(NULLIF(current_setting(c_setting, true), ''), '{}');
  v_new_keys       text[];
  v_row            tid;
  v_rows           tid[];
BEGIN
  IF cardinality(p_keys) = 1 AND p_keys[1] <> ALL (v_remembered) THEN
    -- Most statements have one new key, which needs no sort and no aggregate.
    INSERT INTO key_locks (ordering_key)
    VALUES (p_keys[1])
    RETURNING ctid, p_keys
    INTO v_row, v_new_keys;

    DELETE FROM key_locks
    WHERE ctid = v_row;
  ELSE
    WITH locked AS (
      INSERT INTO key_locks (ordering_key)
      SELECT DISTINCT wanted.ordering_key COLLATE "C"
      FROM unnest(p_keys) AS wanted (ordering_key)
      WHERE wanted.ordering_key <> ALL (v_remembered)
      -- Every statement locks in the same order, so two statements cannot deadlock.
      ORDER BY 1
      RETURNING ctid, ordering_key
    )
    SELECT array_agg(locked.ctid), array_agg(locked.ordering_key)
    INTO v_rows, v_new_keys
    FROM locked;

    DELETE FROM key_locks
    WHERE ctid = ANY (v_rows);
  END IF;

  PERFORM set_config(c_setting, CAST((v_new_keys || v_remembered)[1 : c_max_remembered] AS text), true);
END $$;
