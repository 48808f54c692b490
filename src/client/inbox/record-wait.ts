// A transaction that's abandoned without a rollback keeps its inbox record locked, which lasts three minutes with the
// Data API. These strategies control how long another delivery of the same event waits for the lock.
import { OutboxError } from '../../core/model/errors.js'
import { isError, toFields } from '../../platform/value-types.js'

/** How long a redelivered event waits for a locked inbox record. The database enforces this timeout. */
const REDELIVERY_WAIT_MS = 1_000
/**
 * How long a first delivery waits for a locked record. This is longer because the client's timer includes network time.
 */
const FIRST_DELIVERY_WAIT_MS = 3_000

/** Runs statements that might block on a record, passing them the database-side timeout. */
export type RecordWait = <Value>(statements: (maxWaitMs?: number) => Promise<Value>) => Promise<Value>

export const waitWithoutLimit: RecordWait = (statements) => statements()

/**
 * Limits the lock wait using a database timeout. This never leaves a statement waiting, but it requires an extra
 * transaction on MySQL and causes RDS Proxy pinning on PostgreSQL.
 */
export function waitLimitedByDatabase(): RecordWait {
  let lockError: OutboxError | undefined
  return async (statements) => {
    // Fail fast because Data API transactions are retried after a lock timeout, which would multiply the wait.
    if (lockError !== undefined) {
      throw lockError
    }

    try {
      return await statements(REDELIVERY_WAIT_MS)
    } catch (error) {
      if (!isLockTimeout(error)) {
        throw error
      }
      lockError = createRecordLockedError(REDELIVERY_WAIT_MS, error)
      throw lockError
    }
  }
}

/**
 * Limits the lock wait using a client timer. This has no overhead unless the record is locked, which is rare on first
 * delivery.
 */
export function waitLimitedByTimer(abandon: (reason: OutboxError) => void): RecordWait {
  return (statements) => {
    const timer = setTimeout(() => abandon(createRecordLockedError(FIRST_DELIVERY_WAIT_MS)), FIRST_DELIVERY_WAIT_MS)
    return statements().finally(() => clearTimeout(timer))
  }
}

function createRecordLockedError(waitedMs: number, cause?: unknown): OutboxError {
  const lockReason = 'another transaction is probably handling it, or was abandoned and has not rolled back yet'
  // Only an error from the database proves that there is a lock.
  const reason = cause === undefined ? `${lockReason}. Otherwise, the database is not responding` : lockReason
  return new OutboxError('RecordLocked', `the event could not be recorded within ${waitedMs} ms: ${reason}`, { cause })
}

/** Follows `cause` because database libraries wrap the server's error. */
function isLockTimeout(error: unknown): boolean {
  if (!isError(error)) {
    return false
  }

  const { code, errno } = toFields(error)
  if (code === '55P03' || errno === 3024) {
    return true
  }
  return /due to lock timeout|maximum statement execution time/.test(error.message) || isLockTimeout(error.cause)
}
