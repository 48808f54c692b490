import { drizzle } from 'drizzle-orm/mysql2'
import { CamelCasePlugin, Kysely, MysqlDialect } from 'kysely'
import { createPool, type Pool } from 'mysql2'
import type { Connection } from 'mysql2/promise'
import { afterAll } from 'vitest'
import * as onMysql2 from '../../../src/client/drivers/mysql2.js'
import { startMysqlServiceDatabase } from '../../support/database/mysql.js'
import { describeDriver, type DriverUnderTest } from '../contracts/driver-contract.js'
import {
  dataApiDriver,
  drizzleDriver,
  eachOf,
  kyselyDriver,
  mysql2RowOptions,
  queryDriver,
  withoutRows,
} from '../contracts/driver-libraries.js'

const { api, asRoot, connection } = await startMysqlServiceDatabase()

describeDriver('the RDS Data API on MySQL', asRoot, dataApiDriver(api.databaseAs(connection.user)), { dataApi: api })

function connect(options: object = {}): Pool {
  const created = createPool({ ...connection, connectionLimit: 5, allowPublicKeyRetrieval: true, ...options })
  afterAll(() => created.promise().end())
  return created
}
const pool = connect()
const changedPools = eachOf(mysql2RowOptions, connect)
const idle = await pool.promise().getConnection()
afterAll(() => idle.release())

const mysql2Driver = (database: Pool): DriverUnderTest<Connection> => ({
  createOutbox: onMysql2.createOutbox,
  createInbox: (options) => onMysql2.createInbox({ database: database.promise(), ...options }),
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
  nonTransactions: [database.promise(), idle],
})
describeDriver('mysql2', asRoot, mysql2Driver(pool), { rowOptions: eachOf(changedPools, mysql2Driver) })

const anyDriver = (database: Pool) => queryDriver(mysql2Driver(database), [database.promise(), idle])
describeDriver('anything with query(sql, parameters), on MySQL', asRoot, anyDriver(pool), {
  rowOptions: {
    ...eachOf(changedPools, anyDriver),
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
describeDriver('Drizzle on MySQL', asRoot, onDrizzle(pool), { rowOptions: eachOf(changedPools, onDrizzle) })

const kyselyOn = (database: Pool) => new Kysely<object>({ dialect: new MysqlDialect({ pool: database }) })
const { rowsAsArray, ...kyselyDrivers } = eachOf(changedPools, (database) => kyselyDriver(kyselyOn(database)))
describeDriver('Kysely on MySQL', asRoot, kyselyDriver(kyselyOn(pool).withPlugin(new CamelCasePlugin())), {
  rowOptions: { ...kyselyDrivers, 'a plugin that drops rows': kyselyDriver(kyselyOn(pool).withPlugin(withoutRows)) },
  // Kysely does not pass on the names of the columns.
  unreadableRowOptions: { rowsAsArray: rowsAsArray! },
})
