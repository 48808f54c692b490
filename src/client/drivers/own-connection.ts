import { fieldsOf } from '../inbox/message-content.js'
import { closeConnection } from './cut-off.js'

type Work<Tx, Value> = (tx: Tx) => Promise<Value>

/** A connection from a pool of pg or mysql2. */
interface PooledConnection {
  on(event: 'error', listener: () => void): unknown
  off(event: 'error', listener: () => void): unknown
}

/**
 * Runs `work` in the transaction that `begin` opens, and looks after the connection that was taken from a pool for it.
 * `connectionOf` returns undefined if the connection is the caller's, or cannot be reached.
 *
 * If `work` throws, the connection is closed before the library can roll back. A part of the handler may still be running, as
 * under `Promise.all`, and its next statement would commit by itself. The connection may also be stuck in a statement whose
 * client timed out, or lead to a server that a failover has made read-only.
 */
export async function onOwnConnection<Tx, Value>(
  begin: (work: Work<Tx, Value>) => Promise<Value>,
  connectionOf: (tx: Tx) => unknown,
  work: Work<Tx, Value>,
): Promise<Value> {
  let connection: PooledConnection | undefined
  // A connection that breaks would end the process if nobody listened. The next statement reports it.
  const ignore = () => undefined
  try {
    return await begin(async (tx) => {
      connection = asPooled(connectionOf(tx))
      connection?.on('error', ignore)
      try {
        return await work(tx)
      } catch (error) {
        if (connection !== undefined) closeConnection(connection)
        throw error
      }
    })
  } finally {
    connection?.off('error', ignore)
  }
}

function asPooled(connection: unknown): PooledConnection | undefined {
  const { release, end, on, off } = fieldsOf(connection)
  return [release, end, on, off].every((member) => typeof member === 'function') ? (connection as PooledConnection) : undefined
}
