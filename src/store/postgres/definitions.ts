import { describeKey, hashCode, type Key } from '../schema/definitions.js'
import { listObjectNames } from '../schema/plan.js'
import type { MigrationEngine } from '../schema/port.js'
import { boolean, single, text } from '../shared/row.js'
import { classifySearchPath } from './search-path.js'

/**
 * The server formats definitions according to the session's settings, so `settings` overrides them until the statement's
 * transaction ends. Each query that formats a definition selects from it, which makes it run first.
 *
 * Formatting also locks the table, so `settings` includes a lock timeout. Without it, a blocked Data API statement would
 * keep running after the comparison's deadline and delay the rollback.
 */
const definitionsSql = `
  WITH settings AS MATERIALIZED (
    SELECT set_config('search_path', 'pg_catalog, ' || quote_ident(CAST(:schema AS text)) || ', pg_temp', true),
           set_config('TimeZone', 'UTC', true),
           set_config('DateStyle', 'ISO', true),
           set_config('quote_all_identifiers', 'off', true),
           set_config('lock_timeout', '500ms', true)
  ),
  relations AS (
    SELECT c.oid, CAST(c.relname AS text) AS name, c.relkind, c.relpersistence, c.relrowsecurity
    FROM pg_class c
    JOIN pg_namespace n ON n.oid = c.relnamespace
    WHERE n.nspname = CAST(:schema AS text)
      AND c.relname = ANY (CAST(string_to_array(:names, ',') AS name[]))
      AND c.relkind IN ('r', 'p', 'S')
  ),
  routines AS (
    SELECT p.proname, p.prosrc, p.prosecdef, p.proconfig,
           p.proname || '(' || array_to_string(ARRAY(
             SELECT CASE WHEN t.typnamespace = n.oid THEN 'outbox.' || t.typname ELSE format_type(t.oid, NULL) END
             FROM unnest(CAST(p.proargtypes AS oid[])) WITH ORDINALITY AS a (type, place)
             JOIN pg_type t ON t.oid = a.type
             ORDER BY a.place), ', ') || ')' AS signature
    FROM settings, pg_proc p
    JOIN pg_namespace n ON n.oid = p.pronamespace
    WHERE n.nspname = CAST(:schema AS text)
      AND p.proname = ANY (CAST(string_to_array(:names, ',') AS name[]))
  )
  SELECT CASE WHEN i.indisprimary THEN 'primary key' ELSE 'index' END AS attribute,
         CASE WHEN i.indisprimary THEN r.name ELSE r.name || '.' || c.relname END AS object,
         CAST(json_build_object(
           'isUnique', i.indisunique,
           'columns', ARRAY(SELECT pg_get_indexdef(i.indexrelid, place, true) FROM generate_series(1, i.indnkeyatts) place),
           'condition', pg_get_expr(i.indpred, i.indrelid, true),
           'isDeferrable', NOT i.indimmediate,
           'areNullsEqual', COALESCE(to_jsonb(i) ->> 'indnullsnotdistinct' = 'true', false)
             AND EXISTS (SELECT FROM pg_attribute a WHERE a.attrelid = r.oid AND a.attnum = ANY (i.indkey) AND NOT a.attnotnull)
         ) AS text) AS value
  FROM settings, relations r
  JOIN pg_index i ON i.indrelid = r.oid AND i.indisvalid
  JOIN pg_class c ON c.oid = i.indexrelid
  UNION ALL
  SELECT 'primary key name', r.name, CAST(k.conname AS text)
  FROM relations r
  JOIN pg_constraint k ON k.conrelid = r.oid AND k.contype = 'p'
  UNION ALL
  SELECT 'trigger', r.name || '.' || t.tgname, pg_get_triggerdef(t.oid, true)
  FROM settings, relations r
  JOIN pg_trigger t ON t.tgrelid = r.oid AND NOT t.tgisinternal
  UNION ALL
  SELECT 'firing', r.name || '.' || t.tgname, CASE WHEN t.tgenabled = 'D' THEN 'disabled' ELSE 'enabled' END
  FROM relations r
  JOIN pg_trigger t ON t.tgrelid = r.oid AND NOT t.tgisinternal
  UNION ALL
  SELECT 'body', f.signature, f.prosrc
  FROM routines f
  WHERE f.proname <> ALL (CAST(string_to_array(:fingerprinted, ',') AS name[]))
  UNION ALL
  SELECT 'security', f.signature, CASE WHEN f.prosecdef THEN 'DEFINER' ELSE 'INVOKER' END
  FROM routines f
  UNION ALL
  SELECT 'search path', f.signature, COALESCE((SELECT s FROM unnest(f.proconfig) s WHERE starts_with(s, 'search_path=')), '')
  FROM routines f
  UNION ALL
  SELECT 'cache', r.name, CAST(s.seqcache AS text)
  FROM relations r
  JOIN pg_sequence s ON s.seqrelid = r.oid
  UNION ALL
  SELECT 'persistence', CASE WHEN r.relkind = 'S' THEN 'SEQUENCE ' ELSE 'TABLE ' END || r.name,
         CASE WHEN r.relpersistence = 'p' THEN 'logged' ELSE 'unlogged' END
  FROM relations r
  UNION ALL
  SELECT 'row security', r.name, CASE WHEN r.relrowsecurity THEN 'enabled' ELSE 'disabled' END
  FROM relations r
  WHERE r.relkind <> 'S'
  UNION ALL
  SELECT 'inbox', r.name, ''
  FROM relations r
  JOIN pg_attribute a ON a.attrelid = r.oid AND a.attname IN ('event_id', 'replay_id')
  GROUP BY r.name
  HAVING count(*) = 2
  UNION ALL
  SELECT 'table', r.name, CASE WHEN r.relkind = 'p' THEN 'partitioned' ELSE '' END
  FROM relations r
  WHERE r.relkind <> 'S'`

/** No statement names these sequences, because their columns create them. */
const identitySequences = ['held_rows_position_seq']

export const readDefinitions: MigrationEngine['readDefinitions'] = async (
  executor,
  { schema, deadline },
  statements,
) => {
  // `readCatalog` already compares the bodies that the migration can replace.
  const fingerprinted = statements.filter(({ kind, fingerprint }) => kind === 'routine' && fingerprint !== undefined)
  const parameters = {
    schema,
    names: [...listObjectNames(statements), ...identitySequences].join(),
    fingerprinted: listObjectNames(fingerprinted).join(),
  }
  const { rows } = await executor.execute({ sql: definitionsSql, parameters, repeatable: true }, { deadline })

  return new Map(
    rows.map((row) => {
      const attribute = text(row, 'attribute')
      return [`${attribute} ${text(row, 'object')}`, normalize(attribute, text(row, 'value'), schema)]
    }),
  )
}

function normalize(attribute: string, value: string, schema: string): string {
  switch (attribute) {
    case 'primary key':
    case 'index':
      return describeIndex(JSON.parse(value) as Index)
    case 'body':
      return hashCode(value)
    case 'search path':
      return classifySearchPath(value, schema)
    default:
      return value
  }
}

interface Index extends Key {
  readonly condition: string | null
  readonly isDeferrable: boolean
  readonly areNullsEqual: boolean
}

function describeIndex({ isUnique, columns, condition, isDeferrable, areNullsEqual }: Index): string {
  const clauses: string[] = []
  // Nulls don't conflict by default, so a condition that only excludes them has no effect on the key.
  const excludesNulls = columns.some((column) => condition === `${column} IS NOT NULL`)
  if (areNullsEqual && !excludesNulls) {
    clauses.push('NULLS NOT DISTINCT')
  }
  if (condition !== null && !excludesNulls) {
    clauses.push(`WHERE ${condition}`)
  }
  // ON CONFLICT rejects a deferrable key.
  if (isDeferrable) {
    clauses.push('DEFERRABLE')
  }

  return describeKey({ isUnique, columns, clauses: clauses.join(' ') })
}

export const hasRowSecurity: NonNullable<MigrationEngine['hasRowSecurity']> = async (executor, table, options) => {
  const sql = 'SELECT COALESCE(row_security_active(to_regclass(:table)), false) AS is_active'
  const { rows } = await executor.execute({ sql, parameters: { table }, repeatable: true }, options)
  return boolean(single(rows), 'is_active')
}
