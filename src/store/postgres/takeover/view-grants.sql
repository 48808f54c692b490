-- Copies the privileges of the writer and operator roles from the current tables to the format 1
-- views. After a takeover, every migration runs this file because a restore can lose grants, and
-- because disabled shared roles must also lose access to the views. Only takeovers before 0.20.0
-- created the outbox_audit view.
DO $$
DECLARE
  c_shared_roles CONSTANT text := 'outbox_writer, outbox_relay, outbox_cleanup, outbox_monitor, outbox_operator';
  c_outbox_roles CONSTANT text := '^"?outbox_(writer|operator)([.]|$)';
  v_view record;
BEGIN
  IF NOT (SELECT shared_roles FROM meta) THEN
    EXECUTE format('REVOKE ALL ON events FROM %s', c_shared_roles);
    EXECUTE format('REVOKE ALL ON SCHEMA {{new}} FROM %s', c_shared_roles);
  END IF;

  FOR v_view IN
    SELECT CAST(pg_class.oid AS regclass) AS name, CAST(source AS regclass) AS source
    FROM (VALUES ('outbox', 'events'), ('outbox_status', 'status'), ('outbox_audit', 'audit')) AS views (name, source)
    JOIN pg_class ON pg_class.oid = to_regclass('{{old}}.' || views.name) AND pg_class.relkind = 'v'
  LOOP
    IF NOT (SELECT shared_roles FROM meta) THEN
      EXECUTE format('REVOKE ALL ON %s FROM %s', v_view.name, c_shared_roles);
    END IF;
    CALL takeover_copy_grants(v_view.source, v_view.name, c_outbox_roles);
  END LOOP;
END $$;
