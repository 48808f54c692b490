// The server can't make a commit fail on MySQL, or in a PostgreSQL transaction that an error has aborted. In those
// cases, the client intercepts the commit. Other statements still run because the connection might return to its pool
// in a way that we can't see. The same interception tells a running write or handler that its transaction has ended.
import { toFields } from '../../../platform/value-types.js'
import type { EngineName } from '../../../store/shared/engine-name.js'
import { FAILING_SQL } from '../../../store/shared/failed-write.js'
import type { EndWatcher, WriteProgress } from '../../../store/shared/writing-port.js'
import { isPgClient } from './connections.js'
import { parseControl, type ControlStatement } from './control-statement.js'
import { closeConnection } from './cut-off.js'
import { isQueryTimeout } from './query-timeout.js'

type Method = (this: unknown, ...args: unknown[]) => unknown

/** How a kind of connection sends statements. */
interface Protocol {
  /** The methods that can end a transaction. The first one sends our own statements. */
  readonly methods: readonly [string, ...string[]]
  /** Returns the arguments that send `sql` and report its outcome as the intercepted call expects. */
  toArguments(sql: string, interceptedArgs: readonly unknown[]): unknown[]
}

/** Provides a Kysely transaction's connection. */
interface KyselyProvider {
  provideConnection(use: (connection: object) => Promise<void>): Promise<void>
}

/** A running call that the guard notifies of the statements that would undo it. */
export interface Watcher extends EndWatcher {
  /** The savepoint that the latest rollback went back to. */
  rolledBackSavepoint?: string
}

/** The state of an intercepted connection. Concurrent writes share it so that each method is wrapped only once. */
interface Guard {
  /** The running writes and handlers to notify if the transaction ends. */
  readonly writes: Set<Watcher>
  /** Set while a failed write blocks the commit. */
  failure: { readonly engine: EngineName; readonly laterSavepoints: Set<string | undefined> } | undefined
  removeIfUnused(): void
}

/** The guard is stored on the connection because a proxy can give it a new identity on every read. */
const GUARD = Symbol.for('aurora-outbox-relay.commit-guard')

/** These mysql2 methods roll back without sending SQL. */
const RESET_METHODS = ['reset', 'changeUser']

const ignore = (): void => undefined

const PG: Protocol = { methods: ['query'], toArguments: withCallback }
const MYSQL2: Protocol = { methods: ['query', 'execute', ...RESET_METHODS], toArguments: withCallback }
const KYSELY: Protocol = {
  methods: ['executeQuery'],
  toArguments: (sql) => [{ sql, parameters: [], query: { kind: 'RawNode', sqlFragments: [sql], parameters: [] } }],
}

/** Makes the commit on a pg or mysql2 connection fail unless it first rolls back. Returns false for other objects. */
export function blockConnection(client: unknown, engine: EngineName): boolean {
  const found = findProtocol(client)
  if (found !== undefined) {
    block(getGuard(found.connection, found.protocol), engine)
  }
  return found !== undefined
}

/** Makes the commit of a Kysely transaction fail unless it first rolls back. */
export async function blockKysely(provider: KyselyProvider, engine: EngineName): Promise<true> {
  await provider.provideConnection((connection) => {
    block(getGuard(connection, KYSELY), engine)
    return Promise.resolve()
  })
  return true
}

/** Watches a pg or mysql2 connection if its version doesn't report the transaction's status. Returns a stop function. */
export function watchConnection(client: unknown, progress: WriteProgress): () => void {
  const { getTransactionStatus, serverStatus } = toFields(findProtocol(client)?.connection)
  const reportsStatus = getTransactionStatus !== undefined || serverStatus !== undefined
  return reportsStatus ? ignore : watchStatements(client, progress)
}

/** Watches a pg or mysql2 connection, regardless of its version. Returns a stop function. */
export function watchStatements(client: unknown, watcher: Watcher): () => void {
  const found = findProtocol(client)
  return found === undefined ? ignore : watch(getGuard(found.connection, found.protocol), watcher)
}

/** Watches the connection of a Kysely transaction. Resolves to a stop function. */
export async function watchKyselyStatements(provider: KyselyProvider, watcher: Watcher): Promise<() => void> {
  let stop = ignore
  await provider.provideConnection((connection) => {
    stop = watchKyselyConnection(connection, watcher)
    return Promise.resolve()
  })
  return stop
}

/** Watches a Kysely connection, which older versions still provide after a rollback. Returns a stop function. */
export function watchKyselyConnection(connection: object, progress: Watcher): () => void {
  return watch(getGuard(connection, KYSELY), progress)
}

function findProtocol(client: unknown): { connection: object; protocol: Protocol } | undefined {
  // The promise API of mysql2 forwards its calls to an inner connection.
  const inner = [toFields(client)['connection'], client].find((candidate) => 'handlePacket' in toFields(candidate))
  if (inner !== undefined) {
    return { connection: inner as object, protocol: MYSQL2 }
  }
  return isPgClient(client) ? { connection: client as object, protocol: PG } : undefined
}

function withCallback(sql: string, args: readonly unknown[]): unknown[] {
  const { onResult, callback } = toFields(args[0])
  return [sql, [...args, onResult, callback].find((arg) => typeof arg === 'function')]
}

function block(guard: Guard, engine: EngineName): void {
  // A rollback that undoes the first failure also undoes the later ones.
  guard.failure ??= { engine, laterSavepoints: new Set() }
}

function watch(guard: Guard, progress: Watcher): () => void {
  guard.writes.add(progress)
  return () => {
    if (guard.writes.delete(progress)) {
      guard.removeIfUnused()
    }
  }
}

/** Returns the connection's guard, and installs one if necessary. */
function getGuard(connection: object, protocol: Protocol): Guard {
  const existing = Object.getOwnPropertyDescriptor(connection, GUARD)?.value as Guard | undefined
  if (existing !== undefined) {
    return existing
  }

  const guard: Guard = { writes: new Set(), failure: undefined, removeIfUnused }
  Reflect.defineProperty(connection, GUARD, { value: guard, configurable: true })

  const restores = protocol.methods.map((name) =>
    interceptMethod(connection, name, (target, args, proceed) => {
      const statement = RESET_METHODS.includes(name) ? { keyword: 'rollback' } : parseControl(args[0])
      const { keyword } = statement
      const blockedEngine = noteStatement(guard, statement)
      if (blockedEngine === undefined || keyword === 'rollback') {
        return proceed()
      }

      // Not every library rolls back after a failed commit, and MySQL's BEGIN would commit an abandoned transaction.
      const send = (sql: string, callerArgs: readonly unknown[]) =>
        (Reflect.get(target, protocol.methods[0]) as Method).apply(target, protocol.toArguments(sql, callerArgs))
      // If pg's `query_timeout` drops this rollback, the connection's next user would inherit the transaction.
      const closeIfDropped = (error: unknown): void => {
        if (isQueryTimeout(error)) {
          closeConnection(target)
        }
      }
      const rollback = send('ROLLBACK', [closeIfDropped])
      if (rollback instanceof Promise) {
        rollback.catch(ignore)
      }
      return keyword === 'commit' ? send(FAILING_SQL[blockedEngine], args) : proceed()
    }),
  )

  function removeIfUnused(): void {
    if (guard.writes.size > 0 || guard.failure !== undefined) {
      return
    }

    Reflect.deleteProperty(connection, GUARD)
    for (const restore of restores) {
      restore()
    }
  }
  return guard
}

/** Updates the guard for a statement that's about to be sent. Returns the engine if the statement ends a block. */
function noteStatement(guard: Guard, statement: ControlStatement): EngineName | undefined {
  const { keyword, savepoint, startsTransaction = false } = statement
  const { writes, failure } = guard
  if (keyword === 'savepoint' && savepoint !== undefined) {
    failure?.laterSavepoints.add(savepoint)
  }
  if (keyword === undefined || keyword === 'savepoint' || keyword === 'release') {
    return undefined
  }

  // BEGIN counts too because the rollback might have been sent before the write started.
  for (const progress of writes) {
    if (savepoint === undefined) {
      progress.hasLeftTransaction = true
      progress.isInLaterTransaction = startsTransaction
    } else {
      progress.rolledBackSavepoint = savepoint
    }
  }
  if (failure === undefined || failure.laterSavepoints.has(savepoint)) {
    return undefined
  }

  guard.failure = undefined
  guard.removeIfUnused()
  return failure.engine
}

/**
 * Routes a method's calls through `intercept` until you call the returned function. Other code might have wrapped or
 * saved our method by then, so it keeps working and only passes calls through.
 */
function interceptMethod(
  connection: object,
  name: string,
  intercept: (target: object, args: unknown[], proceed: () => unknown) => unknown,
): () => void {
  // Read descriptors because a proxy can return a method that calls this property again.
  const descriptor = Object.getOwnPropertyDescriptor(connection, name)
  const original: unknown = descriptor?.value ?? Reflect.get(Object.getPrototypeOf(connection) as object, name)
  if (typeof original !== 'function') {
    return ignore
  }

  let isActive = true
  const method: Method = function (...args) {
    const proceed = () => (original as Method).apply(this, args)
    return isActive ? intercept(this as object, args, proceed) : proceed()
  }
  Reflect.defineProperty(connection, name, { value: method, writable: true, configurable: true })

  return () => {
    isActive = false
    if (Object.getOwnPropertyDescriptor(connection, name)?.value !== method) {
      return
    }

    if (descriptor === undefined) {
      Reflect.deleteProperty(connection, name)
    } else {
      Reflect.defineProperty(connection, name, descriptor)
    }
  }
}
