// Observes the savepoints of MikroORM 7, which hides its pg or mysql2 connection behind Kysely.
import { toFields } from '../../../platform/value-types.js'
import { watchKyselyConnection, type Watcher } from '../connections/block-until-rollback.js'
import { findEndingKeyword } from '../connections/control-statement.js'
import { isMikroOrmOnKysely, type KyselyProvider } from '../connections/cut-off.js'
import { overtakenByRollback } from '../connections/overtaken-call.js'
import { isQueryTimeout } from '../connections/query-timeout.js'

/**
 * Runs `work`, and fails if the end of one of its savepoints timed out. Has no effect on other libraries.
 *
 * MikroORM never reuses a connection after a failed rollback. However, some versions only log a failed rollback to a
 * savepoint and then commit the failed step. See `query-timeout.ts`.
 */
export async function withSavepointCheck<Tx, Value>(tx: Tx, work: (tx: Tx) => Promise<Value>): Promise<Value> {
  if (!isMikroOrmOnKysely(tx)) {
    return work(tx)
  }

  let timeout: Error | undefined
  let restore = (): void => undefined
  const provider = tx.getTransactionContext().getExecutor()
  await provider.provideConnection((connection) => {
    // oxlint-disable-next-line typescript/unbound-method -- binding it would add a layer for every transaction
    const { executeQuery } = connection
    const watched: typeof executeQuery = (query, ...options) =>
      executeQuery.call(connection, query, ...options).catch((error: unknown) => {
        if (isQueryTimeout(error) && findEndingKeyword(query.sql) !== undefined) {
          timeout = error as Error
        }
        throw error
      })

    connection.executeQuery = watched
    // After the deadline, the cut-off has replaced the method again and must keep it until the rollback.
    restore = () => {
      if (connection.executeQuery === watched) {
        connection.executeQuery = executeQuery
      }
    }
    return Promise.resolve()
  })

  const value = await work(tx).finally(restore)
  if (timeout !== undefined) {
    throw timeout
  }
  return value
}

/** Returns the name of a nested transaction's savepoint. Returns undefined for other libraries. */
export const findMikroOrmSavepoint = (tx: unknown): unknown =>
  isMikroOrmOnKysely(tx) ? toFields(tx.getTransactionContext())['savepointName'] : undefined

/**
 * Creates a function that runs a call's first statement, and throws if a rollback was queued behind it. A nested
 * transaction still accepts statements after its rollback, so the call's next one would be stored. Has no effect on
 * other libraries.
 */
export function createRollbackCheck<Value>(): (tx: unknown, run: () => Promise<Value>) => Promise<Value> {
  // Concurrent calls share one check. Separate checks would overtake each other in Kysely's queue and reorder events.
  const checks = new WeakMap<object, Promise<Value>>()

  return (tx, run) => {
    if (!isMikroOrmOnKysely(tx)) {
      return run()
    }

    const transaction = tx.getTransactionContext()
    const check =
      checks.get(transaction) ??
      runAndCheckQueue(transaction.getExecutor(), run).finally(() => checks.delete(transaction))
    checks.set(transaction, check)
    return check
  }
}

async function runAndCheckQueue<Value>(provider: KyselyProvider, run: () => Promise<Value>): Promise<Value> {
  const watcher: Watcher = { hasLeftTransaction: false }
  let stopWatching: (() => void) | undefined

  try {
    await provider.provideConnection((connection) => {
      stopWatching = watchKyselyConnection(connection, watcher)
      return Promise.resolve()
    })
    const value = await run()
    // This sends nothing, but it waits for the statements that are queued by now.
    await provider.provideConnection(() => Promise.resolve())

    if (watcher.hasLeftTransaction || watcher.rolledBackSavepoint !== undefined) {
      throw overtakenByRollback(watcher.hasLeftTransaction ? undefined : watcher.rolledBackSavepoint)
    }
    return value
  } finally {
    stopWatching?.()
  }
}
