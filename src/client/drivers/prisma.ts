import { inboxOf, type InboxOptions, type PrunableInbox } from '../inbox/inbox.js'
import { outboxOf, type Outbox, type OutboxOptions } from '../writer/outbox.js'
import { rowsOf, taggedDriver } from './tagged.js'
import { abortAndEnd } from './cut-off.js'
import { noTransaction } from './no-transaction.js'

export * from './exports.js'

/** Describes the part of a generated Prisma client that this driver uses. */
export interface PrismaTransaction {
  /** Runs one statement in the transaction. */
  $queryRaw(texts: TemplateStringsArray, ...values: readonly unknown[]): PromiseLike<unknown>
}

/** The part of a Prisma client that the inbox uses. */
export interface PrismaDatabase<Tx> {
  /** Runs `work` in an interactive transaction, and commits unless it throws. */
  $transaction<Value>(work: (tx: Tx) => Promise<Value>): Promise<Value>
}

const createDriver = () =>
  taggedDriver<PrismaTransaction>((tx) => {
    if (typeof (tx as { readonly $connect?: unknown }).$connect === 'function')
      throw noTransaction('pass the tx of prisma.$transaction(async (tx) => ...)')
    return async (texts, ...values) => rowsOf(await tx.$queryRaw(texts, ...values))
  })

/**
 * Creates an outbox writer for Prisma. Throws `ConfigurationError` for an invalid schema name.
 *
 * @example
 * const outbox = createOutbox()
 * await prisma.$transaction(async (tx) => {
 *   await tx.order.create({ data: { id: 42 } })
 *   await outbox.write(tx, [{ eventType: 'OrderCreated', payload: { orderId: 42 } }])
 * })
 */
export const createOutbox = (options?: OutboxOptions): Outbox<PrismaTransaction> => outboxOf(createDriver(), options)

/**
 * Creates a consumer's record of the events that it has handled. `outbox migrate --inbox` creates its tables.
 *
 * @example
 * const inbox = createInbox({ consumer: 'stock', database: prisma })
 * await inbox.handle(event, (tx) => tx.stock.update({ where: { sku }, data: { reserved: { increment: 1 } } }))
 */
export const createInbox = <Tx extends PrismaTransaction>(options: InboxOptions<PrismaDatabase<Tx>>): PrunableInbox<Tx> =>
  inboxOf<Tx, PrismaDatabase<Tx>>(createDriver(), options, (database, work) => database.$transaction(work), abortAndEnd)
