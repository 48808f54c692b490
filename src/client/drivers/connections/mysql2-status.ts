import type { Connection, ResultSetHeader } from 'mysql2/promise'
import { findQueuedRollback, ignoreOwnRollback } from './queued-rollback.js'

/** The server reports these status flags in every OK packet. */
export const IN_TRANSACTION = 1
const AUTOCOMMIT = 2
const DEADLOCK = 1213
/**
 * Aurora's transaction timeout is handled as a deadlock because it also rolls back the transaction and keeps the
 * connection.
 */
const TRANSACTION_TIMEOUT = 63952

/** Undocumented members of mysql2's inner connection. Older versions don't have `serverStatus`. */
interface InnerConnection {
  readonly serverStatus?: number
  /** The command that is running, if any. */
  readonly _command: unknown
  /** The queued commands. */
  readonly _commands?: { unshift(command: object): unknown }
  /** Whether the connection has sent its last command. */
  readonly _closing?: boolean
  addCommand: (command: object) => void
  handlePacket(packet?: Packet): void
  query(sql: string, done: () => void): unknown
}

interface Packet {
  readonly buffer?: Buffer
  readonly offset?: number
  isError?(): boolean
}

interface ErrorCount {
  /** The number of errors received from the server. */
  sent: number
  /** The value of `sent` when the server was last asked for its status. */
  checked?: number
  /** Whether the last command that finished had an error. */
  isLatest?: boolean
  /** Called on a deadlock, before the statement's caller receives the error. */
  onDeadlock?: (() => void) | undefined
}

/** Returns whether MySQL rolls back the transaction on this error, so that later statements would autocommit. */
export const rollsBackTransaction = (errorNumber: unknown): boolean =>
  errorNumber === DEADLOCK || errorNumber === TRANSACTION_TIMEOUT

const errorCounts = new WeakMap<InnerConnection, ErrorCount>()

/**
 * Returns whether the next statement would run in a transaction.
 *
 * To save a round trip, this uses the status from the previous response when possible. It queries the server again
 * after any error because errors don't include a status and a deadlock rolls back the transaction.
 */
export async function isInTransaction(tx: Connection): Promise<boolean> {
  const inner = findInnerConnection(tx)
  if (inner?.serverStatus === undefined) {
    return queryIsInTransaction(tx)
  }

  const errors = errorCounts.get(inner) ?? countErrors(inner)
  const { sent } = errors
  if (errors.checked === sent && !inner._command && isOpen(inner.serverStatus)) {
    return true
  }

  const isTransactionOpen = await queryIsInTransaction(tx)
  errors.checked = sent
  return isTransactionOpen
}

/** Returns whether the previous response reported an open transaction, or false if mysql2 doesn't expose the status. */
export const wasInTransaction = (tx: object): boolean =>
  ((findInnerConnection(tx)?.serverStatus ?? 0) & IN_TRANSACTION) !== 0

/** Works like `wasInTransaction`, but returns false after an error, which has no status. Failed DDL still commits. */
export function wasSurelyInTransaction(tx: object): boolean {
  const inner = findInnerConnection(tx)
  return inner !== undefined && errorCounts.get(inner)?.isLatest !== true && wasInTransaction(tx)
}

/** Returns whether the previous response reported autocommit mode. Returns false for other libraries' connections. */
export function wasAutocommitting(connection: unknown): boolean {
  const serverStatus = findInnerConnection(Object(connection) as object)?.serverStatus
  return serverStatus !== undefined && !isOpen(serverStatus)
}

const isOpen = (serverStatus: number): boolean => (serverStatus & (IN_TRANSACTION | AUTOCOMMIT)) !== AUTOCOMMIT

/** Works like `isInTransaction`, but always takes a round trip. */
export async function queryIsInTransaction(tx: Connection): Promise<boolean> {
  const [{ serverStatus }] = await tx.query<ResultSetHeader>('DO 0')
  return isOpen(serverStatus)
}

/**
 * Prevents a handler's statements from autocommitting after a deadlock rolls back its transaction. Until you call the
 * returned function, they run in a new transaction, which the inbox rolls back because the event's record is missing.
 * Has no effect unless `connection` is a mysql2 connection.
 *
 * Pass `isOwned` if the library can end the transaction and release the connection before you call that function.
 * Otherwise, we could start a transaction that the connection's next user never ends.
 */
export function containDeadlocks(connection: object, isOwned: () => boolean = () => true): () => void {
  const inner = findInnerConnection(connection) ?? findInnerConnection({ connection })
  if (inner === undefined) {
    return () => undefined
  }

  const errors = errorCounts.get(inner) ?? countErrors(inner)
  const onDeadlock = (): void => {
    // After an implicit commit, a new transaction would expose the next statements to another deadlock.
    if (!wasAutocommitting({ connection: inner }) && (isOwned() || findQueuedRollback(inner) !== undefined)) {
      rollBackFirst(inner)
    }
  }

  errors.onDeadlock = onDeadlock
  return () => {
    // Another handler might have the connection by now.
    if (errors.onDeadlock === onDeadlock) {
      errors.onDeadlock = undefined
    }
  }
}

/**
 * Queues a rollback ahead of any waiting statements, for example from `Promise.all`. After `end()`, mysql2 still sends
 * those statements but its own `addCommand` refuses new ones.
 */
function rollBackFirst(inner: InnerConnection): void {
  const { addCommand, _commands: queue, _closing: isClosed } = inner
  if (isClosed === true) {
    return
  }

  if (queue !== undefined) {
    inner.addCommand = (command) => {
      queue.unshift(command)
      ignoreOwnRollback(command)
    }
  }
  try {
    inner.query('ROLLBACK AND CHAIN', () => undefined)
  } finally {
    inner.addCommand = addCommand
  }
}

/** Returns undefined if this version of mysql2 doesn't have the required members. */
function findInnerConnection(tx: object): InnerConnection | undefined {
  const { connection } = tx as { readonly connection?: Partial<InnerConnection> }
  return typeof connection?.handlePacket === 'function' && '_command' in connection
    ? (connection as InnerConnection)
    : undefined
}

/** Observes incoming packets without modifying them because mysql2 reports errors only to the statement's caller. */
function countErrors(inner: InnerConnection): ErrorCount {
  const errors: ErrorCount = { sent: 0 }
  const handlePacket = inner.handlePacket.bind(inner)

  inner.handlePacket = (packet) => {
    const isError = packet !== undefined && packet.isError?.() !== false
    if (isError) {
      errors.sent++
    }
    if (isDeadlock(packet)) {
      errors.onDeadlock?.()
    }

    const command = inner._command
    handlePacket(packet)
    if (packet !== undefined && inner._command !== command) {
      errors.isLatest = isError
    }
  }

  errorCounts.set(inner, errors)
  return errors
}

/**
 * Reads the error number directly after the packet's marker byte because mysql2's own method would consume the packet.
 */
const isDeadlock = (packet: Packet | undefined): boolean =>
  packet?.isError?.() === true &&
  packet.offset !== undefined &&
  rollsBackTransaction(packet.buffer?.readUInt16LE(packet.offset + 1))
