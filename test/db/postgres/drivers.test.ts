import { once } from 'node:events'
import { RDSDataClient } from '@aws-sdk/client-rds-data'
import { ConfiguredRetryStrategy } from '@smithy/core/retry'
import { drizzle as drizzleOnDataApi } from 'drizzle-orm/aws-data-api/pg'
import { drizzle } from 'drizzle-orm/node-postgres'
import { drizzle as drizzleOnPostgresJs } from 'drizzle-orm/postgres-js'
import { CamelCasePlugin, Kysely, PostgresDialect } from 'kysely'
import pg from 'pg'
import postgres from 'postgres'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { createDataApiDatabase } from '../../../src/client/drivers/data-api.js'
import * as onPg from '../../../src/client/drivers/pg.js'
import * as onSql from '../../../src/client/drivers/sql.js'
import { installInbox, startServiceDatabase } from '../../support/database/service-database.js'
import { describeDriver, type DriverUnderTest } from '../contracts/driver-contract.js'
import {
  dataApiDriver,
  drizzleDriver,
  buildDriverVariants,
  kyselyDriver,
  pgRowOptions,
  queryDriver,
  withoutRows,
} from '../contracts/driver-libraries.js'
import { beginTestTransaction, describeDataApiService, failAndRedeliver } from '../contracts/service-contract.js'

const { server, database, resourceArn, secretArn } = await startServiceDatabase()
await installInbox(server)
const url = server.db.url(`service_${server.database}`)
const target = { resourceArn, secretArn, database: server.database }

describeDriver('the RDS Data API', server.db, dataApiDriver(database), { dataApi: server })
describeDataApiService('postgres', server.db, server, `service_${server.database}`)

function connect(options: object = {}): pg.Pool {
  const newPool = new pg.Pool({ connectionString: url, max: 5, ...options })
  newPool.on('error', () => undefined)
  afterAll(() => newPool.end())
  return newPool
}
const pool = connect()
const changedPools = buildDriverVariants(pgRowOptions, connect)
const idle = await pool.connect()
afterAll(() => idle.release())

const pgDriver = (driverPool: pg.Pool): DriverUnderTest<pg.ClientBase> => ({
  createOutbox: onPg.createOutbox,
  createInbox: (options) => onPg.createInbox({ consumer: 'stock', database: driverPool, ...options }),
  transaction: async (work) => {
    const client = await driverPool.connect()
    try {
      await client.query('BEGIN')
      const value = await work(client)
      await client.query('COMMIT')
      return value
    } catch (error) {
      await client.query('ROLLBACK')
      throw error
    } finally {
      client.release()
    }
  },
  run: (tx, sql) => tx.query(sql),
  eraseEvents: (options) => onPg.eraseEvents(driverPool, options),
  nonTransactions: [driverPool, idle],
})
describeDriver('pg', server.db, pgDriver(pool), { rowOptions: buildDriverVariants(changedPools, pgDriver) })

test("createInbox throws if it's passed a pool instead of { database }", () => {
  expect(() => onPg.createInbox(pool as unknown as onPg.InboxOptions<pg.Pool>)).toThrow(
    'createInbox({ database, consumer })',
  )
})

test.for([
  ['pg', () => onPg.createInbox({ consumer: 'stock', database: pool })],
  ['Drizzle', () => drizzleDriver(drizzle(pool)).createInbox()],
] as const)('%s: inbox.handle rejects without crashing the process if its connection breaks', async ([, create]) => {
  const acquired = once(pool, 'acquire')
  const handled = create().handle('broken', async () => {
    const [client] = (await acquired) as [pg.PoolClient]
    const { rows } = await client.query<{ pid: number }>('SELECT pg_backend_pid() AS pid')
    const ended = new Promise((resolve) => client.once('end', resolve))
    await server.db.query(`SELECT pg_terminate_backend(${rows[0]?.pid})`)
    await ended
  })

  await expect(handled).rejects.toBeInstanceOf(Error)
})

test("Drizzle: a handler that throws doesn't close the caller's connection", async () => {
  const client = await pool.connect()
  onTestFinished(() => client.release())
  const fail = (driver: ReturnType<typeof drizzleDriver>) =>
    expect(driver.createInbox().handle('failing', () => Promise.reject(new Error('out of stock')))).rejects.toThrow(
      'out of stock',
    )

  await fail(drizzleDriver(drizzle(client)))
  await drizzle(client).transaction((tx) => fail(drizzleDriver({ transaction: (work) => tx.transaction(work) })))
})

test.for(['pg', 'Drizzle'])(
  '%s: an inbox handler that throws leaves the enclosing test transaction open',
  async (library) => {
    const driverPool = new pg.Pool({ connectionString: url, max: 1 })
    onTestFinished(() => driverPool.end())
    const client = await driverPool.connect()
    await beginTestTransaction(client)
    client.release()
    const orders =
      library === 'pg'
        ? failAndRedeliver(pgDriver(driverPool), client)
        : failAndRedeliver(drizzleDriver(drizzle(driverPool)), client)

    expect(await orders).toEqual([101, 102])
  },
)

const createWrappedDriver = (query: (client: pg.ClientBase, text: string, values: unknown[]) => Promise<unknown>) =>
  queryDriver(pgDriver(pool), [], (tx) => ({ query: (text, values) => query(tx as pg.ClientBase, text, values) }))
describeDriver(
  'anything with query(sql, parameters), on PostgreSQL',
  server.db,
  queryDriver(pgDriver(pool), [pool, idle]),
  {
    rowOptions: {
      'a wrapper that returns the rows': createWrappedDriver(
        async (client, text, values) => (await client.query<object>(text, values)).rows,
      ),
      'a wrapper with rowMode array': createWrappedDriver((client, text, values) =>
        client.query({ text, values, rowMode: 'array' }),
      ),
    },
    unreadableRowOptions: {
      'a wrapper that returns a count': createWrappedDriver(
        async (client, text, values) => (await client.query(text, values)).rowCount,
      ),
      'a wrapper that returns bare arrays': createWrappedDriver(
        async (client, text, values) => (await client.query({ text, values, rowMode: 'array' })).rows,
      ),
    },
  },
)

function connectPostgresJs(options: object = {}): postgres.Sql {
  const sql = postgres(url, { max: 3, onnotice: () => undefined, ...options })
  afterAll(() => sql.end())
  return sql
}
const postgresJsDriver = (sql: postgres.Sql): DriverUnderTest<postgres.TransactionSql> => ({
  createOutbox: onSql.createOutbox,
  createInbox: (options) => onSql.createInbox({ consumer: 'stock', database: sql, ...options }),
  transaction: async (work) => (await sql.begin(async (tx) => ({ value: await work(tx) }))).value,
  run: (tx, text) => tx.unsafe(text),
  nonTransactions: [sql],
})
const postgresJs = connectPostgresJs()
const postgresJsOptions = {
  'the camelCase transform': { transform: postgres.camel },
  'the PascalCase transform': { transform: postgres.pascal },
  'bigint as BigInt': { types: { bigint: postgres.BigInt } },
}
describeDriver('postgres.js', server.db, postgresJsDriver(postgresJs), {
  rowOptions: {
    ...buildDriverVariants(postgresJsOptions, (options) => postgresJsDriver(connectPostgresJs(options))),
    'a wrapper around unsafe': queryDriver(postgresJsDriver(postgresJs) as never, [], (tx) => ({
      query: (text, values) => (tx as unknown as postgres.TransactionSql).unsafe(text, values as string[]),
    })) as never,
  },
})

test.for([
  { prepare: true, expected: 1 },
  { prepare: false, expected: 0 },
])(
  'postgres.js with prepare: $prepare keeps $expected prepared statements for writes',
  async ({ prepare, expected }) => {
    const sql = postgres(url, { max: 1, prepare })
    onTestFinished(() => sql.end())
    const outbox = onSql.createOutbox()

    // Each failed write declares a cursor with a new name.
    for (const eventType of ['A', '', 'B', '']) {
      await sql.begin((tx) => outbox.write(tx, [{ eventType, payload: {} }])).catch(() => undefined)
    }

    expect(await sql.unsafe("SELECT 1 FROM pg_prepared_statements WHERE statement ~ 'outbox'")).toHaveLength(expected)
  },
)

const onDrizzle = (driverPool: pg.Pool) => drizzleDriver(drizzle(driverPool))
describeDriver('Drizzle with pg', server.db, onDrizzle(pool), {
  rowOptions: buildDriverVariants(changedPools, onDrizzle),
})
describeDriver('Drizzle with postgres.js', server.db, drizzleDriver(drizzleOnPostgresJs(connectPostgresJs())), {
  rowOptions: {
    'the PascalCase transform': drizzleDriver(drizzleOnPostgresJs(connectPostgresJs({ transform: postgres.pascal }))),
  },
})

/** Creates a client with the SDK's default retries unless `options` overrides them. */
function createSdkClient(options: object = {}): RDSDataClient {
  return new RDSDataClient({ ...server.clientConfig, ...options })
}
const onDrizzleDataApi = (options?: object) => drizzleDriver(drizzleOnDataApi(createSdkClient(options), target))
describeDriver('Drizzle with the RDS Data API', server.db, onDrizzleDataApi({ maxAttempts: 1 }), { dataApi: server })

test("Drizzle's writer rejects a retrying Data API client and then prevents unsafe retries", async () => {
  const driver = onDrizzleDataApi({ cacheMiddleware: true })

  const written = driver.transaction((tx) => driver.createOutbox().write(tx, [{ eventType: 'A', payload: {} }]))
  await expect(written).rejects.toThrow('{ maxAttempts: 1 }')

  server.inject({ match: 'SELECT 7', fault: { kind: 'error', name: 'ThrottlingException' } })
  await driver.transaction((tx) => driver.run(tx, 'SELECT 7'))
  server.inject({ match: 'SELECT 8', fault: { kind: 'drop-reply' } })
  await expect(driver.transaction((tx) => driver.run(tx, 'SELECT 8'))).rejects.toMatchObject({
    cause: { kind: 'transaction-lost' },
  })
})

test("a Data API client with a custom retry strategy doesn't resend a statement within a transaction", async () => {
  const client = createSdkClient({ maxAttempts: 1, retryStrategy: new ConfiguredRetryStrategy(3, 0) })
  server.requests.length = 0
  server.inject({ match: 'SELECT 9', fault: { kind: 'drop-reply' } })
  await createDataApiDatabase({ ...target, client }).transaction((tx) => tx.execute('SELECT 9'), { maxAttempts: 2 })
  const transactionIds = server.requests
    .filter(({ sql }) => sql === 'SELECT 9')
    .map(({ body }) => body['transactionId'])

  expect(new Set(transactionIds).size).toBe(2)
})

test('the error for an outdated Data API client suggests createRdsDataClient', async () => {
  const client = createSdkClient({ maxAttempts: 1 })
  // The clients of SDK 3.721 have no protocol.
  Object.assign(client.config, { protocol: undefined })
  await expect(createDataApiDatabase({ ...target, client }).begin()).rejects.toThrow(/too old.*createRdsDataClient/)
})

const createKysely = (driverPool: pg.Pool) => new Kysely<object>({ dialect: new PostgresDialect({ pool: driverPool }) })
describeDriver('Kysely on PostgreSQL', server.db, kyselyDriver(createKysely(pool).withPlugin(new CamelCasePlugin())), {
  rowOptions: {
    ...buildDriverVariants(changedPools, (driverPool) => kyselyDriver(createKysely(driverPool))),
    'a plugin that drops rows': kyselyDriver(createKysely(pool).withPlugin(withoutRows)),
  },
})
