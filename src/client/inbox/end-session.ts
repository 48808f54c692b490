import { withinTimeout } from '../../platform/timeout.js'
import { isError } from '../../platform/value-types.js'
import { inboxStores } from '../../store/inbox-stores.js'
import type { SessionEnd } from '../../store/shared/inbox-port.js'
import type { InboxSession, InNewSession } from './session.js'

/** If a session doesn't respond within this time, assume that it's running one of the handler's statements. */
const RESPONSE_TIMEOUT_MS = 100

/** The ways that a library lets the inbox stop an abandoned transaction's session. */
export interface EndOptions {
  /** Defaults to `terminate`. Use `abort` for libraries that can't handle a terminated session. */
  readonly how?: SessionEnd
  /** Immediately closes the connection and frees its pool slot. Only a few libraries expose the connection. */
  readonly close?: () => void
  /** Omits the advice about pool size, which doesn't apply to the Data API. */
  readonly isDataApi?: true
}

/** The two stages of ending a session. Neither promise rejects. */
interface Ending {
  /** Resolves to the method used, as soon as the library can proceed with its rollback. */
  readonly released: Promise<SessionEnd>
  /** Resolves to whether the server has been told to roll back. */
  readonly ended: Promise<boolean>
}

/** Asks a session to end itself. If it is busy with a statement, a second session ends it. */
export function endSession(
  session: Promise<InboxSession>,
  inNewSession: InNewSession,
  { how = 'terminate', close }: EndOptions,
): Ending {
  const askedAtMs = Date.now()
  const endedItself = session.then(
    async ({ store, run }) => {
      // Send the statements together so that the handler can't run a statement between them. Only the first one is
      // needed if we can close the connection.
      const statements = store.endStatements(how).slice(0, close === undefined ? undefined : 1)
      const results = await Promise.allSettled(statements.map(async (sql) => run({ sql, repeatable: false })))
      return !results.some((result) => result.status === 'rejected' && isStillRunning(result.reason))
    },
    () => true,
  )
  const endedItselfInTime = withinTimeout(RESPONSE_TIMEOUT_MS, () => endedItself).finally(close)

  const endFromOutside = async (): Promise<boolean> => {
    // The session ID is known only after inserting a record. Before that, the session doesn't hold any locks.
    const { id } = await session
    if (id !== undefined) {
      await inNewSession(({ store, run }) => store.endOtherSession(run, { id, how, askedAtMs }))
    }
    return true
  }
  const ended = endedItselfInTime.then((isOver) => isOver === true || endFromOutside()).catch(() => false)

  if (close !== undefined) {
    return { released: endedItselfInTime.catch(() => undefined).then(() => how), ended }
  }

  const released = endedItself
    .then(() => session)
    .then(
      ({ store }) => (store === inboxStores.mysql ? 'terminate' : how),
      () => how,
    )
  // Use whichever session succeeds first. The busy session might become free while the second is waiting for a
  // connection.
  return { released, ended: Promise.race([ended, endedItself.then((isOver) => isOver || ended)]) }
}

/**
 * Detects a statement that was rejected because the session is busy. The Data API doesn't queue statements, and Prisma
 * 8 rejects them while a nested transaction is open. Follows `cause` because libraries wrap the Data API's error.
 */
function isStillRunning(error: unknown): boolean {
  if (!isError(error)) {
    return false
  }
  const isSuspended = (error as { readonly code?: unknown }).code === 'RUNTIME.TRANSACTION_SUSPENDED'
  return isSuspended || error.message.includes('still running a query') || isStillRunning(error.cause)
}
