import { SqlError } from '../../core/model/errors.js'
import type { SqlCallOptions, SqlTransaction } from '../../core/ports/index.js'
import type { Deadline } from '../../platform/deadline.js'
import { createDeadlineError } from '../shared/retry.js'
import { createSerializer, toTransactionLostError } from '../shared/transaction.js'
import { ATTEMPT_TIMEOUT_MS, unwrapFailure, type Connector } from './connector.js'
import { plainQuery, type Query, type QueryResult, type Session } from './driver.js'

const ROLLBACK_TIMEOUT_MS = 5_000
/** The longest delay that `setTimeout` supports. Node.js fires timers with longer delays immediately. */
const MAX_TIMER_MS = 2 ** 31 - 1
const COMMIT = plainQuery('COMMIT')

interface TransactionOptions {
  readonly connector: Connector
  readonly deadlineOf: (options: SqlCallOptions | undefined) => Deadline
  readonly serverVersion: string
}

/** Wraps a session with an open transaction. As with the Data API, any failed statement aborts it, even on MySQL. */
export function createTransaction(
  session: Session,
  { connector, deadlineOf, serverVersion }: TransactionOptions,
): SqlTransaction {
  const serialize = createSerializer()
  let state: 'open' | 'committed' | 'rolled-back' | SqlError = 'open'

  const checkOpen = (): void => {
    if (state === 'open' && !session.isOpen()) {
      state = new SqlError('transaction-lost', 'the connection was closed', { errorName: 'ConnectionError' })
      connector.pool.discard(session, 'cancel')
    }

    if (state instanceof SqlError) {
      throw state
    }
    if (state !== 'open') {
      throw new SqlError('permanent', `the transaction has already ended (${state})`, { errorName: 'TransactionOver' })
    }
  }

  const send = async (query: Query, timeoutMs: number, limitMs = ATTEMPT_TIMEOUT_MS): Promise<QueryResult> => {
    checkOpen()
    if (timeoutMs <= 0) {
      throw createDeadlineError()
    }

    const controller = new AbortController()
    const timer = setTimeout(() => controller.abort(), Math.min(timeoutMs, limitMs))
    try {
      return await connector.run(session, query, controller.signal)
    } catch (thrown) {
      const { error } = unwrapFailure(thrown)
      // Only a commit can leave the outcome unknown. The server rolls anything else back when the connection closes.
      state = query === COMMIT ? error : toTransactionLostError(error, 'the transaction was aborted')
      throw error.kind === 'ambiguous' ? state : error
    } finally {
      clearTimeout(timer)
    }
  }

  return {
    serverVersion: () => Promise.resolve(serverVersion),

    execute: (statement, options) =>
      serialize(async () => {
        const limitMs = statement.longRunning === true ? MAX_TIMER_MS : ATTEMPT_TIMEOUT_MS
        return {
          ...(await send(await connector.bind(statement), deadlineOf(options).remainingMs(), limitMs)),
          repeated: false,
        }
      }),

    commit: (options) =>
      serialize(async () => {
        await send(COMMIT, deadlineOf(options).remainingMs())
        state = 'committed'
        connector.pool.release(session)
      }),

    rollback: () =>
      serialize(async () => {
        if (state !== 'open') {
          return
        }

        await send(plainQuery('ROLLBACK'), ROLLBACK_TIMEOUT_MS).catch(() => undefined)
        state = 'rolled-back'
        // Discard the session because MySQL doesn't roll back session settings and the caller might not have reset
        // them.
        connector.pool.discard(session)
      }),
  }
}
