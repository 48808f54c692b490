type Work<Tx, Value> = (tx: Tx) => Promise<Value>

/**
 * Runs `work` in the transaction that `begin` opens, and returns the outcome of `work` itself. Libraries replace it: Drizzle and
 * Kysely with the error of a failed rollback, Knex with success after `trx.rollback()`, and postgres.js unwraps an array.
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
  if (outcome === undefined) throw new TypeError("the database's transaction method returned without calling its argument")
  return outcome
}
