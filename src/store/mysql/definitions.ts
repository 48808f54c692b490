import { describeKey, hashCode } from '../schema/definitions.js'
import { listObjectNames } from '../schema/plan.js'
import type { MigrationEngine } from '../schema/port.js'
import { text, textOrNull } from '../shared/row.js'

/** Converts the values to utf8mb4 because a UNION can't mix the collations of information_schema. */
function select(attribute: string, objectParts: readonly string[], value: string): string {
  const convert = (expression: string): string => `CONVERT(${expression} USING utf8mb4)`
  return `SELECT ${convert(attribute)} AS attribute, CONCAT(${objectParts.map(convert).join(', ')}) AS object, ${convert(value)} AS value`
}

const keyColumns = `JSON_OBJECT(
    'nonUnique', MAX(i.non_unique),
    'columns', JSON_ARRAYAGG(COALESCE(CONCAT(LOWER(i.column_name), COALESCE(CONCAT('(', i.sub_part, ')'), '')), 'an expression')))`

/** Checks both settings because the relay's sessions can have either value. */
const visibility = `CASE
    WHEN i.is_visible = 'YES' THEN 'visible'
    WHEN CONCAT(@@optimizer_switch, @@GLOBAL.optimizer_switch) LIKE '%use_invisible_indexes=on%' THEN 'invisible but used'
    ELSE 'invisible' END`

const buildDefinitionsSql = (names: string): string => `
  ${select("'table'", ['t.table_name'], "IF(t.create_options LIKE '%partitioned%', 'partitioned', '')")}
  FROM information_schema.tables t
  WHERE t.table_schema = :schema AND t.table_name IN (${names}) AND t.table_type <> 'VIEW'
  UNION ALL
  ${select("'inbox'", ['c.table_name'], "''")}
  FROM information_schema.columns c
  WHERE c.table_schema = :schema AND c.table_name IN (${names}) AND c.column_name IN ('event_id', 'replay_id')
  GROUP BY c.table_name
  HAVING COUNT(*) = 2
  UNION ALL
  ${select("'counter'", ['c.table_name'], 'c.column_name')}
  FROM information_schema.columns c
  WHERE c.table_schema = :schema AND c.table_name IN (${names}) AND c.extra LIKE '%auto_increment%'
  UNION ALL
  ${select("'index'", ['i.table_name', "'.'", 'i.index_name'], keyColumns)}
  FROM information_schema.statistics i
  WHERE i.table_schema = :schema AND i.table_name IN (${names})
  GROUP BY i.table_name, i.index_name
  UNION ALL
  ${select("'visibility'", ['i.table_name', "'.'", 'i.index_name'], visibility)}
  FROM information_schema.statistics i
  WHERE i.table_schema = :schema AND i.table_name IN (${names}) AND i.seq_in_index = 1 AND i.index_name <> 'PRIMARY'
  UNION ALL
  ${select("CONCAT('trigger ', g.action_timing, ' ', g.event_manipulation)", ['g.event_object_table', "'.'", 'g.trigger_name'], 'g.action_statement')}
  FROM information_schema.triggers g
  WHERE g.trigger_schema = :schema AND g.trigger_name IN (${names})
  UNION ALL
  ${select("'body'", ['r.routine_type', "' '", 'r.routine_name'], 'r.routine_definition')}
  FROM information_schema.routines r
  WHERE r.routine_schema = :schema AND r.routine_name IN (${names})
  UNION ALL
  ${select("'security'", ['r.routine_type', "' '", 'r.routine_name'], 'r.security_type')}
  FROM information_schema.routines r
  WHERE r.routine_schema = :schema AND r.routine_name IN (${names})`

export const readDefinitions: MigrationEngine['readDefinitions'] = async (
  executor,
  { schema, deadline },
  statements,
) => {
  const sql = buildDefinitionsSql(
    listObjectNames(statements)
      .map((name) => `'${name}'`)
      .join(', '),
  )
  const { rows } = await executor.execute({ sql, parameters: { schema }, repeatable: true }, { deadline })

  const definitions = new Map<string, string>()
  for (const row of rows) {
    // A routine's body is null unless the user is its definer or has SHOW_ROUTINE or a global SELECT.
    const value = textOrNull(row, 'value')
    if (value !== null) {
      definitions.set(...normalize(text(row, 'attribute'), text(row, 'object'), value, schema))
    }
  }
  return definitions
}

function normalize(attribute: string, object: string, value: string, schema: string): [key: string, value: string] {
  // A body only names its schema to search information_schema. Other strings can equal the name by coincidence.
  const hashBody = (): string =>
    hashCode(value.replaceAll(new RegExp(`(?<=_schema\\s*=\\s*)'${schema}'`, 'g'), "'outbox'"))

  if (attribute === 'index') {
    const { nonUnique, columns } = JSON.parse(value) as { nonUnique: number; columns: string[] }
    const key = object.endsWith('.PRIMARY') ? `primary key ${object.replace('.PRIMARY', '')}` : `index ${object}`
    return [key, describeKey({ isUnique: nonUnique === 0, columns })]
  }
  if (attribute.startsWith('trigger ')) {
    return [`trigger ${object}`, `${attribute.replace('trigger ', '')} ${hashBody()}`]
  }
  return [`${attribute} ${object}`, attribute === 'body' ? hashBody() : value]
}
