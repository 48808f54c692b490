// These functions stop a transaction after its handler times out. See `CutOff`. Some rely on undocumented library
// members. If a member is missing, they abort the transaction in the database, which is equally safe but holds the
// connection longer.
import { OutboxError } from '../../../core/model/errors.js'
import { toFields } from '../../../platform/value-types.js'
import type { CutOffResult, EndSession } from '../../inbox/attempt.js'

/**
 * Closes a pg or mysql2 connection. The server rolls back, further statements fail, and the pool drops the connection.
 */
export function closeConnection(connection: unknown): void {
  const closable = connection as { destroy?(): void; end(done: () => void): void }
  // Knex only notices when the socket closes, and its pool could reuse the connection in the meantime.
  if ('__knexUid' in closable) {
    Object.assign(closable, { __knex__disposed: 'the inbox closed it' })
  }

  if (closable.destroy === undefined) {
    closable.end(() => undefined)
  } else {
    spareQueuedEnd(connection)
    closable.destroy()
  }
}

/** Keeps mysql2 from failing a `pool.end()` that waits behind the statements of a connection that we close. */
function spareQueuedEnd(connection: unknown): void {
  const { _commands: queue } = toFields(toFields(connection)['connection'] ?? connection)
  const command = (queue as Mysql2Queue | undefined)?.peekAt(-1)

  if (command?.constructor.name === 'Quit') {
    const { onResult } = command
    command.onResult = () => onResult?.()
  }
}

interface Mysql2Queue {
  peekAt(index: number): { onResult?: () => void } | undefined
}

export const createAbandonedError = (): Error =>
  new OutboxError('TransactionOver', 'the inbox has abandoned this transaction')

export function throwAbandonedError(): never {
  throw createAbandonedError()
}

/** Stops a transaction by closing its pg or mysql2 connection. */
export async function cutOffConnection(connection: unknown, endSession: EndSession): Promise<CutOffResult> {
  const close = () => {
    closeConnection(connection)
    failPendingStatements(connection)
  }
  await endSession({ close })
  return 'refusing'
}

/** After a mysql2 connection closes, a killed statement never settles. Fail it so that the handler doesn't hang. */
function failPendingStatements(connection: unknown): void {
  const inner = (toFields(connection)['connection'] ?? connection) as Partial<Mysql2Connection>
  if (inner.handlePacket === undefined) {
    return
  }

  inner.on?.('error', () => undefined)
  inner.stream?.destroy(createAbandonedError())
}

interface Mysql2Connection {
  readonly handlePacket: unknown
  readonly stream: { destroy(error: Error): void }
  on(event: 'error', listener: () => void): void
}

/** Terminates the session. The library must tolerate this and must reject statements on a finished transaction. */
export async function cutOffSession(_tx: unknown, endSession: EndSession): Promise<CutOffResult> {
  await endSession({})
  return 'refusing'
}

/** Detects the library and stops its transaction. For Drizzle, pass the transaction's underlying client. */
export async function cutOffAny(tx: unknown, endSession: EndSession, handler: Promise<unknown>): Promise<CutOffResult> {
  if (isOutsidePool(tx)) {
    return 'running'
  }

  const connection = await findLibraryConnection(tx)
  if (typeof toFields(connection)['end'] === 'function') {
    return cutOffConnection(connection, endSession)
  }

  // postgres.js rejects late statements starting with version 4, which is recognizable by its `rollback` method.
  if (typeof tx === 'function' && 'savepoint' in tx && 'unsafe' in tx && 'rollback' in tx) {
    return cutOffSession(tx, endSession)
  }
  if (isMikroOrmOnKysely(tx)) {
    return cutOffMikroOrm(tx, endSession)
  }
  if (isPlainWrapper(tx)) {
    return cutOffWrapper(tx, handler)
  }

  await endSession({ how: 'abort' })
  return 'aborted'
}

interface PlainWrapper {
  readonly query: (sql: string, parameters: unknown[]) => PromiseLike<unknown>
}

function isPlainWrapper(tx: unknown): tx is PlainWrapper {
  const { query, queryRunner } = toFields(tx)
  return typeof query === 'function' && queryRunner === undefined
}

/**
 * Rolls back without closing anything because the wrapper might have only one connection. The chained transaction
 * captures any statement that bypasses `tx.query`, and the wrapper rolls it back after the handler returns.
 */
async function cutOffWrapper(tx: PlainWrapper, handler: Promise<unknown>): Promise<CutOffResult> {
  const query = tx.query.bind(tx)

  // Allow rollbacks, and allow all statements after the handler returns, because the wrapper might reuse this object.
  let hasReturned = false
  void handler.then(() => (hasReturned = true))
  const guardedQuery: PlainWrapper['query'] = (sql, ...rest) =>
    hasReturned || /^rollback( and chain)?$/i.test(sql) ? query(sql, ...rest) : Promise.reject(createAbandonedError())
  Reflect.set(tx, 'query', guardedQuery)

  try {
    await query('ROLLBACK AND CHAIN', [])
    return 'rolled-back'
  } catch {
    return 'running'
  }
}

/**
 * Detects a standalone pg or mysql2 connection. It can't be replaced if we close it, and it can't provide a second
 * session.
 */
function isOutsidePool(tx: unknown): boolean {
  const { end, connection } = toFields(tx)
  // Check the inner connection because every mysql2 promise wrapper has `release`, even outside a pool.
  const { release } = toFields(toFields(connection)['handlePacket'] === undefined ? tx : connection)
  return typeof end === 'function' && release === undefined
}

/** Returns the pooled connection that a transaction runs on, if its library exposes it. */
export async function findLibraryConnection(tx: unknown): Promise<unknown> {
  if (isKnexTransaction(tx)) {
    return tx.client.acquireConnection().catch(() => undefined)
  }

  const { queryRunner, sequelize, connection, release } = toFields(tx)
  if (queryRunner !== undefined) {
    return toFields(queryRunner)['databaseConnection']
  }
  if (sequelize !== undefined) {
    return connection
  }
  return typeof release === 'function' ? tx : undefined
}

function isKnexTransaction(tx: unknown): tx is { readonly client: { acquireConnection(): Promise<object> } } {
  return typeof tx === 'function' && 'isTransaction' in tx && 'client' in tx
}

interface MikroOrmManager {
  getTransactionContext(): { getExecutor(): KyselyProvider }
  getConnection(): object
}

export function isMikroOrmOnKysely(tx: unknown): tx is MikroOrmManager {
  return toFields((tx as Partial<MikroOrmManager> | undefined)?.getTransactionContext?.())['isRolledBack'] === false
}

async function cutOffMikroOrm(em: MikroOrmManager, endSession: EndSession): Promise<CutOffResult> {
  const provider = em.getTransactionContext().getExecutor()
  // Terminate the session only if MikroORM listens for pg connection errors. Otherwise, the error would crash the
  // process.
  const endMethod = await endSession({ how: 'handlePoolErrors' in em.getConnection() ? 'terminate' : 'abort' })

  // Reject late statements, which MikroORM would run even during a rollback. Also suppress rollback errors, which would
  // make MikroORM leak the connection.
  await interceptUntilRollback(provider, async (send, isRollback) => {
    if (!isRollback) {
      throwAbandonedError()
    }

    // A nested transaction isn't notified of the rollback and can outlive the handler, so block its statements
    // permanently.
    if (endMethod === 'abort') {
      provider.provideConnection(() => new Promise(() => undefined)).catch(() => undefined)
    }
    return send().catch(() => ({ rows: [] }))
  })
  return endMethod === 'abort' ? 'aborted' : 'refusing'
}

interface KyselyConnection {
  executeQuery(query: { readonly sql: string }, ...options: never[]): Promise<unknown>
}

/** Provides a transaction's connection to one caller at a time. */
export interface KyselyProvider {
  provideConnection(use: (connection: KyselyConnection) => Promise<void>): Promise<void>
}

/** Routes all statements in a Kysely transaction through `intercept`, up to and including the rollback. */
export async function interceptUntilRollback(
  provider: KyselyProvider,
  intercept: (send: () => Promise<unknown>, isRollback: boolean) => Promise<unknown>,
): Promise<void> {
  await provider.provideConnection((connection) => {
    const executeQuery = connection.executeQuery.bind(connection)
    connection.executeQuery = (query, ...options) => {
      const isRollback = query.sql === 'rollback'
      return intercept(() => executeQuery(query, ...options), isRollback).finally(() => {
        if (isRollback) {
          connection.executeQuery = executeQuery
        }
      })
    }
    return Promise.resolve()
  })
}
