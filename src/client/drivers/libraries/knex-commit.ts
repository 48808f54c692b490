// Knex's `trx.commit()` resolves even if the commit fails. Only `executionPromise` reports the error, and a service
// that commits manually rarely awaits it.

interface KnexTransactor {
  commit?: (value?: unknown) => PromiseLike<unknown>
  readonly executionPromise?: Promise<unknown>
  /** Not available before Knex 2.5. */
  readonly parentTransaction?: unknown
}

const reportingTransactions = new WeakSet<object>()

/**
 * Makes `commit()` throw its error, both on a Knex transaction and on those that enclose it. A commit that succeeds,
 * for example after a rollback to a savepoint, isn't affected. Has no effect on other libraries.
 */
export function reportKnexCommitErrors(tx: unknown): void {
  if (typeof tx !== 'function' || !('executionPromise' in tx) || reportingTransactions.has(tx)) {
    return
  }

  reportingTransactions.add(tx)
  const trx = tx as KnexTransactor
  const { commit, executionPromise } = trx
  trx.commit = (value) => {
    const committed = Promise.all([commit?.call(trx, value), executionPromise]).then(([result]) => result)
    // Don't crash a caller that ignores this promise and awaits `executionPromise` instead, as MikroORM does.
    committed.catch(() => undefined)
    return committed
  }

  reportKnexCommitErrors(trx.parentTransaction)
}
