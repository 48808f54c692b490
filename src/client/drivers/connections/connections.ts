import { wasAutocommitting, type queryIsInTransaction } from './mysql2-status.js'
import { noTransaction } from '../../../store/shared/no-transaction.js'

/** The members that identify `pg` and `mysql2` pools and connections. */
interface PoolOrConnection {
  readonly totalCount?: unknown
  readonly getConnection?: unknown
  readonly end?: unknown
  /** Not available in older versions of pg. */
  getTransactionStatus?(): string | null
  readonly escapeIdentifier?: unknown
  readonly beginTransaction?: unknown
  readonly connection?: { readonly handlePacket?: unknown }
}

/**
 * Throws if `client` is a `pg` or `mysql2` pool, or a connection without an open transaction. Other clients are
 * accepted. `isInTransaction` is used only for `mysql2` connections.
 */
export async function checkOpenTransaction(
  client: unknown,
  advice: string,
  isInTransaction: typeof queryIsInTransaction,
): Promise<void> {
  const members = (client ?? {}) as PoolOrConnection
  const isIdle =
    members.totalCount !== undefined ||
    (members.getConnection !== undefined && members.end !== undefined) ||
    members.getTransactionStatus?.() === 'I' ||
    (isMysql2Connection(client) && !(await isInTransaction(client as Parameters<typeof isInTransaction>[0])))
  if (isIdle) {
    throw noTransaction(advice)
  }
}

/** Returns whether the value is a single pg connection. */
export const isPgClient = (client: unknown): boolean =>
  typeof (Object(client) as PoolOrConnection).escapeIdentifier === 'function'

/** Returns whether the value is a single connection from `mysql2/promise`. */
export function isMysql2Connection(client: unknown): boolean {
  const members = Object(client) as PoolOrConnection
  return members.beginTransaction !== undefined && members.connection?.handlePacket !== undefined
}

/** Returns whether a pg or mysql2 connection's previous response reported that no transaction is open. */
export const wasIdle = (client: unknown): boolean =>
  (Object(client) as PoolOrConnection).getTransactionStatus?.() === 'I' || wasAutocommitting(client)
