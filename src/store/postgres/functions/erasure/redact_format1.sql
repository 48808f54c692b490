-- Erases data from the old receipt, audit and circuit tables, if they remain after a takeover of
-- the legacy schema (format 1). This function removes the events in p_ids and, unless p_selector is
-- null, the value of that selector from read_selector(). Deleting whole rows is safe because
-- nothing reads these tables, and the audit log has a copy of each old entry.
CREATE OR REPLACE FUNCTION redact_format1(p_selector jsonb, p_ids uuid[])
RETURNS void
LANGUAGE plpgsql
SET search_path FROM CURRENT
AS $$
DECLARE
  v_table record;
BEGIN
  -- Identify the old schema by its outbox_status view, which reads from this outbox.
  FOR v_table IN
    SELECT DISTINCT kept.relname AS name, CAST(kept.oid AS regclass) AS qualified
    FROM pg_class AS ours
    JOIN pg_depend ON pg_depend.refclassid = CAST('pg_class' AS regclass) AND pg_depend.refobjid = ours.oid
    JOIN pg_rewrite ON pg_depend.classid = CAST('pg_rewrite' AS regclass) AND pg_rewrite.oid = pg_depend.objid
    JOIN pg_class AS old_view ON old_view.oid = pg_rewrite.ev_class AND old_view.relname = 'outbox_status'
    JOIN pg_class AS kept ON kept.relnamespace = old_view.relnamespace
    WHERE ours.oid = CAST('events' AS regclass)
      AND kept.relname IN ('outbox_receipt_format1', 'outbox_audit_format1', 'outbox_circuit')
      -- Skip tables that belong to other users because their triggers would run with the privileges
      -- of the outbox owner.
      AND kept.relowner = ours.relowner
  LOOP
    EXECUTE format(
      CASE v_table.name
        WHEN 'outbox_receipt_format1' THEN 'DELETE FROM %s WHERE event_id = ANY ($2)'
        WHEN 'outbox_circuit' THEN 'UPDATE %s SET error = NULL WHERE error IS NOT NULL'
        ELSE 'DELETE FROM %s
          WHERE redact(concat(reason, chr(10), filter), $1) <> concat(reason, chr(10), filter)
            OR jsonb_exists_any(CAST(event_ids AS jsonb), CAST($2 AS text[]))'
      END,
      v_table.qualified
    ) USING p_selector, p_ids;
  END LOOP;
END $$;
