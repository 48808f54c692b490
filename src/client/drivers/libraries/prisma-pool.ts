// Prisma 6 and 7 don't expose a transaction's connection, so we watch every connection in the adapter's pool instead.
// See `query-timeout.ts`. The adapter only reveals a pool that was passed to it, or one that it hasn't created yet.
import { processWide } from '../../../platform/process-wide.js'
import { toFields } from '../../../platform/value-types.js'
import { isQueryTimeout, warnAboutHiddenConnection, watchRollbacks } from '../connections/query-timeout.js'

/** The undocumented members of a client's `_engineConfig`, which its extensions and transactions share. */
interface EngineConfig {
  readonly adapter?: PgAdapter
  readonly logEmitter: { on(event: 'error', listener: (entry: { readonly message: string }) => void): unknown }
}

interface PgAdapter {
  readonly provider: string
  readonly adapterName: string
  readonly config?: { readonly query_timeout?: number; readonly statement_timeout?: number }
  readonly externalPool?: PgPool | null
  connect(...args: unknown[]): Promise<{ underlyingDriver?(): PgPool }>
}

interface PgPool {
  readonly _clients?: readonly object[]
  on(event: 'connect', listener: (client: object) => void): unknown
}

const watchedAdapters = processWide('prisma-adapters', () => new WeakSet<object>())
const watchedPools = processWide('prisma-pools', () => new WeakSet<object>())

/** Like `watchPrismaPool`, but doesn't trigger a proxy that creates its client on first use. */
export function watchPrismaPoolIfCreated(database: unknown): void {
  try {
    // Both plain and extended clients have this member.
    if (Object.hasOwn(database as object, '_extensions')) {
      watchPrismaPool(database)
    }
  } catch {
    // `handle` reports an unusable database.
  }
}

/** Closes the pool's connections if their rollbacks time out. Accepts a client or a transaction, and never throws. */
export function watchPrismaPool(client: unknown): void {
  try {
    const { adapter, logEmitter } = (client as { readonly _engineConfig: EngineConfig })._engineConfig
    if (adapter?.provider !== 'postgres' || watchedAdapters.has(adapter)) {
      return
    }

    watchedAdapters.add(adapter)
    if (adapter.externalPool) {
      watchPool(adapter.externalPool)
    } else {
      watchNextPool(adapter, logEmitter)
    }
  } catch {
    // This is Prisma 8, a wrapper or a test double.
  }
}

function watchPool(pool: PgPool): void {
  // Multiple adapters can share a pool, for example if an app creates a client per request or tenant.
  if (watchedPools.has(pool)) {
    return
  }

  watchedPools.add(pool)
  for (const client of pool._clients ?? []) {
    watchRollbacks(client)
  }
  pool.on('connect', watchRollbacks)
}

/** Warns about timeouts until the pg adapter creates a pool, which never happens if Prisma is already connected. */
function watchNextPool(adapter: PgAdapter, logEmitter: EngineConfig['logEmitter']): void {
  let isWatching = false
  if (adapter.adapterName === '@prisma/adapter-pg') {
    const connect = adapter.connect.bind(adapter)
    adapter.connect = async (...args) => {
      const connected = await connect(...args)
      const pool = connected.underlyingDriver?.()
      if (typeof toFields(pool)['on'] === 'function') {
        watchPool(pool as PgPool)
        isWatching = true
      }
      return connected
    }
  }

  const { query_timeout: queryTimeoutMs = 0, statement_timeout: statementTimeoutMs = 0 } = adapter.config ?? {}
  const isCanceledInTime = statementTimeoutMs > 0 && statementTimeoutMs <= queryTimeoutMs
  // Listen to the log because a handler might catch the timeout of a nested transaction.
  logEmitter.on('error', ({ message }) => {
    if (!isWatching && !isCanceledInTime && isQueryTimeout(new Error(message))) {
      warnAboutHiddenConnection()
    }
  })
}
