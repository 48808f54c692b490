// Reads from the catalogue what a row of a service's table must satisfy.
import type { AdoptionEngine, TableConstraint, TableName } from '../../shared/adoption-port.js'
import { boolean, text, textOrNull } from '../../shared/row.js'
import { quotedTable, quoteText } from './values.js'

const columnsOf = (table: string, numbers: string): string => `ARRAY(
      SELECT quote_ident(a.attname)
      FROM unnest(${numbers}) WITH ORDINALITY AS k (attnum, position)
      JOIN pg_attribute a ON a.attrelid = ${table} AND a.attnum = k.attnum
      ORDER BY k.position
    )`

/** A partition may have constraints of its own, besides the copies that it inherits. */
const withTables = (
  table: TableName,
): string => `WITH adopted AS (SELECT CAST(${quoteText(quotedTable(table))} AS regclass) AS relid),
  tables AS (TABLE adopted UNION SELECT part.relid FROM adopted, pg_partition_tree(adopted.relid) part)`

const checks = `SELECT 'check' AS kind, CAST(conname AS text) AS name, '[]' AS parts, false AS skips_nulls,
    '(' || pg_get_expr(conbin, conrelid) || ')' AS condition
  FROM pg_constraint
  WHERE conrelid IN (TABLE tables) AND contype = 'c' AND (conrelid = (TABLE adopted) OR coninhcount = 0)`

const foreignKeys = `SELECT 'foreign key', conname, CAST(to_json(own) AS text), confmatchtype <> 'f' OR cardinality(own) = 1,
    format(
      '((%s) IN (SELECT %s FROM %s)) IS TRUE',
      array_to_string(own, ', '), array_to_string(other, ', '), CAST(confrelid AS regclass)
    )
  FROM pg_constraint,
    LATERAL (SELECT ${columnsOf('conrelid', 'conkey')} AS own, ${columnsOf('confrelid', 'confkey')} AS other) names
  WHERE conrelid IN (TABLE tables) AND contype = 'f'
    AND conparentid NOT IN (SELECT oid FROM pg_constraint WHERE conrelid IN (TABLE tables))`

const indexes = `SELECT CASE WHEN i.indisexclusion THEN 'exclusion constraint' ELSE 'unique key' END, c.relname,
    (SELECT CAST(json_agg(pg_get_indexdef(c.oid, n, false) ORDER BY n) AS text) FROM generate_series(1, i.indnkeyatts) n),
    strpos(pg_get_indexdef(c.oid), ' NULLS NOT DISTINCT') = 0,
    '(' || pg_get_expr(i.indpred, i.indrelid) || ') IS NOT TRUE'
  FROM pg_index i
  JOIN pg_class c ON c.oid = i.indexrelid
  WHERE i.indrelid IN (TABLE tables) AND (i.indisunique OR i.indisexclusion)
    AND (i.indrelid = (TABLE adopted) OR NOT c.relispartition)`

/** An INSERT that returns its row must also pass the policies for SELECT. */
const policies = `SELECT 'policy', polname, '[]', false,
    format(
      '(NOT (row_security_active(%L) AND (%s)) OR (%s) IS TRUE)',
      CAST(polrelid AS regclass),
      (
        SELECT string_agg(CASE id WHEN 0 THEN 'true' ELSE format('pg_has_role(%L, ''USAGE'')', pg_get_userbyid(id)) END, ' OR ')
        FROM unnest(polroles) id
      ),
      pg_get_expr(COALESCE(polwithcheck, polqual), polrelid)
    )
  FROM pg_policy
  WHERE polrelid = (TABLE adopted) AND polcmd IN ('*', 'a', 'r') AND COALESCE(polwithcheck, polqual) IS NOT NULL`

const generatedColumns = `SELECT CAST(a.attname AS text) AS name, pg_get_expr(d.adbin, d.adrelid) AS expression
  FROM pg_attribute a
  JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
  WHERE a.attrelid = (TABLE adopted) AND a.attgenerated <> ''
  ORDER BY a.attnum`

export const readRules: AdoptionEngine['readRules'] = async (run, table) => {
  const rows = await run(`${withTables(table)} ${[checks, foreignKeys, indexes, policies].join(' UNION ALL ')} ORDER BY name`)
  const constraints = rows.map((row): TableConstraint => ({
    kind: text(row, 'kind') as TableConstraint['kind'],
    name: text(row, 'name'),
    parts: JSON.parse(text(row, 'parts')) as string[],
    skipsNulls: boolean(row, 'skips_nulls'),
    condition: textOrNull(row, 'condition'),
  }))
  const generated = await run(`${withTables(table)} ${generatedColumns}`)
  return { constraints, generated: new Map(generated.map((row) => [text(row, 'name'), text(row, 'expression')])) }
}
