import { text } from '../../store/shared/row.js'
import type { Driver } from '../../store/shared/writing-port.js'
import { inboxOf, type InboxOptions, type PrunableInbox } from '../inbox/inbox.js'
import { outboxOf, type Outbox, type OutboxOptions } from '../writer/outbox.js'
import { taggedDriver } from './tagged.js'
import { cutOffSession } from './cut-off.js'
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

/** Prisma's types do not show `_extensions`. Without it, no extension is detected. */
interface ExtendedTransaction extends PrismaTransaction {
  /** The same transaction without the latest extension. */
  readonly $parent?: ExtendedTransaction
  readonly _extensions?: { getAllQueryCallbacks?(model: string, operation: string): readonly unknown[] }
}

function createDriver(): Driver<PrismaTransaction> {
  const driver = taggedDriver<PrismaTransaction>({
    requireOpen: (tx) => {
      if (typeof tx.$queryRaw !== 'function' || typeof (tx as { readonly $connect?: unknown }).$connect === 'function')
        throw noTransaction('pass the tx of prisma.$transaction(async (tx) => ...)')
    },
    query: (tx, texts, values) => tx.$queryRaw(texts, ...values),
  })
  return {
    ...driver,
    engineOf: async (tx) => {
      const engine = await driver.engineOf(tx)
      const bare = withoutQueryExtensions(tx)
      if (bare === tx) return engine
      // An extension that drops rows makes any server look like MySQL, so this throws unless a row arrives.
      const probe = { sql: 'SELECT version() AS version', repeatable: true }
      if (engine === 'mysql') text((await driver.run(tx, probe))[0] ?? {}, 'version')
      // An extension that wraps each statement in a transaction of its own runs it on another connection.
      const sql = `SELECT CONCAT(${engine === 'mysql' ? 'CONNECTION_ID' : 'pg_backend_pid'}(), '') AS id`
      const connectionOf = async (one: PrismaTransaction) =>
        text((await driver.run(one, { sql, repeatable: true }))[0] ?? {}, 'id')
      if ((await connectionOf(tx)) === (await connectionOf(bare))) return engine
      throw noTransaction('a Prisma extension runs its statements outside of it, so use a client without that extension')
    },
  }
}

function withoutQueryExtensions(tx: ExtendedTransaction): PrismaTransaction {
  const isIntercepted = (tx._extensions?.getAllQueryCallbacks?.('$none', '$queryRaw').length ?? 0) > 0
  const parent = isIntercepted ? tx.$parent : undefined
  return parent === undefined || parent._extensions === tx._extensions ? tx : withoutQueryExtensions(parent)
}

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
  inboxOf<Tx, PrismaDatabase<Tx>>(createDriver(), options, (database, work) => database.$transaction(work), cutOffSession)
