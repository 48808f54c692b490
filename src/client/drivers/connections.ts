import type { askServer } from './mysql2-status.js'
import { noTransaction } from './no-transaction.js'

/** The members by which the pools and connections of `pg` and `mysql2` are recognised. */
interface PoolOrConnection {
  readonly totalCount?: unknown
  readonly getConnection?: unknown
  readonly end?: unknown
  /** Older versions of pg lack this method. */
  getTransactionStatus?(): string | null
  readonly beginTransaction?: unknown
  readonly connection?: { readonly handlePacket?: unknown }
}

/**
 * Throws for a pool of `pg` or `mysql2`, and for one of their connections outside a transaction. Anything else passes.
 * `isInTransaction` finds out the status of a connection of `mysql2`.
 */
export async function refuseIdleConnection(client: unknown, instead: string, isInTransaction: typeof askServer): Promise<void> {
  const known = (client ?? {}) as PoolOrConnection
  const isIdle =
    known.totalCount !== undefined ||
    (known.getConnection !== undefined && known.end !== undefined) ||
    known.getTransactionStatus?.() === 'I' ||
    (known.beginTransaction !== undefined &&
      known.connection?.handlePacket !== undefined &&
      !(await isInTransaction(client as Parameters<typeof isInTransaction>[0])))
  if (isIdle) throw noTransaction(instead)
}
