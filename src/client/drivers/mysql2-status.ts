import type { Connection, ResultSetHeader } from 'mysql2/promise'

/** The server reports these status flags in every OK packet. */
export const IN_TRANSACTION = 1
const AUTOCOMMIT = 2
const DEADLOCK = 1213
/** Aurora's transaction timeout is handled as a deadlock because it also rolls back the transaction and keeps the connection. */
const TRANSACTION_TIMEOUT = 63952

/** These members of mysql2's inner connection are not documented, and older versions lack `serverStatus`. */
interface InnerConnection {
  readonly serverStatus?: number
  /** The command that is running, if any. */
  readonly _command: unknown
  /** The commands that wait for it. */
  readonly _commands?: { peekBack(): unknown; pop(): unknown; unshift(command: unknown): unknown }
  handlePacket(packet?: Packet): void
  query(sql: string, done: () => void): unknown
}

interface Packet {
  readonly buffer?: Buffer
  readonly offset?: number
  isError?(): boolean
}

interface ErrorCount {
  /** The errors that the server has sent. */
  sent: number
  /** The value of `sent` when the server was last asked for its status. */
  checked?: number
  /** Runs before the statement's caller learns of a deadlock. */
  onDeadlock?: (() => void) | undefined
}

const errorCounts = new WeakMap<InnerConnection, ErrorCount>()

/**
 * Tells whether the next statement would run in a transaction.
 *
 * Asking the server costs a round trip, so this uses the status of the previous response where it can. An error carries no status,
 * and a deadlock ends the transaction, so the server is asked again after any error.
 */
export async function isInTransaction(tx: Connection): Promise<boolean> {
  const inner = innerConnectionOf(tx)
  if (inner?.serverStatus === undefined) return askServer(tx)

  const errors = errorCounts.get(inner) ?? countErrors(inner)
  const { sent } = errors
  if (errors.checked === sent && !inner._command && isOpen(inner.serverStatus)) return true
  const answer = await askServer(tx)
  errors.checked = sent
  return answer
}

/** Tells whether the previous response came from within a transaction. It is false if this version of mysql2 does not say. */
export const wasInTransaction = (tx: Connection): boolean => ((innerConnectionOf(tx)?.serverStatus ?? 0) & IN_TRANSACTION) !== 0

const isOpen = (serverStatus: number): boolean => (serverStatus & (IN_TRANSACTION | AUTOCOMMIT)) !== AUTOCOMMIT

/** Works like `isInTransaction`, but always takes a round trip. */
export async function askServer(tx: Connection): Promise<boolean> {
  const [{ serverStatus }] = await tx.query<ResultSetHeader>('DO 0')
  return isOpen(serverStatus)
}

/**
 * A deadlock rolls the transaction back, and each later statement of a handler would then commit by itself. Until the returned
 * function is called, they run in a new transaction instead, which the inbox rolls back because it lacks the event's record.
 * This does nothing unless `connection` is one of mysql2.
 */
export function containDeadlocks(connection: object): () => void {
  const inner = innerConnectionOf(connection) ?? innerConnectionOf({ connection })
  if (inner === undefined) return () => undefined
  const errors = errorCounts.get(inner) ?? countErrors(inner)
  errors.onDeadlock = () => {
    const command = inner.query('ROLLBACK AND CHAIN', () => undefined)
    // It must come before the statements that are already waiting, as under `Promise.all`.
    const waiting = inner._commands
    if (waiting !== undefined && waiting.peekBack() === command) waiting.unshift(waiting.pop())
  }
  return () => (errors.onDeadlock = undefined)
}

/** Returns undefined if this version of mysql2 lacks one of the required members. */
function innerConnectionOf(tx: object): InnerConnection | undefined {
  const { connection } = tx as { readonly connection?: Partial<InnerConnection> }
  return typeof connection?.handlePacket === 'function' && '_command' in connection ? (connection as InnerConnection) : undefined
}

/** mysql2 passes an error only to the statement's caller, so this looks at the packets on their way. It changes none. */
function countErrors(inner: InnerConnection): ErrorCount {
  const errors: ErrorCount = { sent: 0 }
  const handlePacket = inner.handlePacket.bind(inner)
  inner.handlePacket = (packet) => {
    if (packet !== undefined && packet.isError?.() !== false) errors.sent++
    if (isDeadlock(packet)) errors.onDeadlock?.()
    handlePacket(packet)
  }
  errorCounts.set(inner, errors)
  return errors
}

/** An error's number follows the byte that marks its packet. mysql2's own method would consume the packet. */
const isDeadlock = (packet: Packet | undefined): boolean =>
  packet?.isError?.() === true &&
  packet.offset !== undefined &&
  [DEADLOCK, TRANSACTION_TIMEOUT].includes(packet.buffer?.readUInt16LE(packet.offset + 1) ?? 0)
