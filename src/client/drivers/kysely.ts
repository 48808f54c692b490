import { sql, type Kysely, type Transaction } from 'kysely'
import type { SqlRow } from '../../core/ports/index.js'
import { inboxOf, type InboxOptions, type PrunableInbox } from '../inbox/inbox.js'
import { outboxOf, type Outbox, type OutboxOptions } from '../writer/outbox.js'
import { taggedDriver } from './tagged.js'
import { noTransaction } from './no-transaction.js'

export * from './exports.js'

/** This type accepts any database schema. */
type AnyTransaction = Pick<Transaction<unknown>, 'isTransaction' | 'getExecutor'>

const createDriver = () =>
  taggedDriver<AnyTransaction>((tx) => {
    if (!(tx as Pick<Kysely<unknown>, 'isTransaction'>).isTransaction)
      throw noTransaction('pass the trx of db.transaction().execute(async (trx) => ...)')
    return async (texts, ...values) => (await sql<SqlRow>(texts, ...values).execute(tx)).rows
  })

/**
 * Creates an outbox writer for Kysely. Throws `ConfigurationError` for an invalid schema name.
 *
 * @example
 * const outbox = createOutbox()
 * await db.transaction().execute(async (trx) => {
 *   await trx.insertInto('orders').values({ id: 42 }).execute()
 *   await outbox.write(trx, [{ eventType: 'OrderCreated', payload: { orderId: 42 } }])
 * })
 */
export const createOutbox = (options?: OutboxOptions): Outbox<AnyTransaction> => outboxOf(createDriver(), options)

/**
 * Creates a consumer's record of the events that it has handled. `outbox migrate --inbox` creates its tables.
 *
 * @example
 * const inbox = createInbox({ consumer: 'stock', database: db })
 * await inbox.handle(event, (trx) => trx.updateTable('stock').set({ reserved: true }).where('sku', '=', sku).execute())
 */
export const createInbox = <Tables>(options: InboxOptions<Kysely<Tables>>): PrunableInbox<Transaction<Tables>> =>
  inboxOf<Transaction<Tables>, Kysely<Tables>>(
    createDriver(),
    options,
    (database, work) => database.transaction().execute(work),
    async (trx, abortInDatabase) => {
      await abortInDatabase()
      // The versions of Kysely that refuse late statements give a transaction an executor of its own class.
      return trx.getExecutor().constructor !== options.database.getExecutor().constructor
    },
  )
