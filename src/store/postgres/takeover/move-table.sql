-- Replaces the events table with the old outbox table, and creates a view under the old name. The
-- table is moved by changing the system catalog, so no rows are copied.
DROP FUNCTION {{old}}.outbox_takeover_mirror CASCADE;
DROP FUNCTION {{old}}.outbox_takeover_copy_events, {{old}}.outbox_takeover_copy_receipts;
DROP TRIGGER outbox_enqueue ON {{old}}.outbox;
-- Disable the last function that lets the old roles read payloads.
CALL takeover_replace_body('{{old}}.outbox_payload_chunks', 'RETURN');
CALL takeover_copy_grants('events', '{{old}}.outbox');

DO $$
DECLARE
  c_old CONSTANT regclass := '{{old}}.outbox';
  c_new CONSTANT regclass := 'events';
  c_small_table_bytes CONSTANT integer := 1000000;
  v_constraints text[];
  v_indexes text[];
  v_triggers text[];
  v_defaults text[];
  v_statement text;
BEGIN
  -- Read the definitions from the table that the migrator installed. They are applied after the old
  -- table takes over its name.
  v_constraints := ARRAY(
    SELECT CASE
      WHEN twin.oid IS NOT NULL THEN format('ALTER TABLE events RENAME CONSTRAINT %I TO %I', twin.conname, wanted.conname)
      ELSE format(
        'ALTER TABLE events ADD CONSTRAINT %I %s %s',
        wanted.conname, pg_get_constraintdef(wanted.oid), CASE WHEN wanted.contype IN ('c', 'f') THEN 'NOT VALID' END
      )
    END
    FROM pg_constraint AS wanted
    LEFT JOIN pg_constraint AS twin
      ON twin.conrelid = c_old AND twin.conname = regexp_replace(wanted.conname, '^(events_)?', 'outbox_')
    WHERE wanted.conrelid = c_new
      AND wanted.contype IN ('c', 'f', 'p')
      AND wanted.conname NOT IN (SELECT conname FROM pg_constraint WHERE conrelid = c_old)
  );

  -- Build the search indexes now only if the table is small. For a larger table, they are built
  -- after the commit, without blocking writers.
  v_indexes := ARRAY['ALTER INDEX IF EXISTS outbox_idempotency_key RENAME TO events_idempotency_key'] || ARRAY(
    SELECT pg_get_indexdef(indexrelid)
    FROM pg_index
    WHERE indrelid = c_new
      AND NOT indisunique
      AND pg_relation_size(c_old) <= c_small_table_bytes
  );

  v_triggers := ARRAY(
    SELECT format(
      '%s; ALTER TABLE events %s TRIGGER %I',
      pg_get_triggerdef(oid),
      CASE tgenabled WHEN 'A' THEN 'ENABLE ALWAYS' WHEN 'R' THEN 'ENABLE REPLICA' WHEN 'D' THEN 'DISABLE' ELSE 'ENABLE' END,
      tgname
    )
    FROM pg_trigger
    WHERE tgrelid = c_new
      AND NOT tgisinternal
      AND tgname NOT IN (SELECT tgname FROM pg_trigger WHERE tgrelid = c_old)
  );

  v_defaults := ARRAY(
    SELECT format('ALTER TABLE events ALTER COLUMN id SET DEFAULT %s', pg_get_expr(adbin, adrelid))
    FROM pg_attrdef
    JOIN pg_attribute ON attrelid = adrelid AND attnum = adnum
    WHERE adrelid = c_new
      AND attname = 'id'
  );

  CALL takeover_replace(
    c_new,
    'ALTER TABLE events RENAME TO events_replaced',
    'ALTER TABLE {{old}}.outbox SET SCHEMA {{new}}',
    'ALTER TABLE {{new}}.outbox RENAME TO events'
  );
  -- Dropping events_replaced is safe because all of its rows were copied to the old table.
  DROP TABLE events_replaced;

  FOREACH v_statement IN ARRAY v_constraints || v_indexes || v_triggers || v_defaults LOOP
    EXECUTE v_statement;
  END LOOP;

  -- The outbox_status view uses the privileges of its owner, who might not be the user that
  -- installed the new schema.
  EXECUTE format(
    'GRANT SELECT ON queue, receipts, audit, destinations TO %s',
    (SELECT CAST(relowner AS regrole) FROM pg_class WHERE oid = to_regclass('{{old}}.outbox_status'))
  );
END $$;

CREATE VIEW {{old}}.outbox AS SELECT * FROM events;
CALL takeover_grant_view('events', '{{old}}.outbox');

UPDATE meta
SET installation = (SELECT installation FROM {{old}}.outbox_meta)
WHERE installation IS NULL;
