// Queues the transactions on a single connection. If they overlapped, they would commit or roll back each other.
import { createSerializer } from '../../../db/shared/transaction.js'
import { findBuiltinModule } from '../../../platform/node-process.js'
import { processWide } from '../../../platform/process-wide.js'
import { toFields } from '../../../platform/value-types.js'

type Enqueue = ReturnType<typeof createSerializer>

/** A transaction's exclusive use of a connection. */
interface Turn {
  readonly connection: object
  /** Queues the transactions that this transaction's handler starts. In the main queue, they would deadlock. */
  readonly enqueueNested: Enqueue
  isOpen: boolean
}

/** An `AsyncLocalStorage` for the turns that the calling code runs in. */
interface TurnStorage {
  getStore(): readonly Turn[] | undefined
  run<Value>(turns: readonly Turn[], work: () => Value): Value
}

interface AsyncHooks {
  readonly AsyncLocalStorage: new () => TurnStorage
}

interface SharedState {
  readonly queues: WeakMap<object, Enqueue>
  /** All connections share one storage. */
  readonly turns: TurnStorage | undefined
}

function getSharedState(): SharedState {
  return processWide('connection-turns', () => {
    const hooks = findBuiltinModule('node:async_hooks') as AsyncHooks | undefined
    return { queues: new WeakMap<object, Enqueue>(), turns: hooks && new hooks.AsyncLocalStorage() }
  })
}

/** Returns whether `queueTransaction` runs this client's transactions one at a time. */
export function isQueued(client: unknown): boolean {
  return findConnection(client) !== undefined && getSharedState().turns !== undefined
}

/**
 * Runs `transaction` after all earlier ones if `client` is a pg or mysql2 connection, and otherwise immediately.
 * A savepoint skips the connection's main queue because its `parent` transaction already has the connection.
 */
export function queueTransaction<Value>(
  client: unknown,
  transaction: () => Promise<Value>,
  parent?: object,
): Promise<Value> {
  const connection = findConnection(client)
  const { queues, turns } = getSharedState()
  if (connection === undefined || turns === undefined) {
    return transaction()
  }

  const scope = parent === undefined ? connection : getSavepointScope(parent)
  const mainQueue = queues.get(scope) ?? createSerializer()
  queues.set(scope, mainQueue)

  const outerTurns = (turns.getStore() ?? []).filter(({ isOpen }) => isOpen)
  const enqueue = outerTurns.findLast((outer) => outer.connection === connection)?.enqueueNested ?? mainQueue

  const turn: Turn = { connection, enqueueNested: createSerializer(), isOpen: true }
  const result = enqueue(async () => {
    try {
      return await turns.run([...outerTurns, turn], transaction)
    } finally {
      turn.isOpen = false
    }
  })

  // Make the next transaction also wait for nested transactions that outlive this one.
  void enqueue(() => turn.enqueueNested(() => Promise.resolve()))
  return result
}

/**
 * Returns the key of a Drizzle transaction's savepoint queue. `parent` alone isn't enough because it can be a proxy for
 * each request's transaction. Its session identifies one use of a pooled connection.
 */
function getSavepointScope(parent: object): object {
  const { session } = toFields(parent)
  // A tracing proxy can wrap the session again on every read, so each call would get a separate queue.
  if (typeof session !== 'object' || session === null || session !== toFields(parent)['session']) {
    return parent
  }

  const scopesBySession = processWide('savepoint-scopes', () => new WeakMap<object, WeakMap<object, object>>())
  const scopes = scopesBySession.get(session) ?? new WeakMap<object, object>()
  scopesBySession.set(session, scopes)

  const scope = scopes.get(parent) ?? {}
  scopes.set(parent, scope)
  return scope
}

function findConnection(client: unknown): object | undefined {
  const { connectionParameters, connection = client } = toFields(client)
  const isPg = connectionParameters !== undefined
  if (isPg) {
    return client as object
  }

  // Return mysql2's inner connection because it can have multiple promise wrappers.
  return toFields(connection)['handlePacket'] === undefined ? undefined : (connection as object)
}
