// CloudFormation rolls back without waiting for a migration that it has cancelled, so two invocations with different settings
// can run at once. The latest one records itself among the digests in `meta`, and each change checks that record under its lock.
import { SchemaError, SqlError } from '../../core/model/errors.js'
import type { SqlDatabase, SqlExecutor, SqlResult, SqlStatement } from '../../core/ports/index.js'
import { engineOf } from '../engine.js'
import { migrationTransaction } from '../schema/migration-transaction.js'
import type { MigrationContext } from '../schema/port.js'
import { nameOfEngine } from '../shared/engine-name.js'
import { OPENING_STATEMENTS } from '../shared/read-committed.js'
import { single, textOrNull } from '../shared/row.js'
import { recordSettingDigests } from './configure.js'

export interface MigrationInvocation {
  /** Lambda may deliver a request twice. The two invocations then have the same id, and neither stops the other. */
  readonly id: string
  /** This is the function's own time, because its first call may reach the database after all calls of a later invocation. */
  readonly startedAtMs: number
}

/** A later invocation of the migration has begun. */
export class SupersededError extends SchemaError {}

/** A record that is further in the future comes from a wrong clock, and must not block deployments. */
const MAX_CLOCK_SKEW_MS = 60_000

/**
 * Returns a database on which statements run only until a later invocation has run one. They then throw `SupersededError`.
 * Every statement must be repeatable, and the outbox must be installed.
 */
export function fence(context: MigrationContext, invocation: MigrationInvocation): SqlDatabase {
  const { database } = context

  async function executeIn(transaction: SqlExecutor, statement: SqlStatement): Promise<SqlResult> {
    await lockAndCheck(transaction, context, invocation)
    if (statement.sql.startsWith('CALL ')) return callInSecondSession(statement)
    const result = await transaction.execute(statement, context)
    // New digests must not replace the record.
    if (statement.sql.includes('SET setting_digests')) await lockAndCheck(transaction, context, invocation)
    return result
  }

  /**
   * MySQL's procedure begins and commits a transaction of its own, which in the first session would release the lock. Within a
   * transaction the connection does not retry it, so every further attempt releases the lock and passes the check again.
   */
  async function callInSecondSession(statement: SqlStatement): Promise<SqlResult> {
    const session = await database.begin(context)
    try {
      return await session.execute(statement, context)
    } finally {
      await session.rollback()
    }
  }

  return {
    serverVersion: (options) => database.serverVersion(options),
    execute: (statement) =>
      migrationTransaction(context, 'routes', [], (transaction) => executeIn(transaction, statement)).catch((error: unknown) => {
        throw error instanceof SchemaError && error.cause instanceof SqlError ? error.cause : error
      }),
    async begin(options) {
      const transaction = await database.begin(options)
      try {
        await lockAndCheck(transaction, context, invocation)
        return transaction
      } catch (error) {
        await transaction.rollback()
        throw error
      }
    },
  }
}

async function lockAndCheck(transaction: SqlExecutor, context: MigrationContext, own: MigrationInvocation): Promise<void> {
  const { database, schema, clock } = context
  const { quoted } = await engineOf(database, context)
  const opening = (await nameOfEngine(database, context)) === 'postgres' ? OPENING_STATEMENTS : []
  for (const sql of opening) await transaction.execute({ sql, repeatable: true }, context)
  // On MySQL a locking read takes no snapshot, so the routine after it still takes its own locks before it reads.
  const sql = `SELECT setting_digests FROM ${quoted(schema)}.meta FOR UPDATE`
  const { rows } = await transaction.execute({ sql, repeatable: true }, context)
  const digests = JSON.parse(textOrNull(single(rows), 'setting_digests') ?? '{}') as Record<string, string>
  const [time = '', id] = digests['invocation']?.split(' ') ?? []
  if (id === own.id) return
  const latestMs = Date.parse(time)
  if (latestMs > own.startedAtMs && latestMs < clock.epochMs() + MAX_CLOCK_SKEW_MS) {
    throw new SupersededError(
      `this migration has stopped, because a later one began at ${time} (request ${id}), as it does in a rollback. ` +
        'The destinations and routes are those of the later one',
    )
  }
  const invocation = `${new Date(own.startedAtMs).toISOString()} ${own.id}`
  await recordSettingDigests(transaction, schema, { ...digests, invocation }, context)
}
