// MikroORM 7 hides its pg client but never reuses a connection after a failed rollback. However, some versions only log
// a failed rollback to a savepoint and then commit the failed step. See `query-timeout.ts`.
import { findEndingKeyword } from '../connections/control-statement.js'
import { isMikroOrmOnKysely } from '../connections/cut-off.js'
import { isQueryTimeout } from '../connections/query-timeout.js'

/** Runs `work`, and fails if the end of one of its savepoints timed out. Has no effect on other libraries. */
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
