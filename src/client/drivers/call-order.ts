// Keeps a Data API transaction's calls in order while one of them is retried. Otherwise, a statement could run after
// the rollback to its savepoint, and be committed.

/** The inbox sends one of these statements when it abandons a handler. */
const ENDS_SESSION = /^(SELECT pg_terminate_backend\(pg_backend_pid\(\)\)|KILL CONNECTION_ID\(\))$/

/** Returns whether a call gives up on its whole transaction. */
export const rollsBack = (commandName: string | undefined, sql = ''): boolean =>
  commandName === 'RollbackTransactionCommand' || ENDS_SESSION.test(sql)

export interface Turn {
  /** Set this before waiting to retry. The transaction's later calls then wait until this call has finished. */
  holdsLaterCalls: boolean
  /** Whether a later call was sent, in which case this call must not be retried. */
  isOvertaken: boolean
}

interface CallInProgress extends Turn {
  readonly isRollback: boolean
  readonly finished: Promise<void>
}

/** Tracks the calls of one client. */
export class CallOrder {
  /** Each transaction's calls in progress, oldest first. */
  readonly #callsByTransaction = new Map<string, Set<CallInProgress>>()

  /** Calls `send` immediately, unless an earlier call is being retried. A rollback never waits. */
  async run<Result>(
    { transactionId, isRollback }: { readonly transactionId: string | undefined; readonly isRollback: boolean },
    send: (turn: Turn) => Promise<Result>,
  ): Promise<Result> {
    if (!transactionId) {
      return send({ holdsLaterCalls: false, isOvertaken: false })
    }

    const calls = this.#callsByTransaction.get(transactionId) ?? new Set()
    const holders = isRollback ? [] : [...calls].filter(({ holdsLaterCalls }) => holdsLaterCalls)
    const mustWait = holders.length > 0
    if (!mustWait) {
      overtake(calls, isRollback)
    }

    let finish!: () => void
    const finished = new Promise<void>((resolve) => (finish = resolve))
    const call: CallInProgress = { holdsLaterCalls: mustWait, isOvertaken: false, isRollback, finished }
    this.#callsByTransaction.set(transactionId, calls.add(call))

    try {
      if (mustWait) {
        await waitUntilFinished(holders)
        // Don't race with a rollback that was sent in the meantime. The Data API rejects it while a statement runs.
        await waitUntilFinished([...calls].filter((other) => other.isRollback))
      }
      return await send(call)
    } finally {
      calls.delete(call)
      if (calls.size === 0) {
        this.#callsByTransaction.delete(transactionId)
      }
      finish()
    }
  }
}

/** A rollback also undoes later statements, so only another rollback stops its retries. */
function overtake(earlierCalls: Iterable<CallInProgress>, isRollback: boolean): void {
  for (const earlierCall of earlierCalls) {
    if (isRollback || !earlierCall.isRollback) {
      earlierCall.isOvertaken = true
    }
  }
}

async function waitUntilFinished(calls: readonly CallInProgress[]): Promise<void> {
  await Promise.all(calls.map(({ finished }) => finished))
}
