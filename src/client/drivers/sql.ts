import { inboxOf, type InboxOptions, type PrunableInbox } from '../inbox/inbox.js'
import { outboxOf, type Outbox, type OutboxOptions } from '../writer/outbox.js'
import { cutOffAny } from './cut-off.js'
import { noTransaction } from './no-transaction.js'
import { numbered, rowsOf, taggedDriver } from './tagged.js'

export * from './exports.js'

/** An open transaction of any library. `parameters` are numbered `$1` on PostgreSQL, and `?` on MySQL. */
export interface AnyTransaction {
  /** Runs one statement in the transaction. */
  query(sql: string, parameters: unknown[]): PromiseLike<unknown>
}

/** A connection pool of any library, in which the inbox can begin transactions. */
export interface AnyDatabase<Tx> {
  /** Never used. TypeORM's data source has one, and only it tells the compiler what TypeORM's transactions are. */
  readonly manager?: Tx
  /** Runs `work` in a transaction, and commits unless it throws. */
  transaction<Value>(work: (tx: Tx) => Promise<Value>): Promise<Value>
}

interface TypeormQueryRunner {
  readonly isTransactionActive: boolean
}

const createDriver = () =>
  taggedDriver<AnyTransaction>((tx, engine) => {
    // What begins transactions is a database. Of TypeORM, the manager of an open transaction can begin another one within it.
    const { transaction, queryRunner } = tx as { readonly transaction?: unknown; readonly queryRunner?: TypeormQueryRunner }
    if (typeof transaction === 'function' && queryRunner?.isTransactionActive !== true)
      throw noTransaction('with TypeORM, pass the manager of dataSource.transaction(async (manager) => ...)')
    return async (texts, ...values) => rowsOf(await tx.query(numbered(texts, engine), [...values]))
  })

/**
 * Creates an outbox writer for any other library, such as TypeORM. Throws `ConfigurationError` for an invalid schema name.
 *
 * @example
 * const outbox = createOutbox()
 * await dataSource.transaction(async (manager) => {
 *   await manager.insert(Order, { id: 42 })
 *   await outbox.write(manager, [{ eventType: 'OrderCreated', payload: { orderId: 42 } }])
 * })
 */
export const createOutbox = (options?: OutboxOptions): Outbox<AnyTransaction> => outboxOf(createDriver(), options)

/**
 * Creates a consumer's record of the events that it has handled. `outbox migrate --inbox` creates its tables.
 *
 * @example
 * const inbox = createInbox({ consumer: 'stock', database: dataSource })
 * await inbox.handle(event, (manager) => manager.increment(Stock, { sku }, 'reserved', 1))
 */
export const createInbox = <Tx extends AnyTransaction>(options: InboxOptions<AnyDatabase<Tx>>): PrunableInbox<Tx> =>
  inboxOf<Tx, AnyDatabase<Tx>>(createDriver(), options, (database, work) => database.transaction(work), cutOffAny)
