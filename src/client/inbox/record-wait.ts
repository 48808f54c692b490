// A transaction that was abandoned without a rollback holds its event's record, through the Data API for three minutes. These
// strategies say how long another delivery of that event waits for it.
import { OutboxError } from '../../core/model/errors.js'
import { fieldsOf } from './message-content.js'

/** The database ends the wait of a redelivery after this time. */
const REDELIVERY_WAIT_MS = 1_000
/** This is longer, because it also includes the network and the statements themselves. */
const FIRST_DELIVERY_WAIT_MS = 3_000

/** Runs statements that may wait for a record, and tells them how long the database should let them wait. */
export type RecordWait = <Value>(statements: (maxWaitMs?: number) => Promise<Value>) => Promise<Value>

export const waitWithoutLimit: RecordWait = (statements) => statements()

/** This leaves no statement waiting in the database. It costs MySQL another transaction, and makes RDS Proxy pin PostgreSQL. */
export function waitLimitedByDatabase(): RecordWait {
  let locked: OutboxError | undefined
  return async (statements) => {
    // The Data API's transactions are retried after a lock timeout, which would multiply the wait.
    if (locked !== undefined) throw locked
    try {
      return await statements(REDELIVERY_WAIT_MS)
    } catch (error) {
      if (!isLockTimeout(error)) throw error
      throw (locked = recordLocked(REDELIVERY_WAIT_MS, error))
    }
  }
}

/** This costs nothing unless the record is held, which on a first delivery is rare. */
export function waitLimitedByTimer(abandon: (reason: OutboxError) => void): RecordWait {
  return (statements) => {
    const timer = setTimeout(() => abandon(recordLocked(FIRST_DELIVERY_WAIT_MS)), FIRST_DELIVERY_WAIT_MS)
    return statements().finally(() => clearTimeout(timer))
  }
}

function recordLocked(waitedMs: number, cause?: unknown): OutboxError {
  const reason = 'another transaction is probably handling it, or was abandoned and has yet to roll back'
  return new OutboxError('RecordLocked', `the event could not be recorded within ${waitedMs} ms: ${reason}`, { cause })
}

/** Follows `cause`, because database libraries wrap the server's error. */
function isLockTimeout(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  const { code, errno } = fieldsOf(error)
  if (code === '55P03' || errno === 3024) return true
  return /due to lock timeout|maximum statement execution time/.test(error.message) || isLockTimeout(error.cause)
}
