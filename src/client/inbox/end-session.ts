import { inboxStores } from '../../store/inbox-stores.js'
import type { SessionEnd } from '../../store/shared/inbox-port.js'
import type { InboxSession, InNewSession } from './session.js'

/** A session that has not answered after this time is taken to be in a statement of the handler. */
const ANSWER_MS = 100

/** Says what a library allows the inbox to do to the session of an abandoned transaction. */
export interface EndOptions {
  /** The default is `terminate`. A library that would not survive that gets `abort`. */
  readonly how?: SessionEnd
  /** Makes the connection refuse statements at once, and frees its place in the pool. Few libraries let us reach one. */
  readonly close?: () => void
  /** The Data API has no pool that could lack a second connection. */
  readonly isDataApi?: true
}

/** The two moments in the end of a session. Neither promise rejects. */
interface Ending {
  /** Resolves when the library may go on to roll back, and says how the session was ended. */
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
  const obeyed = session.then(
    async ({ store, run }) => {
      // They are sent together, so that no statement of the handler comes between them. Closing does the work of all but one.
      const statements = store.endStatements(how).slice(0, close === undefined ? undefined : 1)
      const answers = await Promise.allSettled(statements.map(async (sql) => run({ sql, repeatable: false })))
      return !answers.some((answer) => answer.status === 'rejected' && isStillRunning(answer.reason))
    },
    () => true,
  )
  const obeyedAtOnce = within(ANSWER_MS, obeyed).finally(close)

  const endFromOutside = async (): Promise<boolean> => {
    // A session has no id until it has inserted a record, and until then it holds no lock.
    const { id } = await session
    if (id !== undefined) await inNewSession(({ store, run }) => store.endOtherSession(run, { id, how, askedAtMs }))
    return true
  }
  const ended = obeyedAtOnce.then((isOver) => isOver || endFromOutside()).catch(() => false)
  if (close !== undefined) return { released: obeyedAtOnce.catch(() => undefined).then(() => how), ended }
  const released = obeyed
    .then(() => session)
    .then(
      ({ store }) => (store === inboxStores.mysql ? 'terminate' : how),
      () => how,
    )
  // The second session may have to wait for the pool, while the statement ends by itself.
  return { released, ended: Promise.race([ended, obeyed.then((isOver) => isOver || ended)]) }
}

function within(timeoutMs: number, answer: Promise<boolean>): Promise<boolean> {
  let timer: ReturnType<typeof setTimeout>
  const timeout = new Promise<boolean>((resolve) => (timer = setTimeout(resolve, timeoutMs, false)))
  return Promise.race([answer, timeout]).finally(() => clearTimeout(timer))
}

/**
 * The Data API does not queue a statement behind another, and Prisma 8 sends none while a nested transaction is open. This
 * follows `cause`, because libraries wrap the Data API's error.
 */
function isStillRunning(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  const isSuspended = (error as { readonly code?: unknown }).code === 'RUNTIME.TRANSACTION_SUSPENDED'
  return isSuspended || error.message.includes('still running a query') || isStillRunning(error.cause)
}
