import pg from 'pg'
import { startPostgres } from '../../src/local/postgres/server.js'
import { sharedRoleNames } from '../../src/store/schema/grants.js'
import { withoutNulls, type ScratchSchema } from './catalog.js'

const tablesSql = `
  SELECT
    c.relname AS name,
    (SELECT replace(pg_get_constraintdef(k.oid), 'PRIMARY KEY ', '')
     FROM pg_constraint k
     WHERE k.conrelid = c.oid AND k.contype = 'p') AS "primaryKey",
    NULLIF(c.relpersistence = 'u', false) AS "isUnlogged",
    'WITH (' || array_to_string(c.reloptions, ', ') || ')' AS options
  FROM pg_class c
  WHERE c.relnamespace = to_regnamespace('outbox') AND c.relkind = 'r'
  ORDER BY c.relname`

const columnsSql = `
  SELECT
    c.relname AS table,
    a.attname AS name,
    replace(replace(format_type(a.atttypid, a.atttypmod), ' with time zone', 'tz'), 'character varying', 'varchar') AS type,
    (SELECT quote_ident(collname) FROM pg_collation WHERE oid = a.attcollation AND collname <> 'default') AS collation,
    NOT a.attnotnull AS "isNullable",
    CASE WHEN a.attgenerated = '' THEN pg_get_expr(d.adbin, d.adrelid, true) END AS default,
    CASE WHEN a.attidentity <> '' THEN 'GENERATED ALWAYS AS IDENTITY' END AS identity,
    CASE WHEN a.attgenerated <> '' THEN 'GENERATED ALWAYS AS (' || pg_get_expr(d.adbin, d.adrelid, true) || ') STORED' END
      AS attributes,
    (SELECT array_agg('CONSTRAINT ' || k.conname || ' ' || pg_get_constraintdef(k.oid, true) ORDER BY k.conname)
     FROM pg_constraint k
     WHERE k.conrelid = c.oid AND k.contype = 'c' AND k.conkey = ARRAY[a.attnum]) AS checks
  FROM pg_class c
  JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0
  LEFT JOIN pg_attrdef d ON d.adrelid = c.oid AND d.adnum = a.attnum
  WHERE c.relnamespace = to_regnamespace('outbox') AND c.relkind = 'r'
  ORDER BY c.relname, a.attnum`

const indexesSql = `
  SELECT
    t.relname AS table,
    c.relname AS name,
    i.indisunique AS "isUnique",
    replace('USING ' || split_part(pg_get_indexdef(c.oid, 0, true), ' USING ', 2), 'USING btree ', '') AS definition
  FROM pg_index i
  JOIN pg_class c ON c.oid = i.indexrelid
  JOIN pg_class t ON t.oid = i.indrelid
  WHERE c.relnamespace = to_regnamespace('outbox') AND NOT i.indisprimary
  ORDER BY c.oid`

const objectsSql = `
  SELECT 'sequence' AS kind, relname AS name, '' AS signature, NULL AS fingerprint, NULL AS "firesAlwaysOn"
  FROM pg_class
  WHERE relnamespace = to_regnamespace('outbox') AND relkind = 'S'
  UNION ALL
  SELECT
    'view',
    c.relname,
    (SELECT '(' || string_agg(attname, ', ' ORDER BY attnum) || ')' FROM pg_attribute WHERE attrelid = c.oid),
    md5(pg_get_viewdef(c.oid)),
    NULL
  FROM pg_class c
  WHERE c.relnamespace = to_regnamespace('outbox') AND c.relkind = 'v'
  UNION ALL
  SELECT 'routine', proname, format('(%s) RETURNS %s', pg_get_function_arguments(oid), pg_get_function_result(oid)), md5(prosrc), NULL
  FROM pg_proc
  WHERE pronamespace = to_regnamespace('outbox')
  UNION ALL
  SELECT
    'trigger',
    t.tgname,
    replace(pg_get_triggerdef(t.oid, true), 'CREATE TRIGGER ' || t.tgname || ' ', ''),
    NULL,
    CASE WHEN t.tgenabled = 'A' THEN CAST(c.relname AS text) END
  FROM pg_trigger t
  JOIN pg_class c ON c.oid = t.tgrelid
  WHERE c.relnamespace = to_regnamespace('outbox') AND NOT t.tgisinternal
  ORDER BY 1, 2, 3`

const grantsSql = `
  SELECT DISTINCT r.rolname AS role, g.privilege_type AS privilege, o.kind, o.object, o.column
  FROM (
    SELECT 'SCHEMA' AS kind, CAST('*' AS name) AS object, NULL AS column, nspacl AS acl, oid AS schema FROM pg_namespace
    UNION ALL
    SELECT 'TABLE', relname, NULL, relacl, relnamespace FROM pg_class
    UNION ALL
    SELECT 'TABLE', relname, CAST(attname AS text), attacl, relnamespace FROM pg_class JOIN pg_attribute ON attrelid = oid
    UNION ALL
    SELECT 'FUNCTION', proname, NULL, proacl, pronamespace FROM pg_proc
  ) o
  CROSS JOIN aclexplode(o.acl) g
  JOIN pg_roles r ON r.oid = g.grantee
  WHERE o.schema = to_regnamespace('outbox') AND starts_with(r.rolname, 'outbox_')
  ORDER BY 4, 5, 2, 1`

/** Starts the pinned PostgreSQL version so that the catalog is the same on every machine. */
export async function openPostgresSchema(): Promise<ScratchSchema> {
  const server = await startPostgres()
  const client = new pg.Client(server.url())
  await client.connect()
  const query = async <Row extends object>(sql: string): Promise<readonly Row[]> => (await client.query<Row>(sql)).rows

  await query("CREATE SCHEMA outbox; SET search_path = outbox; SET check_function_bodies = off; SET TimeZone = 'UTC'")
  for (const role of sharedRoleNames) {
    await query(`CREATE ROLE ${role}`)
  }

  return {
    url: server.url(),
    sql: { query },
    read: {
      tables: async () => withoutNulls(await query(tablesSql)),
      columns: async () => withoutNulls(await query(columnsSql)),
      indexes: async () => withoutNulls(await query(indexesSql)),
      objects: async () => withoutNulls(await query(objectsSql)),
      grants: async () => withoutNulls(await query(grantsSql)),
    },
    close: () => client.end().then(() => server.stop()),
  }
}
