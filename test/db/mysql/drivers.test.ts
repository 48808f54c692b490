import { drizzle } from 'drizzle-orm/mysql2'
import { CamelCasePlugin, Kysely, MysqlDialect } from 'kysely'
import { createPool, type Pool } from 'mysql2'
import type { Connection } from 'mysql2/promise'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import * as onMysql2 from '../../../src/client/drivers/mysql2.js'
import { startMysqlServiceDatabase } from '../../support/database/mysql.js'
import { describeDriver, type DriverUnderTest } from '../contracts/driver-contract.js'
import {
  dataApiDriver,
  drizzleDriver,
  buildDriverVariants,
  kyselyDriver,
  mysql2RowOptions,
  queryDriver,
  withoutRows,
} from '../contracts/driver-libraries.js'
import { beginTestTransaction, describeDataApiService, failAndRedeliver } from '../contracts/service-contract.js'

const { api, asRoot, connection } = await startMysqlServiceDatabase()

describeDriver('the RDS Data API on MySQL', asRoot, dataApiDriver(api.databaseAs(connection.user)), { dataApi: api })
describeDataApiService('mysql', asRoot, api, connection.user)

function connect(options: object = {}): Pool {
  const newPool = createPool({ ...connection, connectionLimit: 5, allowPublicKeyRetrieval: true, ...options })
  afterAll(() => newPool.promise().end())
  return newPool
}
const pool = connect()
const changedPools = buildDriverVariants(mysql2RowOptions, connect)
const idle = await pool.promise().getConnection()
afterAll(() => idle.release())

const mysql2Driver = (database: Pool): DriverUnderTest<Connection> => ({
  createOutbox: onMysql2.createOutbox,
  createInbox: (options) => onMysql2.createInbox({ consumer: 'stock', database: database.promise(), ...options }),
  transaction: async (work) => {
    const tx = await database.promise().getConnection()
    try {
      await tx.beginTransaction()
      const value = await work(tx)
      await tx.commit()
      return value
    } catch (error) {
      await tx.rollback()
      throw error
    } finally {
      tx.release()
    }
  },
  run: (tx, sql) => tx.query(sql),
  eraseEvents: (options) => onMysql2.eraseEvents(database.promise(), options),
  nonTransactions: [database.promise(), idle],
})
describeDriver('mysql2', asRoot, mysql2Driver(pool), { rowOptions: buildDriverVariants(changedPools, mysql2Driver) })

const anyDriver = (database: Pool) => queryDriver(mysql2Driver(database), [database.promise(), idle])
describeDriver('anything with query(sql, parameters), on MySQL', asRoot, anyDriver(pool), {
  rowOptions: {
    ...buildDriverVariants(changedPools, anyDriver),
    'a wrapper that prepares its statements': queryDriver(mysql2Driver(pool), [], (tx) => ({
      query: (sql, values) => (tx as unknown as Connection).execute(sql, values as string[]),
    })),
    'a wrapper that returns the rows': queryDriver(mysql2Driver(pool), [], (tx) => ({
      query: async (sql, values) => ((await tx.query(sql, values)) as unknown[])[0],
    })),
  },
  unreadableRowOptions: {
    'a wrapper that returns nothing': queryDriver(mysql2Driver(pool), [], (tx) => ({
      query: (sql, values) => tx.query(sql, values).then(() => undefined),
    })),
  },
})

const onDrizzle = (database: Pool) => drizzleDriver(drizzle(database.promise()))
describeDriver('Drizzle on MySQL', asRoot, onDrizzle(pool), {
  rowOptions: buildDriverVariants(changedPools, onDrizzle),
})

test.for(['mysql2', 'Drizzle'])(
  "an inbox handler that throws doesn't roll back an enclosing test transaction, with %s",
  async (library) => {
    const testPool = connect({ connectionLimit: 1 }).promise()
    const testConnection = await testPool.getConnection()
    onTestFinished(() => testConnection.destroy())
    await beginTestTransaction(testConnection)

    const createSender = (sql: string) => () => testConnection.query(sql)
    Object.assign(testConnection, {
      beginTransaction: createSender('BEGIN'),
      commit: createSender('COMMIT'),
      rollback: createSender('ROLLBACK'),
      release() {},
    })
    testPool.getConnection = () => Promise.resolve(testConnection)

    const plain = mysql2Driver({ promise: () => testPool } as Pool)
    const orders =
      library === 'mysql2'
        ? failAndRedeliver(plain, testConnection)
        : failAndRedeliver(drizzleDriver(drizzle(testPool)), testConnection)

    expect(await orders).toEqual([101, 102])
  },
)

test.for([
  [
    'an unpaired surrogate in the payload',
    [{ payload: { name: 'cut \ud83d' } }],
    'payload of events[0] contains an unpaired Unicode surrogate',
  ],
  [
    'an unpaired surrogate in the headers',
    [{ payload: { emoji: '\u{1f4e6}[' } }, { payload: {}, headers: { name: '\ud83d' } }],
    'headers of events[1] contains an unpaired',
  ],
  [
    'a payload nested 101 levels deep',
    [{ payload: `${'['.repeat(101)}${']'.repeat(101)}` }],
    'payload of events[0] has more than 100 levels',
  ],
  [
    'a batch that exceeds max_allowed_packet',
    // Escaping and Base64 turn these 27 MB into 72 MB.
    Array.from({ length: 30 }, () => ({ payload: ['"'.repeat(450_000)] })),
    'max_allowed_packet of 67108864: split them',
  ],
] as const)('outbox.write throws InvalidEvent for %s without closing the connection', async ([, events, message]) => {
  await mysql2Driver(pool).transaction(async (tx) => {
    await tx.query('SAVEPOINT before_write')
    const written = onMysql2.createOutbox().write(
      tx,
      events.map((event) => ({ eventType: 'A', ...event })),
    )
    await expect(written).rejects.toMatchObject({
      code: 'InvalidEvent',
      message: expect.stringContaining(message) as string,
    })
    await tx.query('ROLLBACK TO before_write')
  })
})

test("a handler that fails with statements queued doesn't fail a pending pool.end()", async () => {
  const closing = createPool({ ...connection, allowPublicKeyRetrieval: true }).promise()
  let ended: Promise<void> | undefined

  const handled = onMysql2.createInbox({ consumer: 'stock', database: closing }).handle(crypto.randomUUID(), (tx) => {
    const statements = ['SELECT missing', 'DO 1', 'DO 2', 'DO 3'].map((sql) => tx.query(sql))
    ended = closing.end()
    return Promise.all(statements)
  })

  await expect(handled).rejects.toMatchObject({ code: 'ER_BAD_FIELD_ERROR' })
  await expect(ended).resolves.toBeUndefined()
})

const createKysely = (database: Pool) => new Kysely<object>({ dialect: new MysqlDialect({ pool: database }) })
const { rowsAsArray, ...kyselyDrivers } = buildDriverVariants(changedPools, (database) =>
  kyselyDriver(createKysely(database)),
)
describeDriver('Kysely on MySQL', asRoot, kyselyDriver(createKysely(pool).withPlugin(new CamelCasePlugin())), {
  rowOptions: {
    ...kyselyDrivers,
    'a plugin that drops rows': kyselyDriver(createKysely(pool).withPlugin(withoutRows)),
  },
  // Kysely does not pass on the names of the columns.
  unreadableRowOptions: { rowsAsArray: rowsAsArray! },
})
