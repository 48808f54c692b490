// Adapts each of the library's drivers to run plans.
import { setTimeout as sleep } from 'node:timers/promises'
import { RDSData } from '@aws-sdk/client-rds-data'
import { drizzle as drizzleOnDataApi } from 'drizzle-orm/aws-data-api/pg'
import { drizzle as drizzleOnMysql2 } from 'drizzle-orm/mysql2'
import { drizzle as drizzleOnPg } from 'drizzle-orm/node-postgres'
import { Kysely, MysqlDialect, PostgresDialect } from 'kysely'
import mysql from 'mysql2'
import pg from 'pg'
import { afterAll } from 'vitest'
import { createDataApiDatabase, type DataApiTransaction } from '../../../src/client/drivers/data-api.js'
import * as onMysql2 from '../../../src/client/drivers/mysql2.js'
import * as onPg from '../../../src/client/drivers/pg.js'
import type { PrunableInbox } from '../../../src/client/inbox/inbox.js'
import type { Outbox } from '../../../src/client/writer/outbox.js'
import type { Clock } from '../../../src/core/model/clock.js'
import { systemClock } from '../../../src/db/shared/system-clock.js'
import type { DriverUnderTest } from '../../db/contracts/driver-contract.js'
import { dataApiDriver, drizzleDriver, kyselyDriver } from '../../db/contracts/driver-libraries.js'
import { startTcpProxy } from '../network/tcp-proxy.js'
import { CONSUMER, type PlanDatabase } from './database.js'
import type { Loss } from './plans.js'

export type DriverName =
  | '/data-api'
  | 'joinTransaction'
  | 'pg'
  | 'mysql2'
  | 'Drizzle'
  | 'Kysely'
  | 'Drizzle on the Data API'

export interface Driver<Tx = unknown> {
  readonly name: DriverName
  /** The fraction of plans that use this driver. */
  readonly share: number
  readonly outbox: Outbox<Tx>
  readonly inbox: PrunableInbox<Tx>
  /** Runs a service's transaction. */
  transaction(work: (tx: Tx) => Promise<unknown>): Promise<unknown>
  send(tx: Tx, sql: string): Promise<unknown>
  sendBySecondClient?(tx: Tx, sql: string): Promise<unknown>
  /** Loses the next call or the next commit. A direct connection always loses the response, and breaks. */
  lose(call: 'next' | 'commit', loss: Loss): void
  /** Cancels a pending loss. */
  stopLosing(): void
}

type Library<Tx> = Pick<DriverUnderTest<Tx>, 'createOutbox' | 'createInbox' | 'transaction' | 'run'>
type Network = Pick<Driver, 'lose' | 'stopLosing'>

function createDriver<Tx>(name: DriverName, share: number, library: Library<Tx>, network: Network): Driver<Tx> {
  const inbox = library.createInbox({ consumer: CONSUMER })
  return {
    name,
    share,
    outbox: library.createOutbox(),
    inbox,
    transaction: library.transaction,
    send: library.run,
    ...network,
  }
}

/** Returns the drivers that run on the database's engine. */
export async function createPlanDrivers(database: PlanDatabase): Promise<readonly Driver[]> {
  const proxy = await startTcpProxy(Number(new URL(database.url).port))
  afterAll(() => proxy.stop())

  const direct = (commit: string): Network => ({
    lose: (call) => proxy.dropReply(call === 'commit' ? commit : ''),
    stopLosing: () => proxy.restore(),
  })
  const dataApi: Network = {
    lose: (call, loss) => database.loseOnDataApi(call, loss),
    stopLosing: () => database.api.clearFaults(),
  }

  const url = proxy.url(database.url)
  const thirdPartyDrivers =
    database.engine === 'mysql'
      ? [
          createDriver('mysql2', 0.1, mysql2Library(mysqlPool(url)), direct('COMMIT')),
          createDriver('Drizzle', 0.1, drizzleDriver(drizzleOnMysql2(mysqlPool(url).promise())), direct('commit')),
          createDriver(
            'Kysely',
            0.1,
            kyselyDriver(new Kysely({ dialect: new MysqlDialect({ pool: mysqlPool(url) }) })),
            direct('commit'),
          ),
        ]
      : [
          createDriver('pg', 0.1, pgLibrary(pgPool(url)), direct('COMMIT')),
          createDriver('Drizzle', 0.05, drizzleDriver(drizzleOnPg(pgPool(url))), direct('commit')),
          createDriver(
            'Kysely',
            0.05,
            kyselyDriver(new Kysely({ dialect: new PostgresDialect({ pool: pgPool(url) }) })),
            direct('commit'),
          ),
          createDriver(
            'Drizzle on the Data API',
            0.1,
            drizzleDriver(drizzleOnDataApi(createSdkClient(database), database.target)),
            dataApi,
          ),
        ]
  return [...createDataApiDrivers(database, dataApi), ...thirdPartyDrivers] as readonly Driver[]
}

function createDataApiDrivers(database: PlanDatabase, network: Network): Driver<DataApiTransaction>[] {
  const { sdk, target } = database
  const dataApiDatabase = createDataApiDatabase({
    ...target,
    client: createSdkClient(database),
    clock: createFastClock(),
  })
  const library = dataApiDriver(dataApiDatabase)
  const sendBySecondClient = ({ transactionId }: DataApiTransaction, sql: string) =>
    sdk.executeStatement({ ...target, transactionId, sql })

  const runJoinedTransaction = async (work: (tx: DataApiTransaction) => Promise<unknown>): Promise<void> => {
    const { transactionId = '' } = await sdk.beginTransaction(target)
    try {
      await work(dataApiDatabase.joinTransaction(transactionId))
      await sdk.commitTransaction({ ...target, transactionId })
    } catch (error) {
      await sdk.rollbackTransaction({ ...target, transactionId }).catch(() => undefined)
      throw error
    }
  }
  return [
    {
      ...createDriver('/data-api', 0.6, library, network),
      sendBySecondClient,
      transaction: (work) => dataApiDatabase.transaction(work),
    },
    {
      ...createDriver('joinTransaction', 0.1, library, network),
      sendBySecondClient,
      transaction: runJoinedTransaction,
    },
  ]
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
  const pool = new pg.Pool({ connectionString })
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
  createOutbox: onPg.createOutbox,
  createInbox: (options) => onPg.createInbox({ database, ...options }),
  transaction: async (work) => {
    const client = await database.connect()
    return commitOrClose(client, work, () => client.release(true))
  },
  run: (tx, sql) => tx.query(sql),
})

const mysql2Library = (
  pool: mysql.Pool,
): Library<Parameters<ReturnType<typeof onMysql2.createOutbox>['write']>[0]> => ({
  createOutbox: onMysql2.createOutbox,
  createInbox: (options) => onMysql2.createInbox({ database: pool.promise(), ...options }),
  transaction: async (work) => {
    const connection = await pool.promise().getConnection()
    return commitOrClose(connection, work, () => connection.destroy())
  },
  run: (tx, sql) => tx.query(sql),
})

async function commitOrClose<Tx extends { query(sql: string): Promise<unknown>; release(): void }, Value>(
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
    close()
    throw error
  }
}
