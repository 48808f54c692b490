import { ConfigurationError } from '../../../core/model/errors.js'

type Work<Tx, Value> = (tx: Tx) => Promise<Value>

/**
 * Runs `work` in the transaction that `begin` opens and preserves its result or error. Otherwise, Drizzle and Kysely
 * would report a failed rollback instead, Knex would report success after `trx.rollback()`, and postgres.js would
 * unwrap an array.
 */
export async function withOwnOutcome<Tx, Value>(
  begin: (work: Work<Tx, unknown>) => PromiseLike<unknown>,
  work: Work<Tx, Value>,
): Promise<Value> {
  let outcome: Promise<Value> | undefined
  try {
    await begin((tx) => (outcome = work(tx)))
  } catch (error) {
    await outcome
    throw error
  }

  if (outcome === undefined) {
    throw new ConfigurationError(
      'database',
      "the database's transaction method returned without calling the callback: import createInbox from your library's entry point",
    )
  }
  return outcome
}
