// Kysely queues a transaction's statements, but many versions send the rollback ahead of that queue and then still run
// the queued statements. A write only gets to see its connection when its turn comes, which can be after the next
// transaction has begun. We therefore observe Kysely's drivers, which are the only code that knows the connection.
import { MysqlDriver, PostgresDriver, type DatabaseConnection, type Driver, type QueryExecutor } from 'kysely'
import { processWide } from '../../../platform/process-wide.js'
import type { WriteProgress } from '../../../store/shared/writing-port.js'
import { watchKyselyConnection } from '../connections/block-until-rollback.js'
import { noTransaction } from '../../../store/shared/no-transaction.js'

/** Numbers every BEGIN and rollback, and keeps each connection's latest number. */
const boundaries = processWide('kysely-boundaries', () => ({
  count: 0,
  latest: new WeakMap<DatabaseConnection, number>(),
  observedDrivers: new WeakSet<Driver>(),
}))

interface Watch {
  /** The count of boundaries when the first of the writes started. */
  readonly startedAt: number
  /** The running writes. Each one gets a stop function once we've seen the connection. */
  readonly writes: Map<WriteProgress, (() => void) | undefined>
}

const watches = new WeakMap<object, Watch>()

/** Notices whether `trx` ends from now on, until you call the returned function. */
export function watchKysely(trx: object, progress: WriteProgress): () => void {
  observeDriver(PostgresDriver.prototype)
  observeDriver(MysqlDriver.prototype)

  const watch: Watch = watches.get(trx) ?? { startedAt: boundaries.count, writes: new Map() }
  watches.set(trx, watch)
  watch.writes.set(progress, undefined)

  return () => {
    watch.writes.get(progress)?.()
    watch.writes.delete(progress)
    if (watch.writes.size === 0) {
      watches.delete(trx)
    }
  }
}

/** Returns an executor that doesn't provide the connection if a watched `trx` has rolled back by its turn. */
export function untilRollback(trx: object, executor: QueryExecutor): QueryExecutor {
  const watch = watches.get(trx)
  if (watch === undefined) {
    return executor
  }

  return executor.withConnectionProvider({
    provideConnection: (use) =>
      executor.provideConnection((connection) => {
        checkTurn(watch, connection)
        return use(connection)
      }),
  })
}

function checkTurn({ startedAt, writes }: Watch, connection: DatabaseConnection): void {
  if ((boundaries.latest.get(connection) ?? 0) > startedAt) {
    throw noTransaction('it ended while write was running, so await write before you commit or roll back')
  }

  // Other dialects, and other copies of Kysely, have drivers that we don't know.
  for (const [progress, stop] of writes) {
    writes.set(progress, stop ?? watchKyselyConnection(connection, progress))
  }
}

/** Only records the calls. BEGIN counts too because the transaction might have committed, or rolled back earlier. */
function observeDriver(driver: Driver): void {
  if (boundaries.observedDrivers.has(driver)) {
    return
  }

  boundaries.observedDrivers.add(driver)
  for (const name of ['beginTransaction', 'rollbackTransaction'] as const) {
    const original = Reflect.get(driver, name) as (...args: unknown[]) => Promise<void>
    driver[name] = function (this: Driver, connection: DatabaseConnection, ...rest: unknown[]) {
      boundaries.count++
      boundaries.latest.set(connection, boundaries.count)
      return original.call(this, connection, ...rest)
    }
  }
}
