// A part of a failed handler may still be running, as under `Promise.all`, and after the rollback its next statement would commit
// by itself. The connection may also be stuck in a statement, or lead to a server that a failover has made read-only. So it is
// closed, unless it is still in a transaction after the rollback: that one is somebody else's, usually a test's.
import { fieldsOf } from '../inbox/message-content.js'
import { abandoned, closeConnection, refuseStatement } from './cut-off.js'
import { containDeadlocks, IN_TRANSACTION } from './mysql2-status.js'

type Work<Tx, Value> = (tx: Tx) => Promise<Value>
type Query = (statement: unknown, ...more: unknown[]) => Promise<unknown>

/** A connection from a pool of pg or mysql2. */
interface PooledConnection {
  query: Query
  /** Only recent versions of pg have this method. */
  getTransactionStatus?(): string | null
  /** Only the promise API of mysql2 has this member. */
  readonly connection?: { readonly handlePacket?: unknown }
  on(event: 'error', listener: () => void): unknown
  off(event: 'error', listener: () => void): unknown
}

const ROLLBACK_LIMIT_MS = 1_000

/**
 * Runs `work` in the transaction that `begin` opens, and looks after the connection that was taken from a pool for it.
 * `connectionOf` returns undefined if the connection is the caller's, or cannot be reached.
 */
export async function onOwnConnection<Tx, Value>(
  begin: (work: Work<Tx, Value>) => Promise<Value>,
  connectionOf: (tx: Tx) => unknown,
  work: Work<Tx, Value>,
): Promise<Value> {
  let connection: PooledConnection | undefined
  let failure: Failure | undefined
  // A connection that breaks would end the process if nobody listened. The next statement reports it.
  const ignore = () => undefined
  try {
    return await begin(async (tx) => {
      connection = asPooled(connectionOf(tx))
      connection?.on('error', ignore)
      const stopContaining = connection && containDeadlocks(connection)
      try {
        return await work(tx).finally(stopContaining)
      } catch (error) {
        if (connection !== undefined) failure = allowOnlyRollback(connection)
        throw error
      }
    })
  } finally {
    failure?.end('close')
    connection?.off('error', ignore)
  }
}

/** Runs `rollBack`, and closes the connection unless it is still in a transaction. It never throws. */
export async function rollBackNested(connection: unknown, rollBack: () => Promise<unknown>): Promise<'keep' | 'close'> {
  const failure = allowOnlyRollback(connection as PooledConnection)
  await failure.rollBack(rollBack).catch(() => undefined)
  return failure.end('close')
}

interface Failure {
  /** Ends the failure by the state in which `send` leaves the connection. */
  rollBack(send: () => Promise<unknown>): Promise<unknown>
  /** Only the first call has an effect, and all return its outcome. */
  end(outcome: 'keep' | 'close'): 'keep' | 'close'
}

/** Makes the connection refuse the handler's statements. The library learns of the rollback only when its fate is decided. */
function allowOnlyRollback(connection: PooledConnection): Failure {
  const query = connection.query.bind(connection)
  const replaced = ['query', 'execute'].map((name) => [name, Object.getOwnPropertyDescriptor(connection, name)] as const)
  let decided: 'keep' | 'close' | undefined
  let onTimeout: (error: Error) => void = () => undefined
  let onDecided: () => void = () => undefined
  const decision = new Promise<void>((resolve) => (onDecided = resolve))
  const timer = setTimeout(() => {
    end('close')
    onTimeout(abandoned())
  }, ROLLBACK_LIMIT_MS)

  const end: Failure['end'] = (outcome) => {
    if (decided !== undefined) return decided
    clearTimeout(timer)
    for (const [name, own] of replaced) Reflect[own ? 'defineProperty' : 'deleteProperty'](connection, name, own ?? {})
    if (outcome === 'close') closeConnection(connection)
    onDecided()
    return (decided = outcome)
  }
  const isInTransaction = async (): Promise<boolean> => {
    if (connection.getTransactionStatus !== undefined) return connection.getTransactionStatus() === 'T'
    const [{ serverStatus }] = (await query('DO 0')) as [{ readonly serverStatus: number }]
    return (serverStatus & IN_TRANSACTION) !== 0
  }
  let isRollingBack = false
  const rollBack: Failure['rollBack'] = async (send) => {
    if (decided !== undefined) return undefined
    isRollingBack = true
    const decide = async (): Promise<unknown> => {
      const result = await send()
      end((await isInTransaction()) ? 'keep' : 'close')
      return result
    }
    // A closed connection of mysql2 never answers.
    return Promise.race([decide(), new Promise((_, reject) => (onTimeout = reject))]).finally(() => end('close'))
  }
  // The statement may be the library's own, such as a rollback to a savepoint, after whose failure it releases the connection.
  const refuse = () => decision.then(refuseStatement)
  const onlyRollback: Query = (statement, ...more) => {
    const { text, sql = text ?? statement } = fieldsOf(statement)
    const send = () => query(statement, ...more)
    if (isRollingBack) return /^(rollback|release)\b/i.test(String(sql)) ? send() : Promise.reject(abandoned())
    return /^rollback$/i.test(String(sql)) ? rollBack(send) : refuse()
  }

  const canTell = connection.getTransactionStatus !== undefined || connection.connection?.handlePacket !== undefined
  if (canTell) Object.assign(connection, { query: onlyRollback, execute: refuse })
  else end('close')
  return { rollBack, end }
}

function asPooled(connection: unknown): PooledConnection | undefined {
  const { query, release, end, on, off } = fieldsOf(connection)
  return [query, release, end, on, off].every((member) => typeof member === 'function')
    ? (connection as PooledConnection)
    : undefined
}
