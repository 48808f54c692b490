-- Finds the outboxes and inboxes that use the legacy schema (format 1) in the system catalog. The
-- query also checks their structure so that unrelated tables with the same name are ignored.
WITH relations AS (
  SELECT pg_class.oid, CAST(nspname AS text) AS schema_name, CAST(relname AS text) AS name, relkind, relowner
  FROM pg_class
  JOIN pg_namespace ON pg_namespace.oid = relnamespace
  WHERE relname IN ('outbox', 'outbox_inbox', 'outbox_shard', 'outbox_takeover', 'outbox_inbox_takeover')
    AND relpersistence <> 't'
    AND nspname ~ '^[a-z_][a-z0-9_]*$'
),
found AS (
  SELECT relations.*, relkind = 'v' AS is_switched
  FROM relations
  WHERE name = 'outbox'
    AND schema_name IN (SELECT schema_name FROM relations WHERE name = 'outbox_shard')
    AND (relkind = 'v' OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = relations.oid AND tgname = 'outbox_enqueue'))
  UNION ALL
  SELECT relations.*, EXISTS (SELECT FROM pg_trigger WHERE tgrelid = relations.oid AND tgname = 'outbox_inbox_mirror')
  FROM relations
  WHERE name = 'outbox_inbox'
    AND EXISTS (SELECT FROM pg_index WHERE indrelid = relations.oid AND indisprimary AND CAST(indkey AS text) = '1')
    AND ARRAY['event_id text', 'handled_at timestamp with time zone'] = ARRAY(
      SELECT attname || ' ' || format_type(atttypid, NULL)
      FROM pg_attribute
      WHERE attrelid = relations.oid
        AND (attnum IN (1, 2) OR attnum > 2 AND attnotnull AND NOT atthasdef)
      ORDER BY attnum
    )
)
SELECT
  schema_name,
  name,
  is_switched,
  (schema_name, name || '_takeover') IN (SELECT schema_name, name FROM relations) AS is_unfinished,
  (
    SELECT CAST(nspname AS text)
    FROM pg_rewrite
    JOIN pg_depend ON pg_depend.classid = pg_rewrite.tableoid AND pg_depend.objid = pg_rewrite.oid
    JOIN pg_class ON pg_class.oid = pg_depend.refobjid AND relname = 'events'
    JOIN pg_namespace ON pg_namespace.oid = relnamespace
    WHERE ev_class = found.oid
    LIMIT 1
  ) AS moved_to,
  pg_has_role(relowner, 'USAGE') AS is_owned
FROM found
ORDER BY schema_name, name;
