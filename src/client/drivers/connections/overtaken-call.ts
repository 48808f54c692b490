// Rejects a call whose next statement would run after a rollback. If that rollback only goes back to a savepoint, the
// transaction can still commit, so the writer must also know whether the call belongs to the work that's being undone.
import type { ConfigurationError } from '../../../core/model/errors.js'
import { noTransaction } from '../../../store/shared/no-transaction.js'
import { countSavepoints, findQueuedRollback } from './queued-rollback.js'

/** The savepoint that each error's rollback goes back to. */
const savepoints = new WeakMap<object, string>()

/** Creates the error for an overtaken call. Pass `savepoint` unless the whole transaction is rolled back. */
export function overtakenByRollback(savepoint: string | undefined): ConfigurationError {
  const error = noTransaction(
    'it or its savepoint was rolled back while this call was running, so await every call before you roll back, ' +
      'and then await the rollback',
  )
  if (savepoint !== undefined) {
    savepoints.set(error, savepoint)
  }
  return error
}

/** Returns the savepoint whose rollback caused `error`, if there is one. */
export const findOvertakingSavepoint = (error: unknown): string | undefined => savepoints.get(error as object)

/** Throws if a pg or mysql2 connection has a rollback that will run before the next statement. */
export function checkNoRollbackQueued(client: unknown): void {
  const rollback = findQueuedRollback(client)
  if (rollback !== undefined) {
    throw overtakenByRollback(rollback.savepoint)
  }
}

/**
 * Call this when a call starts on a plain connection. If a rollback overtakes the call, the returned function tells
 * whether the call started after the savepoint and before the rollback.
 */
export function watchCallOrder(client: unknown): () => boolean {
  // Count before reading the queue. A savepoint that's still in it might belong to a concurrent branch.
  const earlierSavepoints = countSavepoints(client)
  const isBeforeRollback = findQueuedRollback(client) === undefined
  return () => isBeforeRollback && countSavepoints(client) === earlierSavepoints
}
