import { sql, type SQL } from 'drizzle-orm'
import { OutboxError } from '../../core/model/errors.js'
import { inboxOf, type InboxOptions, type PrunableInbox } from '../inbox/inbox.js'
import { outboxOf, type Outbox, type OutboxOptions } from '../writer/outbox.js'
import { rowsOf, taggedDriver } from './tagged.js'
import { cutOffAny } from './cut-off.js'
import { noTransaction } from './no-transaction.js'

export * from './exports.js'

/** Any of Drizzle's PostgreSQL and MySQL drivers satisfies this type. */
export interface DrizzleTransaction {
  /** Runs one statement in the transaction. */
  execute(query: SQL): PromiseLike<unknown>
  /** Only a transaction has this method, so the compiler rejects a database in its place. */
  rollback(): never
}

/** The part of a Drizzle database that the inbox uses. */
export interface DrizzleDatabase<Tx> {
  /** Runs `work` in a transaction, and commits unless it throws. */
  transaction<Value>(work: (tx: Tx) => Promise<Value>): Promise<Value>
}

const createDriver = () =>
  taggedDriver<DrizzleTransaction>((tx) => {
    if (!('rollback' in tx)) throw noTransaction('pass the tx of db.transaction(async (tx) => ...)')
    return async (texts, ...values) => rowsOf(await tx.execute(sql(texts, ...values)))
  })

/**
 * Creates an outbox writer for Drizzle. Throws `ConfigurationError` for an invalid schema name.
 *
 * @example
 * const outbox = createOutbox()
 * await db.transaction(async (tx) => {
 *   await tx.insert(orders).values({ id: 42 })
 *   await outbox.write(tx, [{ eventType: 'OrderCreated', payload: { orderId: 42 } }])
 * })
 */
export const createOutbox = (options?: OutboxOptions): Outbox<DrizzleTransaction> => outboxOf(createDriver(), options)

/**
 * Creates a consumer's record of the events that it has handled. `outbox migrate --inbox` creates its tables.
 *
 * @example
 * const inbox = createInbox({ consumer: 'stock', database: db })
 * await inbox.handle(event, (tx) => tx.update(stock).set({ reserved: true }).where(eq(stock.sku, sku)))
 */
export const createInbox = <Tx extends DrizzleTransaction>(options: InboxOptions<DrizzleDatabase<Tx>>): PrunableInbox<Tx> =>
  inboxOf<Tx, DrizzleDatabase<Tx>>(createDriver(), options, inTransaction, cutOff)

async function cutOff(tx: DrizzleTransaction, abortInDatabase: () => Promise<void>): Promise<boolean> {
  const { session = {} } = tx as { readonly session?: { readonly client?: unknown; readonly transactionId?: unknown } }
  const isCutOff = await cutOffAny(session.client, abortInDatabase)
  // The Data API rejects the abort while a statement is running, so the transaction's own session must refuse the next one.
  if (session.transactionId !== undefined) Object.assign(session, { prepareQuery: refuseStatement })
  return isCutOff
}

function refuseStatement(): never {
  throw new OutboxError('TransactionOver', 'the inbox has abandoned this transaction')
}

/**
 * Drizzle throws the error of a failed rollback in place of the one that caused it, and through the RDS Data API the rollback
 * fails after a SQL error. This function throws the original error.
 */
async function inTransaction<Tx, Value>(database: DrizzleDatabase<Tx>, work: (tx: Tx) => Promise<Value>): Promise<Value> {
  let outcome: Promise<Value> | undefined
  try {
    return await database.transaction((tx) => (outcome = work(tx)))
  } catch (error) {
    await outcome
    throw error
  }
}
