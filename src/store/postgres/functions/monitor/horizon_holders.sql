-- Lists up to 100 holders of old snapshots, which prevent vacuum from removing the queue's dead
-- rows. The result never includes query text.
--
-- A holder is listed after p_min_seconds or, if its start time is unknown, once it's
-- p_min_transactions old. Replication slots and standbys don't have a start time. The start time of
-- another user's session is hidden unless this function's owner has pg_read_all_stats.
CREATE OR REPLACE FUNCTION horizon_holders(p_min_seconds integer, p_min_transactions integer)
RETURNS TABLE (kind text, name text, user_name text, application text, seconds bigint, transactions bigint)
LANGUAGE plpgsql
SECURITY DEFINER
SET search_path FROM CURRENT
AS $$
#variable_conflict use_column
DECLARE
  c_max_holders    CONSTANT integer := 100;
  v_aurora_readers json;
BEGIN
  -- Query Aurora readers separately. They share storage with the writer instance, so they have no
  -- session on it.
  IF to_regproc('aurora_replica_status') IS NOT NULL THEN
    BEGIN
      SELECT json_object_agg(server_id, age(CAST(NULLIF(CAST(feedback_xmin AS text), '0') AS xid)))
      INTO v_aurora_readers
      FROM aurora_replica_status()
      WHERE session_id <> 'MASTER_SESSION_ID';
    EXCEPTION WHEN OTHERS THEN
      -- Ignore the error so that the other snapshots are still reported.
      v_aurora_readers := NULL;
    END;
  END IF;

  RETURN QUERY
  WITH holders (kind, name, user_name, application, since, transactions) AS (
    SELECT
      CASE WHEN datid IS NULL THEN 'standby' ELSE 'session' END,
      CAST(pid AS text),
      usename,
      NULLIF(application_name, ''),
      xact_start,
      greatest(age(backend_xmin), age(backend_xid))
    FROM pg_stat_activity
    -- A snapshot affects only its own database, but a transaction that wrote data holds back the
    -- snapshots in every database.
    WHERE (datname = current_database() OR datid IS NULL OR backend_xid IS NOT NULL)
      AND pid <> pg_backend_pid()
      -- A running vacuum does not prevent other vacuums from removing rows.
      AND pid NOT IN (SELECT pid FROM pg_stat_progress_vacuum)
    UNION ALL
    SELECT 'prepared-transaction', gid, owner, NULL, prepared, age(transaction)
    FROM pg_prepared_xacts
    UNION ALL
    -- Ignore catalog_xmin, which retains only system catalog rows.
    SELECT 'replication-slot', CAST(slot_name AS text), NULL, NULL, NULL, age(slot.xmin)
    FROM pg_replication_slots AS slot
    UNION ALL
    SELECT 'standby', key, NULL, NULL, NULL, CAST(value AS integer)
    FROM json_each_text(v_aurora_readers)
  )
  SELECT
    kind,
    name,
    CAST(user_name AS text),
    application,
    CAST(extract(epoch FROM clock_timestamp() - since) AS bigint),
    CAST(transactions AS bigint)
  FROM holders
  WHERE transactions IS NOT NULL
    AND COALESCE(since <= clock_timestamp() - p_min_seconds * interval '1 second', transactions >= p_min_transactions)
  ORDER BY holders.transactions DESC, since
  LIMIT c_max_holders;
EXCEPTION WHEN insufficient_privilege THEN
  -- Return no rows if an administrator revoked access to these views.
  RETURN;
END $$;

GRANT EXECUTE ON FUNCTION horizon_holders(integer, integer) TO outbox_monitor, outbox_operator;
