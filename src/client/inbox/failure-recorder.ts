// Stores a consumer's failures in the outbox so that the CLI and the console can show them. Only the inbox's records
// decide whether an effect runs, so a failure that can't be stored costs nothing but its visibility.
import type { SqlExecutor } from '../../core/ports/index.js'
import { emitWarning } from '../../platform/node-process.js'
import { withinTimeout } from '../../platform/timeout.js'
import { inboxStores } from '../../store/inbox-stores.js'
import { detectEngineName } from '../../store/shared/engine-name.js'
import type { ConsumerFailure } from '../../store/shared/inbox-port.js'
import { areAllConnectionsKept, Attempt, type Transactions } from './attempt.js'
import { isMissingRoutine, summarizeError } from './error-summary.js'
import { POOL_OF_UNKNOWN_SIZE } from './kept-connections.js'
import { computeResponseLimitMs, createDatabaseTimeoutError, type LambdaContext } from './time-limit.js'

const MAX_RECORDING_MS = 2_000
/** With less time, even a healthy database could time out, which would suspend recording. */
const MIN_RECORDING_MS = 50
/** Keeps an unavailable database from receiving, and delaying, a call for every failed message. */
const SUSPENSION_MS = 30_000

export class FailureRecorder<Tx> {
  readonly #transactions: Transactions<Tx>
  readonly #schema: string
  #suspendedUntilMs = 0
  #hasWarned = false
  /** The first of the calls in progress. The others wait for its outcome so that an outage causes only one call. */
  #firstCall: Promise<void> | undefined

  constructor(transactions: Transactions<Tx>, schema: string) {
    this.#transactions = transactions
    this.#schema = schema
  }

  /** Never throws. Leaves at least half of the function's time for the rest of the batch and its quick retries. */
  async record(failure: ConsumerFailure, context: LambdaContext | undefined): Promise<void> {
    const limitMs = Math.min(MAX_RECORDING_MS, (computeResponseLimitMs(context) ?? Infinity) / 2)
    const endMs = Date.now() + limitMs

    const firstCall = this.#firstCall
    if (firstCall === undefined) {
      this.#firstCall = this.#tryToRecord(failure, endMs).finally(() => (this.#firstCall = undefined))
      return this.#firstCall
    }

    await withinTimeout(limitMs, () => firstCall)
    return this.#tryToRecord(failure, endMs)
  }

  async #tryToRecord(failure: ConsumerFailure, endMs: number): Promise<void> {
    const limitMs = endMs - Date.now()
    if (limitMs < MIN_RECORDING_MS || Date.now() < this.#suspendedUntilMs) {
      return
    }

    try {
      const executor = this.#transactions.findSource()?.executor
      await (executor ? this.#autocommit(executor, failure, limitMs) : this.#sendInTransaction(failure, limitMs))
    } catch (error) {
      this.#suspendedUntilMs = Date.now() + SUSPENSION_MS
      this.#warnOnce(error)
    }
  }

  async #autocommit(executor: SqlExecutor, failure: ConsumerFailure, limitMs: number): Promise<void> {
    const endMs = Date.now() + limitMs
    const options = { deadline: { remainingMs: () => endMs - Date.now() } }
    const send = async () => {
      const store = inboxStores[await detectEngineName(executor, options)]
      return executor.execute(store.failureStatement(this.#schema, failure), options)
    }

    // A deadline isn't enough because the SDK doesn't check its abort signal while it loads credentials.
    await withinTimeout(limitMs, send, createDatabaseTimeoutError)
  }

  async #sendInTransaction(failure: ConsumerFailure, limitMs: number): Promise<void> {
    const { kept, findSource } = this.#transactions
    // Don't wait for an abandoned handler's connection. A pool of unknown size usually has another one.
    if (areAllConnectionsKept(this.#transactions) && findSource() !== POOL_OF_UNKNOWN_SIZE) {
      return
    }

    const attempt = new Attempt(this.#transactions)
    const call = attempt.run({ workMs: limitMs * 0.7, graceMs: limitMs * 0.2 }, () =>
      attempt.inTransaction((_, { store, run }) => run(store.failureStatement(this.#schema, failure))),
    )

    // An attempt keeps waiting if it can't stop its transaction, but a message must not wait for its failure's record.
    const abandon = (): Error => {
      kept.keepUntil(call, { mayBeOnlyConnection: findSource() === undefined })
      return createDatabaseTimeoutError()
    }
    await withinTimeout(limitMs, () => call, abandon)
  }

  /** Doesn't warn about a missing routine because an inbox can be outside the outbox's schema. */
  #warnOnce(error: unknown): void {
    if (this.#hasWarned || isMissingRoutine(error)) {
      return
    }

    this.#hasWarned = true
    emitWarning(
      `a failure could not be recorded in the outbox (${summarizeError(error).code}), so the CLI and the console ` +
        'might not show it. If the database is available, run "outbox doctor" to check the permissions',
      'InboxRecordingWarning',
    )
  }
}
