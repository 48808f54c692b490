import { createConnection } from 'mysql2/promise'
import { startMysql } from '../../src/local/mysql/server.js'
import { openSession } from '../../src/store/mysql/script.js'
import { sharedRoleNames } from '../../src/store/schema/grants.js'
import type { ColumnDefinition, IndexDefinition } from '../../src/store/schema/statements.js'
import { withoutNulls, type ScratchSchema } from './catalog.js'

/** Other versions spell some expressions differently, which would change the manifest. */
const VERSION = '8.4.'

/** information_schema escapes the quotes in an expression, and marks each string with its character set. */
const unescapeExpression = (column: string): string =>
  String.raw`REPLACE(REPLACE(${column}, '\\\'', '\''), '_utf8mb4\'', '\'')`

const columnList = `CONCAT('(', GROUP_CONCAT(
    i.column_name, COALESCE(CONCAT('(', i.sub_part, ')'), ''), IF(i.collation = 'D', ' DESC', '')
    ORDER BY i.seq_in_index SEPARATOR ', '
  ), ')')`

const tablesSql = `
  SELECT
    t.table_name AS name,
    (SELECT ${columnList}
     FROM information_schema.statistics i
     WHERE i.table_schema = 'outbox' AND i.table_name = t.table_name AND i.index_name = 'PRIMARY') AS primaryKey
  FROM information_schema.tables t
  WHERE t.table_schema = 'outbox' AND t.table_type = 'BASE TABLE'
  ORDER BY 1`

const columnsSql = `
  SELECT
    c.table_name AS \`table\`,
    c.column_name AS name,
    REPLACE(CONVERT(c.column_type USING utf8mb4), 'tinyint(1)', 'boolean') AS type,
    NULLIF(c.collation_name, 'utf8mb4_0900_bin') AS collation,
    c.is_nullable AS isNullable,
    CONVERT(CASE
      WHEN c.extra LIKE '%DEFAULT_GENERATED%' THEN CONCAT('(', ${unescapeExpression('c.column_default')}, ')')
      WHEN c.column_default IS NULL OR c.numeric_precision IS NOT NULL THEN c.column_default
      ELSE QUOTE(c.column_default)
    END USING utf8mb4) AS \`default\`,
    IF(c.extra LIKE '%auto_increment%', 'AUTO_INCREMENT', NULL) AS identity,
    CONVERT(CASE
      WHEN c.generation_expression <> ''
        THEN CONCAT('GENERATED ALWAYS AS (', ${unescapeExpression('c.generation_expression')}, ') ', SUBSTRING_INDEX(c.extra, ' ', 1))
      WHEN c.extra LIKE '%INVISIBLE%' THEN 'INVISIBLE'
    END USING utf8mb4) AS attributes
  FROM information_schema.columns c
  JOIN information_schema.tables t ON t.table_schema = 'outbox' AND t.table_name = c.table_name AND t.table_type = 'BASE TABLE'
  WHERE c.table_schema = 'outbox'
  ORDER BY c.table_name, c.ordinal_position`

const checksSql = `
  SELECT t.table_name AS \`table\`, CONCAT('CONSTRAINT ', k.constraint_name, ' CHECK ', ${unescapeExpression('k.check_clause')}) AS text
  FROM information_schema.check_constraints k
  JOIN information_schema.table_constraints t ON t.table_schema = 'outbox' AND t.constraint_name = k.constraint_name
  WHERE k.constraint_schema = 'outbox'
  ORDER BY k.constraint_name`

const indexesSql = `
  SELECT i.table_name AS \`table\`, i.index_name AS name, MAX(i.non_unique) = 0 AS isUnique, ${columnList} AS definition
  FROM information_schema.statistics i
  WHERE i.table_schema = 'outbox' AND i.index_name <> 'PRIMARY'
  GROUP BY i.table_name, i.index_name
  ORDER BY 1, 2`

const objectsSql = [
  `SELECT
    'view' AS kind,
    v.table_name AS name,
    (SELECT CONCAT('(', GROUP_CONCAT(c.column_name ORDER BY c.ordinal_position SEPARATOR ', '), ')')
     FROM information_schema.columns c
     WHERE c.table_schema = 'outbox' AND c.table_name = v.table_name) AS signature,
    MD5(v.view_definition) AS fingerprint
  FROM information_schema.views v
  WHERE v.table_schema = 'outbox'
  ORDER BY 2`,
  `SELECT
    'routine' AS kind,
    r.routine_name AS name,
    CONCAT('(', COALESCE(p.list, ''), ')', COALESCE(CONCAT(' RETURNS ', CONVERT(r.dtd_identifier USING utf8mb4)), '')) AS signature
  FROM information_schema.routines r
  LEFT JOIN (
    SELECT
      specific_name,
      GROUP_CONCAT(
        CONCAT_WS(' ', NULLIF(parameter_mode, 'IN'), parameter_name, CONVERT(dtd_identifier USING utf8mb4))
        ORDER BY ordinal_position SEPARATOR ', '
      ) AS list
    FROM information_schema.parameters
    WHERE specific_schema = 'outbox' AND ordinal_position > 0
    GROUP BY specific_name
  ) p ON p.specific_name = r.routine_name
  WHERE r.routine_schema = 'outbox'
  ORDER BY 2`,
  `SELECT
    'trigger' AS kind,
    trigger_name AS name,
    CONCAT_WS(' ', action_timing, event_manipulation, 'ON', event_object_table, 'FOR EACH ROW') AS signature
  FROM information_schema.triggers
  WHERE trigger_schema = 'outbox'
  ORDER BY 2`,
]

const grantsSql = [
  `SELECT user AS role, 'SELECT' AS privilege, 'TABLE' AS kind, '*' AS object
  FROM mysql.db
  WHERE db = 'outbox' AND select_priv = 'Y'
  ORDER BY 1`,
  `SELECT SUBSTRING_INDEX(SUBSTRING(grantee, 2), '''', 1) AS role, privilege_type AS privilege, 'TABLE' AS kind, table_name AS object
  FROM information_schema.table_privileges
  WHERE table_schema = 'outbox'
  ORDER BY 4, 2, 1`,
  `SELECT user AS role, UPPER(column_priv) AS privilege, 'TABLE' AS kind, table_name AS object, column_name AS \`column\`
  FROM mysql.columns_priv
  WHERE db = 'outbox'
  ORDER BY 4, 5, 1`,
  `SELECT user AS role, 'EXECUTE' AS privilege, routine_type AS kind, routine_name AS object
  FROM mysql.procs_priv
  WHERE db = 'outbox' AND user <> 'root'
  ORDER BY 4, 1`,
]

/** Starts the `mysqld` on the PATH. */
export async function openMysqlSchema(): Promise<ScratchSchema> {
  const server = await startMysql()
  const connection = await createConnection(server.url(''))
  const close = (): Promise<void> => connection.end().then(() => server.stop())

  const query = async <Row extends object>(sql: string): Promise<readonly Row[]> =>
    (await connection.query(sql))[0] as Row[]
  const queryAll = async <Row extends object>(statements: readonly string[]): Promise<readonly Row[]> =>
    (await Promise.all(statements.map(query<Row>))).flat()

  const [{ version } = { version: '' }] = await query<{ version: string }>('SELECT VERSION() AS version')
  if (!version.startsWith(VERSION)) {
    await close()
    throw new Error(
      `The mysqld on the PATH has version ${version}. It must be ${VERSION}x, which scripts/fetch-tool.sh installs.`,
    )
  }

  await queryAll(['CREATE DATABASE outbox', openSession, 'SET SESSION group_concat_max_len = 65536'])
  await query(`CREATE ROLE ${sharedRoleNames.join(', ')}`)

  async function readColumns(): Promise<readonly ColumnDefinition[]> {
    const allChecks = await query<{ table: string; text: string }>(checksSql)
    const rows = await query<Omit<ColumnDefinition, 'isNullable'> & { isNullable: string }>(columnsSql)
    return withoutNulls<ColumnDefinition>(
      rows.map((row) => {
        const checks = allChecks.filter(({ table, text }) => table === row.table && text.includes(`\`${row.name}\``))
        return {
          ...row,
          isNullable: row.isNullable === 'YES',
          checks: checks.length > 0 ? checks.map(({ text }) => text) : null,
        }
      }),
    )
  }

  return {
    url: server.url('outbox'),
    sql: { query },
    read: {
      tables: async () => withoutNulls(await query(tablesSql)),
      columns: readColumns,
      indexes: async () =>
        (await query<IndexDefinition>(indexesSql)).map((index) => ({
          ...index,
          isUnique: Number(index.isUnique) === 1,
        })),
      objects: async () => withoutNulls(await queryAll(objectsSql)),
      grants: async () => withoutNulls(await queryAll(grantsSql)),
    },
    close,
  }
}
