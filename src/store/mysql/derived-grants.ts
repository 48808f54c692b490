// The grants that follow from users' own grants. The outbox's roles and its definer need none because their privileges
// cover the whole schema, including an inbox.
import type { MigrationEngine } from '../schema/port.js'
import { executePrepared, quotedSchema, runIf } from './sql-name.js'

/** Trims the text because CHAR columns have trailing spaces in the PAD_CHAR_TO_FULL_LENGTH SQL mode. */
const toText = (column: string): string => `RTRIM(CONVERT(${column} USING utf8mb4)) COLLATE utf8mb4_0900_bin`
const toName = (column: string): string => `CONCAT('\`', REPLACE(${toText(column)}, '\`', '\`\`'), '\`')`
const ACCOUNT = `CONCAT(${toName('p.user')}, '@', ${toName('p.host')})`

/** Selects the accounts that have a row in a grant table. In `db`, the schema's name is a pattern. */
function selectAccounts(schema: string, table: 'db' | 'tables_priv' | 'procs_priv', condition: string): string {
  const isForSchema = table === 'db' ? `'${schema}' LIKE ${toText('p.db')}` : `${toText('p.db')} = '${schema}'`
  return `SELECT ${ACCOUNT} AS account FROM mysql.${table} p WHERE ${isForSchema} AND ${condition}`
}

/** Selects the accounts that have a privilege on every schema. The view quotes names but doesn't escape them. */
function selectGlobalAccounts(privilege: string): string {
  const unquoted = `SUBSTRING(${toText('p.grantee')}, 2, CHAR_LENGTH(p.grantee) - 2)`
  return `SELECT REPLACE(${toName(unquoted)}, '''@''', '\`@\`') AS account
    FROM information_schema.user_privileges p
    WHERE p.privilege_type = '${privilege}' AND NOT @@partial_revokes`
}

const hasOnTable = (table: string, privilege: string, privileges = 'p.table_priv'): string =>
  `${toText('p.table_name')} = '${table}' AND FIND_IN_SET('${privilege}', ${privileges})`

const selectTable = (schema: string, table: string): string =>
  `SELECT 1 FROM information_schema.tables WHERE table_schema = '${schema}' AND table_name = '${table}'`

/** Selects a row if `record_failure` exists and the current user can see it. */
export const selectRecordRoutine = (schema: string): string =>
  `SELECT 1 FROM information_schema.routines WHERE routine_schema = '${schema}' AND routine_name = 'record_failure'`

/** The privilege that lets a consumer record its failures. */
export const formatRecordPrivilege = (schema: string): string =>
  `EXECUTE ON PROCEDURE ${quotedSchema(schema)}.record_failure`

function listRules(schema: string): readonly { purpose: string; privilege: string; accounts: string }[] {
  const consumers = `SELECT account
    FROM (
      ${selectAccounts(schema, 'tables_priv', hasOnTable('inbox_events', 'Insert', "CONCAT(p.table_priv, ',', p.column_priv)"))}
      UNION ${selectAccounts(schema, 'db', "p.insert_priv = 'Y'")}
      UNION ${selectGlobalAccounts('INSERT')}
    ) consumers
    WHERE EXISTS (${selectTable(schema, 'inbox_events')})
      AND account NOT IN (${selectGlobalAccounts('EXECUTE')})
      AND account NOT IN (${selectAccounts(schema, 'db', "p.execute_priv = 'Y'")})
      AND account NOT IN (${selectAccounts(schema, 'procs_priv', `${toText('p.routine_name')} = 'record_failure' AND FIND_IN_SET('Execute', p.proc_priv)`)})`

  // `mysqldump` fails on a table that its user can see but not read. Only a backup has a reason to read both tables.
  const selectReaders = (table: string): string => selectAccounts(schema, 'tables_priv', hasOnTable(table, 'Select'))
  const backupUsers = `SELECT account
    FROM (${selectReaders('migrations')}) readers
    WHERE account IN (${selectReaders('events')})
      AND account NOT IN (${selectReaders('consumer_failures')})`

  return [
    { purpose: 'record', privilege: formatRecordPrivilege(schema), accounts: consumers },
    { purpose: 'dump', privilege: `SELECT ON ${quotedSchema(schema)}.consumer_failures`, accounts: backupUsers },
  ]
}

export const derivedGrants: MigrationEngine['derivedGrants'] = (schema) => {
  const rules = listRules(schema)

  const pending = rules
    .map(
      ({ purpose, privilege, accounts }) =>
        `SELECT '${purpose}' AS purpose, account AS grantee, TRUE AS is_allowed, CONCAT('GRANT ${privilege} TO ', account) AS statement
        FROM (${accounts}) missing
        WHERE EXISTS (${selectRecordRoutine(schema)})`,
    )
    .join(' UNION ALL ')

  // A script can't recover from an error, so it must not read a hidden table or try a grant that might be denied.
  const canGrant = `EXISTS (${selectRecordRoutine(schema)} AND definer = CURRENT_USER())
  AND 3 = (SELECT COUNT(*) FROM information_schema.tables WHERE table_schema = 'mysql' AND table_name IN ('db', 'tables_priv', 'procs_priv'))`
  const script = rules.flatMap(({ privilege, accounts }) => [
    ...runIf(
      canGrant,
      `SELECT /*+ SET_VAR(group_concat_max_len = 1000000) */ GROUP_CONCAT(account) INTO @outbox_accounts FROM (${accounts}) missing`,
      'SET @outbox_accounts = NULL',
    ),
    `SET @outbox_sql = COALESCE(CONCAT('GRANT ${privilege} TO ', @outbox_accounts), 'DO 0')`,
    ...executePrepared,
  ])

  return { pending, script }
}
