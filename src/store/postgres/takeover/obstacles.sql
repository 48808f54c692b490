-- Lists the objects that would block the takeover, or that it would break or lose, along with the
-- fix for each. This query must also work before the new schema exists.
WITH tables AS (
  SELECT
    to_regclass('{{old}}.outbox') AS old_events,
    to_regclass('{{new}}.events') AS new_events,
    to_regclass('{{old}}.outbox_receipt') AS receipts,
    to_regclass('{{old}}.outbox_audit') AS audit
  -- Return no rows if another migrator already moved the table.
  WHERE (SELECT relkind FROM pg_class WHERE oid = to_regclass('{{old}}.outbox')) <> 'v'
),
-- Find the objects that depend on the tables being replaced. Objects that depend on the old outbox
-- table move with it, so they aren't included here.
dependents AS (
  SELECT pg_depend.*, reader.oid AS view_oid, reader.relkind, replaced.oid IN (receipts, audit) AS is_history
  FROM tables
  JOIN pg_class AS replaced ON replaced.oid IN (new_events, receipts, audit)
  JOIN pg_depend ON pg_depend.refobjid IN (replaced.oid, replaced.reltype) AND pg_depend.deptype = 'n'
  LEFT JOIN pg_rewrite ON pg_depend.classid = pg_rewrite.tableoid AND pg_depend.objid = pg_rewrite.oid
  LEFT JOIN pg_class AS reader ON reader.oid = pg_rewrite.ev_class
  WHERE NOT EXISTS (SELECT FROM pg_constraint WHERE oid = pg_depend.objid AND conrelid = replaced.oid)
    AND NOT EXISTS (SELECT FROM pg_trigger WHERE oid = pg_depend.objid AND tgrelid = replaced.oid)
)
SELECT format(
  '%s belongs to %2$s: migrate as that user, or run GRANT %2$s TO %3$I',
  CAST(oid AS regclass), CAST(relowner AS regrole), current_user
) AS obstacle
FROM tables, pg_class
WHERE (oid = old_events OR oid IN (SELECT view_oid FROM dependents))
  AND NOT pg_has_role(relowner, 'USAGE')

UNION
SELECT format(
  '%s depends on %s, which is replaced: drop it, and create it again afterwards',
  pg_describe_object(classid, objid, 0), pg_describe_object(refclassid, refobjid, 0)
)
FROM dependents
WHERE relkind IS DISTINCT FROM 'v'
  AND NOT is_history

UNION
SELECT format(
  '%s depends on %s, which stops receiving rows: drop it, and use {{new}}.status or {{new}}.audit afterwards',
  pg_describe_object(classid, objid, 0), pg_describe_object(refclassid, refobjid, 0)
)
FROM dependents
WHERE is_history
  AND view_oid IS DISTINCT FROM to_regclass('{{old}}.outbox_status')

UNION
SELECT format(
  'publication %I includes %s, which is renamed or replaced: take the table out, and add {{new}}.events afterwards',
  pubname, CAST(prrelid AS regclass)
)
FROM tables
JOIN pg_publication_rel ON prrelid IN (old_events, new_events)
JOIN pg_publication ON pg_publication.oid = prpubid

UNION
SELECT format(
  '%s has row-level security, which a view would bypass: disable it, and enable it afterwards with security_invoker on the view',
  CAST(oid AS regclass)
)
FROM tables
JOIN pg_class ON oid IN (old_events, new_events)
WHERE relrowsecurity

UNION
SELECT format('column %I of %s is missing in %s: add it there', attname, new_events, old_events)
FROM tables
JOIN pg_attribute ON attrelid = new_events AND NOT attisdropped
WHERE attname NOT IN (SELECT attname FROM pg_attribute WHERE attrelid = old_events)

UNION
SELECT format('column %I of %s is required, and the libraries do not write it: give it a default', attname, old_events)
FROM tables
JOIN pg_attribute ON attrelid = old_events AND attnum > 0
WHERE attnotnull
  AND NOT atthasdef
  AND attidentity = ''
  AND attname NOT IN ('event_type', 'payload')

UNION
SELECT format('index %I is on %s, which is replaced: create it on %s instead', relname, new_events, old_events)
FROM tables
JOIN pg_index ON indrelid = new_events AND NOT indisprimary
JOIN pg_class ON oid = indexrelid
WHERE relname <> ALL (string_to_array(:own_indexes, ','))

ORDER BY 1;
