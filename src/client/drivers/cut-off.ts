// These functions stop a transaction whose handler has timed out: see `CutOff`. Some read members that a library does not document.
// If a version lacks one, the transaction is aborted in the database, which is as safe but keeps the connection for longer.
import { fieldsOf } from '../inbox/message-content.js'

type Abort = () => Promise<void>

/** Closes a connection of pg or mysql2. The server rolls back, the connection refuses statements, and its pool drops it. */
export function closeConnection(connection: unknown): true {
  const closable = connection as { destroy?(): void; end(done: () => void): void }
  if (closable.destroy === undefined) closable.end(() => undefined)
  else closable.destroy()
  return true
}

/** For a library whose transaction refuses statements once it has ended. The abort covers the time until then. */
export async function abortAndEnd(_tx: unknown, abortInDatabase: Abort): Promise<true> {
  await abortInDatabase()
  return true
}

/** For the transaction of any library, or for the client in one of Drizzle's. */
export async function cutOffAny(tx: unknown, abortInDatabase: Abort): Promise<boolean> {
  const connection = await pooledConnectionOf(tx)
  if (typeof fieldsOf(connection)['end'] === 'function') return closeConnection(connection)
  await abortInDatabase()
  // postgres.js refuses late statements since version 4, whose transactions also have `rollback`.
  return typeof tx === 'function' && 'savepoint' in tx && 'unsafe' in tx && 'rollback' in tx
}

/** A connection outside a pool is not returned, because nothing would replace it. */
async function pooledConnectionOf(tx: unknown): Promise<unknown> {
  if (isKnexTransaction(tx)) {
    const connection = await tx.client.acquireConnection().catch(() => undefined)
    // Knex sets this only when the socket has closed, and until then its pool would hand the connection out again.
    return connection && Object.assign(connection, { __knex__disposed: 'its handler timed out' })
  }
  const { queryRunner, sequelize, connection, release } = fieldsOf(tx)
  if (queryRunner !== undefined) return fieldsOf(queryRunner)['databaseConnection']
  if (sequelize !== undefined) return connection
  return typeof release === 'function' ? tx : undefined
}

function isKnexTransaction(tx: unknown): tx is { readonly client: { acquireConnection(): Promise<object> } } {
  return typeof tx === 'function' && 'isTransaction' in tx && 'client' in tx
}
