import { SchemaError, SqlError } from '../../core/model/errors.js'
import { formatMessage, getSummary, type MessageParts, withParts } from '../../core/model/general-advice.js'
import type { SqlResult, SqlTransaction } from '../../core/ports/index.js'
import type { MigrationContext, MigrationEngine, PlanFile, SchemaFile } from '../schema/port.js'
import { migrationTransaction, formatFilesLabel } from '../schema/migration-transaction.js'
import { text } from '../shared/row.js'
import { backfillIdempotencyLocks } from './backfill.js'
import { describe, readCatalog, readHiddenObjects, tables } from './catalog.js'
import { addColumnChecksIfEmpty, COLLATION, offerColumnChecks } from './column-checks.js'
import { dropIndex, restoreDefinition, restoreKey } from './definition-fixes.js'
import { readDefinitions } from './definitions.js'
import { derivedGrants } from './derived-grants.js'
import { grantRole, grantStatements, login, readMemberships, readPermissions } from './grants.js'
import { planOpenGate } from './installation-gate.js'
import { listOutboxes } from './placement.js'
import { HOW_TO_TRUST_CREATORS, requirePreconditions, UNTRUSTED_CREATORS } from './preconditions.js'
import { indexStatements, requiredState, restoreColumn } from './repairs.js'
import { splitStatements, withInstalledNames } from './routine-text.js'
import { inSchema, openSession, recordFiles, resetSession, script } from './script.js'
import { requireSettings } from './settings.js'
import { quotedSchema } from './sql-name.js'
import { dropServiceLogin, makeServiceLogin } from './service-login.js'
import { checkUser, makeUsers } from './users.js'

const LOCK_WAIT_TIMEOUT = 1205
const MAX_INDEX_ATTEMPTS = 5
/**
 * Maximum number of files to apply under one lock. The transaction that holds the lock is idle while the files run, and
 * the Data API rolls it back after three idle minutes.
 */
const FILES_PER_LOCK = 50

/**
 * MySQL implicitly commits every DDL statement, so we only record a file once it's fully applied and use the catalog to
 * resume interrupted files. A second transaction locks the file's row in `migrations` to block other migrators.
 */
export const migration: MigrationEngine = {
  hasTransactionalDdl: false,
  split: splitStatements,
  withInstalledNames,
  describe,
  requireSettings,
  requirePreconditions,
  planAcceptingEvents: planOpenGate,
  completeFirstInstallation: addColumnChecksIfEmpty,
  backfill: backfillIdempotencyLocks,
  suggestChange: (context) => offerColumnChecks(context.database, context.schema, context),
  tables,
  listOutboxes,
  readCatalog,
  readDefinitions,
  restoreDefinition,
  restoreKey,
  dropIndex,
  readHiddenObjects,
  indexStatements,
  requiredState,
  restoreColumn,
  readPermissions,
  grantStatements,
  derivedGrants,
  login,
  grantRole,
  readMemberships,
  makeUsers,
  checkUser,
  makeServiceLogin,
  dropServiceLogin,
  script,

  bootstrap(schema, catalog) {
    // Set the schema's collation even if someone else created the schema, since tables and routine variables inherit
    // it.
    const setCollation = `ALTER DATABASE ${quotedSchema(schema)} CHARACTER SET utf8mb4 COLLATE ${COLLATION}`
    const createRecord = `CREATE TABLE IF NOT EXISTS ${quotedSchema(schema)}.migrations (
  name       VARCHAR(255) NOT NULL PRIMARY KEY,
  version    INT,
  checksum   VARCHAR(64)  NOT NULL,
  applied_at DATETIME(3)  NOT NULL DEFAULT (UTC_TIMESTAMP(3))
)`

    return [
      ...(catalog.get('collation') === COLLATION ? [] : [setCollation]),
      ...(catalog.has('table migrations') ? [] : [createRecord]),
    ]
  },

  run: (context, name, plan) =>
    migrationTransaction(context, name, [], async (session) => {
      const sql = 'SELECT 1 AS present FROM information_schema.schemata WHERE schema_name = :schema'
      const { rows } = await context.database.execute(
        { sql, parameters: { schema: context.schema }, repeatable: true },
        context,
      )
      // Skip CREATE DATABASE if the schema exists. Even with IF NOT EXISTS, it requests an exclusive lock on the
      // schema.
      const createSchema = rows.length > 0 ? [] : [`CREATE DATABASE IF NOT EXISTS ${quotedSchema(context.schema)}`]
      await runDdl(context, session, name, [...createSchema, ...(await plan(context.database))])
    }),

  async apply(context, files, plan) {
    const applied: string[] = []
    for (let first = 0; first < files.length; first += FILES_PER_LOCK) {
      applied.push(...(await applyTogether(context, files.slice(first, first + FILES_PER_LOCK), plan)))
    }
    return applied
  },

  async buildIndex(context, statements) {
    for (let attempt = 1; ; attempt++) {
      try {
        await runDdlInNewSession(context, 'index', statements)
        return
      } catch (error) {
        if (!(error instanceof SqlError) || error.errorNumber !== LOCK_WAIT_TIMEOUT || attempt === MAX_INDEX_ATTEMPTS) {
          throw error
        }
        await context.clock.sleep(attempt * 1000)
      }
    }
  },
}

/**
 * Applies files using one lock and one session to avoid per-file overhead. All files are planned before any of them
 * runs.
 */
function applyTogether(
  context: MigrationContext,
  files: readonly SchemaFile[],
  plan: PlanFile,
): Promise<readonly string[]> {
  const { database, schema, deadline } = context
  const name = formatFilesLabel(files)
  const migrations = `${quotedSchema(schema)}.migrations`
  const resetLockTimeout = 'SET SESSION innodb_lock_wait_timeout = DEFAULT'
  const shortLockTimeout = {
    sql: 'SET SESSION innodb_lock_wait_timeout = 5',
    repeatable: true,
    resetBy: resetLockTimeout,
  }

  return migrationTransaction(context, name, [shortLockTimeout], async (lock, commitUnknown) => {
    const execute = (sql: string): Promise<SqlResult> => lock.execute({ sql, repeatable: false }, { deadline })
    await execute(`INSERT INTO ${migrations} (name, version, checksum)
        VALUES ${files.map((file) => `('${file.name}', ${file.version ?? 'NULL'}, '')`).join(', ')}
        ON DUPLICATE KEY UPDATE name = name`)
    await execute(resetLockTimeout)

    const { rows } = await execute(`SELECT name, checksum
        FROM ${migrations} FORCE INDEX (PRIMARY)
        WHERE name IN (${files.map((file) => `'${file.name}'`).join(', ')})
        FOR UPDATE`)
    const checksums = new Map(rows.map((row) => [text(row, 'name'), text(row, 'checksum')]))
    const unrecorded = files.filter((file) => checksums.get(file.name) !== file.checksum)

    const statements: string[] = []
    const applied: string[] = []
    for (const file of files) {
      const isRecorded = !unrecorded.includes(file)
      const planned = await plan(database, file, isRecorded)
      statements.push(...planned)
      if (!isRecorded || planned.length > 0 || commitUnknown) {
        applied.push(file.name)
      }
    }

    if (statements.length > 0) {
      await runDdlInNewSession(context, name, statements)
    }
    if (unrecorded.length > 0) {
      await execute(recordFiles(schema, unrecorded))
    }
    return applied
  })
}

/** Runs DDL in a new transaction, which is the Data API's only way to run multiple statements in one session. */
async function runDdlInNewSession(
  context: MigrationContext,
  name: string,
  statements: readonly string[],
): Promise<void> {
  const session = await context.database.begin(context)
  try {
    await runDdl(context, session, name, statements)
    await session.commit(context)
  } catch (error) {
    await session.rollback()
    throw error
  }
}

/**
 * Errors meaning that the change was already made, either by another migrator or by a statement with a lost response.
 */
const alreadyAppliedErrors: readonly unknown[] = [1050, 1060, 1061, 1091]
const untrustedCreatorErrors: readonly unknown[] = [1418, 1419]
/** Errors for a missing schema-level or global privilege. */
const accessDeniedErrors: readonly unknown[] = [1044, 1227]

async function runDdl(
  context: MigrationContext,
  session: SqlTransaction,
  name: string,
  statements: readonly string[],
): Promise<void> {
  try {
    for (const sql of [openSession, ...statements, resetSession]) {
      const statement = {
        sql: inSchema(sql, context.schema),
        repeatable: false,
        longRunning: true,
        resetBy: resetSession,
      }
      // Index builds can exceed the Data API's 45-second timeout. Let them continue so that a later attempt finds them
      // complete.
      await session.execute(
        { ...statement, continueAfterTimeout: /^ALTER TABLE \S+ ADD (UNIQUE )?KEY /.test(sql) },
        context,
      )
    }
  } catch (error) {
    if (!(error instanceof SqlError)) {
      throw error
    }

    // Report these errors as retryable. The next attempt rereads the catalog and skips the changes that were already
    // made.
    if (alreadyAppliedErrors.includes(error.errorNumber)) {
      throw new SqlError('rolled-back', error.message, error)
    }
    if (accessDeniedErrors.includes(error.errorNumber)) {
      // Remove the generic advice to run the migration first, which doesn't apply here.
      const summary = `${name}: could not be applied to schema "${context.schema}": ${getSummary(error)}`
      const fix =
        'migrate as an administrator, or grant this user ' +
        `ALL ON ${quotedSchema(context.schema)}.* WITH GRANT OPTION and CREATE ROLE, PROCESS ON *.*`
      const parts: MessageParts = { summary, advice: { kind: 'missing-privilege', fix } }
      throw withParts(new SchemaError(formatMessage(parts), { cause: error }), parts)
    }

    if (!untrustedCreatorErrors.includes(error.errorNumber)) {
      throw error
    }
    throw new SchemaError(`${name}: ${UNTRUSTED_CREATORS}: ${HOW_TO_TRUST_CREATORS}`, { cause: error })
  }
}
