// Adapts each of the library's drivers to run plans.
import { setTimeout as sleep } from 'node:timers/promises'
import {
  BeginTransactionCommand,
  CommitTransactionCommand,
  ExecuteStatementCommand,
  RDSData,
  RollbackTransactionCommand,
  type RDSDataClient,
} from '@aws-sdk/client-rds-data'
import { sql as drizzleSql, type SQL } from 'drizzle-orm'
import { drizzle as drizzleOnDataApi } from 'drizzle-orm/aws-data-api/pg'
import { drizzle as drizzleOnMysql2 } from 'drizzle-orm/mysql2'
import { drizzle as drizzleOnPg } from 'drizzle-orm/node-postgres'
import { Kysely, MysqlDialect, PostgresDialect, sql as kyselySql, type Dialect } from 'kysely'
import mysql from 'mysql2'
import type { PoolConnection } from 'mysql2/promise'
import pg from 'pg'
import { afterAll } from 'vitest'
import type { DataApiDatabase, DataApiTransaction } from '../../../src/client/drivers/data-api.js'
import type { HandleOptions, PrunableInbox } from '../../../src/client/inbox/inbox.js'
import type { Outbox } from '../../../src/client/writer/outbox.js'
import type { Clock } from '../../../src/platform/clock.js'
import type { ReceivedEvent } from '../../../src/core/model/received-event.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { startTcpProxy } from '../network/tcp-proxy.js'
import { loadEntryPoint, type Build, type EntryPoint } from './builds.js'
import { CONSUMER, type PlanDatabase } from './database.js'
import { controlQueryTimeouts, QUERY_TIMEOUT_MS } from './lock-wait.js'
import type { Loss } from './plans.js'
import { Throttler } from './throttling.js'

export type DriverName =
  | '/data-api'
  | 'joinTransaction'
  | 'pg'
  | 'mysql2'
  | 'Drizzle'
  | 'Kysely'
  | 'Drizzle on the Data API'
  | 'postgres.js'
  | 'Knex'
  | 'Sequelize'
  | 'TypeORM'
  | 'MikroORM'
  | 'Prisma 6 and 7'
  | 'Prisma 8'

export interface Driver<Tx = unknown> {
  readonly name: DriverName
  /** Only set for a library that the `libraries` stage installed. */
  readonly version?: string
  /** The fraction of plans that use this driver. */
  readonly share: number
  readonly entry: EntryPoint
  /** Whether the library connects using `pg`, which has `query_timeout`. */
  readonly usesPg: boolean
  /** Prisma prepares every raw statement, and MySQL can't prepare `BEGIN` or `SAVEPOINT`. */
  readonly rejectsControlSql?: boolean
  readonly outbox: Outbox<Tx>
  readonly inbox: PrunableInbox<Tx>
  /** Runs a service's transaction. Only `/data-api` uses the options. */
  transaction(work: (tx: Tx) => Promise<unknown>, options?: { readonly maxAttempts: number }): Promise<unknown>
  /** Runs it between separate calls that begin and commit, if the library also has that form. */
  manualTransaction?: ((work: (tx: Tx) => Promise<unknown>) => Promise<unknown>) | undefined
  /** Delivers an event to a handler using `eventHandler`. */
  deliver(event: ReceivedEvent, handler: (tx: Tx) => Promise<unknown>, options: HandleOptions): Promise<void>
  send(tx: Tx, sql: string): Promise<unknown>
  /** Runs `work` in a nested transaction. */
  nest?: ((tx: Tx, work: (tx: Tx) => Promise<unknown>) => Promise<unknown>) | undefined
  sendBySecondClient?(tx: Tx, sql: string): Promise<unknown>
  /** Only set if the driver uses `createRdsDataClient()`, which is then also its second client. */
  readonly throttler?: Throttler
  /** Loses the next call or the next commit. A direct connection always loses the response, and breaks. */
  lose(call: 'next' | 'commit', loss: Loss): void
  /** Breaks a direct connection before its next commit reaches the server. */
  readonly loseCommitRequest?: () => void
  /** Cancels a pending loss. */
  stopLosing(): void
}

/** A database library and its connection pool. */
export interface Library<Tx = never> extends Pick<
  Driver<Tx>,
  'entry' | 'usesPg' | 'transaction' | 'manualTransaction' | 'send' | 'nest'
> {
  /** The inbox's `database`. */
  readonly database: unknown
}

type Network = Pick<Driver, 'lose' | 'loseCommitRequest' | 'stopLosing'>

export async function createDriver<Tx>(
  { name, share, build }: { name: DriverName; share: number; build: Build },
  { database, ...library }: Library<Tx>,
  network: Network,
): Promise<Driver> {
  const { createOutbox, createInbox, eventHandler } = await loadEntryPoint(build, library.entry)
  const inbox = createInbox({ consumer: CONSUMER, database: database as never })
  const deliver: Driver['deliver'] = (event, handler, options) =>
    eventHandler(inbox, { '*': (_, tx) => handler(tx) })(event, options)
  return { name, share, outbox: createOutbox(), inbox, deliver, ...library, ...network } as Driver
}

/** Returns a URL for direct connections and a way to break them. `commit` is the library's spelling of the statement. */
export async function startDirectNetwork(database: PlanDatabase) {
  const proxy = await startTcpProxy(Number(new URL(database.url).port))
  afterAll(() => proxy.stop())

  const createNetwork = (commit: string): Network => ({
    lose: (call) => proxy.dropReply(call === 'commit' ? commit : ''),
    loseCommitRequest: () => proxy.dropRequest(commit),
    stopLosing: () => proxy.restore(),
  })
  return { url: proxy.url(database.url), createNetwork }
}

/** Returns the drivers that run on the database's engine. */
export async function createPlanDrivers(database: PlanDatabase, build: Build = 'source'): Promise<readonly Driver[]> {
  const { url, createNetwork } = await startDirectNetwork(database)
  const direct = <Tx>(name: DriverName, share: number, library: Library<Tx>, commit: string) =>
    createDriver({ name, share, build }, library, createNetwork(commit))
  const dataApi: Network = {
    lose: (call, loss) => database.loseOnDataApi(call, loss),
    stopLosing: () => database.api.clearFaults(),
  }
  const dataApiDrivers = await createDataApiDrivers(database, build, dataApi)
  const publicClientDrivers = await createPublicClientDrivers(database, build, dataApi)

  if (database.engine === 'mysql') {
    return [
      ...dataApiDrivers,
      await direct('mysql2', 0.1, mysql2Library(mysqlPool(url)), 'COMMIT'),
      await direct('Drizzle', 0.1, drizzleLibrary(drizzleOnMysql2(mysqlPool(url).promise())), 'commit'),
      await direct('Kysely', 0.1, kyselyLibrary(new MysqlDialect({ pool: mysqlPool(url) })), 'commit'),
      ...publicClientDrivers,
    ]
  }

  controlQueryTimeouts()
  return [
    ...dataApiDrivers,
    await direct('pg', 0.1, pgLibrary(pgPool(url)), 'COMMIT'),
    await direct('Drizzle', 0.1, { ...drizzleLibrary(drizzleOnPg(pgPool(url))), usesPg: true }, 'commit'),
    await direct(
      'Kysely',
      0.05,
      { ...kyselyLibrary(new PostgresDialect({ pool: pgPool(url) })), usesPg: true },
      'commit',
    ),
    await createDriver(
      { name: 'Drizzle on the Data API', share: 0.1, build },
      drizzleLibrary(drizzleOnDataApi(createSdkClient(database), database.target)),
      dataApi,
    ),
    ...publicClientDrivers,
  ]
}

async function createDataApiDrivers(database: PlanDatabase, build: Build, network: Network): Promise<Driver[]> {
  const library = await dataApiLibrary(database, build, createSdkClient(database))
  const ownClient = useOwnClient(database, library, database.sdk)
  const { sendBySecondClient } = ownClient
  return [
    { ...(await createDriver({ name: '/data-api', share: 0.6, build }, library, network)), sendBySecondClient },
    {
      ...(await createDriver({ name: 'joinTransaction', share: 0.1, build }, library, network)),
      ...ownClient,
    },
  ]
}

/** Returns the drivers whose calls all go through one `createRdsDataClient()`. */
async function createPublicClientDrivers(database: PlanDatabase, build: Build, network: Network): Promise<Driver[]> {
  const { createRdsDataClient } = await loadEntryPoint(build, 'data-api')
  const client = createRdsDataClient(database.api.clientConfig)
  afterAll(() => client.destroy())
  const throttler = new Throttler(database.api, client)
  const share = 0.04

  const library = await dataApiLibrary(database, build, client)
  const joined = await createDriver({ name: 'joinTransaction', share, build }, library, network)
  const drivers: Driver[] = [{ ...joined, ...useOwnClient(database, library, client), throttler }]

  if (database.engine === 'postgres') {
    const drizzle = drizzleLibrary(drizzleOnDataApi(client, database.target))
    const driver = await createDriver({ name: 'Drizzle on the Data API', share, build }, drizzle, network)
    drivers.push({ ...driver, throttler })
  }
  return drivers
}

type DataApiLibrary = Library<DataApiTransaction> & { readonly database: DataApiDatabase }

async function dataApiLibrary({ target }: PlanDatabase, build: Build, client: RDSDataClient): Promise<DataApiLibrary> {
  const { createDataApiDatabase } = await loadEntryPoint(build, 'data-api')
  const database = createDataApiDatabase({ ...target, client, clock: createFastClock() })
  return {
    entry: 'data-api',
    usesPg: false,
    database,
    transaction: (work, options) => database.transaction(work, options),
    manualTransaction: async (work) => {
      const tx = await database.begin()
      return commitManually(work, tx, tx)
    },
    send: (tx, sql) => tx.execute(sql),
  }
}

/** Returns how a caller uses its own client to send statements, and to run a transaction that the library joins. */
function useOwnClient({ target }: PlanDatabase, { database }: DataApiLibrary, client: RDSDataClient) {
  const sendBySecondClient = ({ transactionId }: DataApiTransaction, sql: string) =>
    client.send(new ExecuteStatementCommand({ ...target, transactionId, sql }))

  const transaction = async (work: (tx: DataApiTransaction) => Promise<unknown>): Promise<void> => {
    const { transactionId = '' } = await client.send(new BeginTransactionCommand(target))
    try {
      await work(database.joinTransaction(transactionId))
      await client.send(new CommitTransactionCommand({ ...target, transactionId }))
    } catch (error) {
      await client.send(new RollbackTransactionCommand({ ...target, transactionId })).catch(() => undefined)
      throw error
    }
  }
  return { sendBySecondClient, transaction, manualTransaction: undefined }
}

/**
 * Creates a clock that shortens the delays between attempts. Sleeps with a signal are call timeouts, so they keep their
 * duration.
 */
export function createFastClock(): Clock {
  let skippedMs = 0
  return {
    ...systemClock,
    nowMs: () => systemClock.nowMs() + skippedMs,
    sleep: (ms, signal) => {
      if (signal !== undefined) {
        return systemClock.sleep(ms, signal)
      }
      skippedMs += ms
      return sleep(ms / 100)
    },
  }
}

function createSdkClient({ api }: PlanDatabase): RDSData {
  const client = new RDSData({ ...api.clientConfig, maxAttempts: 1 })
  afterAll(() => client.destroy())
  return client
}

function pgPool(connectionString: string): pg.Pool {
  const ignore = () => undefined
  const pool = new pg.Pool({ connectionString, query_timeout: QUERY_TIMEOUT_MS })
    .on('error', ignore)
    .on('connect', (client) => client.on('error', ignore))
  afterAll(() => pool.end())
  return pool
}

function mysqlPool(uri: string): mysql.Pool {
  const pool = mysql.createPool({ uri, allowPublicKeyRetrieval: true } as mysql.PoolOptions)
  afterAll(() => pool.promise().end())
  return pool
}

const pgLibrary = (database: pg.Pool): Library<pg.ClientBase> => ({
  entry: 'pg',
  usesPg: true,
  database,
  transaction: async (work) => {
    const client = await database.connect()
    return commitOrRollBack(client, work, () => client.release(true))
  },
  send: (tx, sql) => tx.query(sql),
})

const mysql2Library = (pool: mysql.Pool): Library<PoolConnection> => ({
  entry: 'mysql2',
  usesPg: false,
  database: pool.promise(),
  transaction: async (work) => {
    const connection = await pool.promise().getConnection()
    return commitOrRollBack(connection, work, () => connection.destroy())
  },
  send: (tx, sql) => tx.query(sql),
})

interface Drizzle {
  execute(query: SQL): PromiseLike<unknown>
  transaction(work: (tx: Drizzle) => Promise<unknown>): Promise<unknown>
}

const drizzleLibrary = (database: Drizzle): Library<Drizzle> => ({
  entry: 'drizzle',
  usesPg: false,
  database,
  transaction: (work) => database.transaction(work),
  send: async (tx, sql) => await tx.execute(drizzleSql.raw(sql)),
  nest: (tx, work) => tx.transaction(work),
})

function kyselyLibrary(dialect: Dialect): Library<Kysely<object>> {
  const database = new Kysely<object>({ dialect })
  return {
    entry: 'kysely',
    usesPg: false,
    database,
    transaction: (work) => database.transaction().execute(work),
    manualTransaction: async (work) => {
      const trx = await database.startTransaction().execute()
      return commitManually(work, trx, {
        commit: () => trx.commit().execute(),
        rollback: () => trx.rollback().execute(),
      })
    },
    send: (tx, sql) => kyselySql.raw(sql).execute(tx),
  }
}

async function commitManually<Tx>(
  work: (tx: Tx) => Promise<unknown>,
  tx: Tx,
  ending: { commit(): Promise<unknown>; rollback(): Promise<unknown> },
): Promise<void> {
  try {
    await work(tx)
    await ending.commit()
  } catch (error) {
    await Promise.try(() => ending.rollback()).catch(() => undefined)
    throw error
  }
}

/** Reuses the connection after a rollback so that the next transaction meets anything that this one left behind. */
async function commitOrRollBack<Tx extends { query(sql: string): Promise<unknown>; release(): void }, Value>(
  tx: Tx,
  work: (tx: Tx) => Promise<Value>,
  close: () => void,
): Promise<Value> {
  try {
    await tx.query('BEGIN')
    const value = await work(tx)
    await tx.query('COMMIT')
    tx.release()
    return value
  } catch (error) {
    await tx.query('ROLLBACK').then(() => tx.release(), close)
    throw error
  }
}
