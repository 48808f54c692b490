import type { OutboxError } from '../../core/model/errors.js'
import type { Driver } from '../../store/shared/writing-port.js'
import { sessionOf, type InboxSession } from './session.js'
import { timedOut, type TimeLimit } from './time-limit.js'

/**
 * Stops a transaction whose handler is still running. `abortInDatabase` rolls it back after any running statement, and makes the
 * database refuse further statements until the library ends the transaction.
 *
 * Returns true if `tx` will refuse statements even after that. Otherwise the library must keep the connection until the handler
 * has returned, because a late statement would run outside the transaction, or in somebody else's.
 */
export type CutOff<Tx> = (tx: Tx, abortInDatabase: () => Promise<void>) => boolean | Promise<boolean>

/** Says how a library begins and stops the inbox's own transactions. */
export interface Transactions<Tx> {
  readonly driver: Driver<Tx>
  readonly inTransaction: <Value>(work: (tx: Tx) => Promise<Value>) => Promise<Value>
  readonly cutOff: CutOff<Tx>
}

/** This works with any library. */
export async function cutOffInDatabase(_tx: unknown, abortInDatabase: () => Promise<void>): Promise<boolean> {
  await abortInDatabase()
  return false
}

/** An attempt to handle one event. Once it is abandoned, none of its transactions begins to commit. */
export class Attempt<Tx> {
  readonly #transactions: Transactions<Tx>
  readonly #abandoned: Promise<void>
  #resolveAbandoned!: () => void
  #reason: OutboxError | undefined

  constructor(transactions: Transactions<Tx>) {
    this.#transactions = transactions
    this.#abandoned = new Promise((resolve) => (this.#resolveAbandoned = resolve))
  }

  /** Returns the result of `work`. If the attempt is abandoned, it throws the reason, without waiting beyond the limit. */
  async run<Value>(limit: TimeLimit | undefined, work: () => Promise<Value>): Promise<Value> {
    if (limit === undefined) return work()
    let timer = setTimeout(() => this.abandon(timedOut()), limit.workMs)
    try {
      const outcome = work()
      await Promise.race([outcome, this.#abandoned])
      clearTimeout(timer)
      // Lambda freezes the process after its response, so the rollback must be awaited. A commit in flight may still succeed.
      return await Promise.race([outcome, new Promise<never>((_, reject) => (timer = setTimeout(reject, limit.graceMs)))])
    } catch (error) {
      throw this.#reason ?? error
    } finally {
      clearTimeout(timer)
    }
  }

  abandon(reason: OutboxError): void {
    this.#reason ??= reason
    this.#resolveAbandoned()
  }

  throwIfAbandoned(): void {
    if (this.#reason !== undefined) throw this.#reason
  }

  /** Runs `work` in a new transaction, and commits it unless the attempt is abandoned before `work` returns. */
  async inTransaction<Value>(work: (tx: Tx, session: InboxSession) => Promise<Value>): Promise<Value> {
    this.throwIfAbandoned()
    return this.#transactions.inTransaction(async (tx) => {
      // The library may have waited for a connection, or may be retrying.
      this.throwIfAbandoned()
      const session = sessionOf(this.#transactions.driver, tx)
      const running = session.then((opened) => work(tx, opened))
      await Promise.race([running, this.#abandoned])
      if (this.#reason === undefined) return running
      const isCutOff = await this.#transactions.cutOff(tx, () => session.then(abort, () => undefined))
      if (!isCutOff) await Promise.allSettled([running])
      throw this.#reason
    })
  }
}

/** The statements are sent together, so that no statement of the handler comes between them. The last one always fails. */
async function abort({ store, run }: InboxSession): Promise<void> {
  await Promise.allSettled(store.abortStatements.map(async (sql) => run({ sql, repeatable: false })))
}
