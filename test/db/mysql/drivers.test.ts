import { sql as drizzleSql } from 'drizzle-orm'
import { drizzle } from 'drizzle-orm/mysql2'
import { CamelCasePlugin, Kysely, MysqlDialect, sql as kyselySql } from 'kysely'
import { createPool } from 'mysql2'
import type { Connection } from 'mysql2/promise'
import { afterAll } from 'vitest'
import * as onDrizzle from '../../../src/client/drivers/drizzle.js'
import * as onKysely from '../../../src/client/drivers/kysely.js'
import * as onMysql2 from '../../../src/client/drivers/mysql2.js'
import * as onSql from '../../../src/client/drivers/sql.js'
import { describeDriver } from '../contracts/driver-contract.js'
import { startMysqlServiceDatabase } from '../../support/mysql.js'

const { asRoot, connection } = await startMysqlServiceDatabase()
const callbacks = createPool({ ...connection, connectionLimit: 5, allowPublicKeyRetrieval: true })
const pool = callbacks.promise()
afterAll(() => pool.end())

const transaction = async <Value>(work: (connection: Connection) => Promise<Value>): Promise<Value> => {
  const connection = await pool.getConnection()
  try {
    await connection.beginTransaction()
    const value = await work(connection)
    await connection.commit()
    return value
  } catch (error) {
    await connection.rollback()
    throw error
  } finally {
    connection.release()
  }
}

const idle = await pool.getConnection()
afterAll(() => idle.release())

describeDriver('mysql2', asRoot, () => ({
  createOutbox: onMysql2.createOutbox,
  createInbox: (options) => onMysql2.createInbox({ database: pool, ...options }),
  transaction,
  run: (tx, sql) => tx.query(sql),
  nonTransactions: [pool, idle],
  endsBySql: true,
}))

describeDriver('anything with query(sql, parameters), on MySQL', asRoot, () => ({
  createOutbox: onSql.createOutbox,
  createInbox: (options) => onSql.createInbox({ database: { transaction }, ...options }),
  transaction,
  run: (tx, sql) => Promise.resolve(tx.query(sql, [])),
  nonTransactions: [{ query: () => Promise.resolve([]), transaction }],
  endsBySql: true,
}))

const db = drizzle(pool)
describeDriver('Drizzle on MySQL', asRoot, () => ({
  createOutbox: onDrizzle.createOutbox,
  createInbox: (options) => onDrizzle.createInbox({ database: db, ...options }),
  transaction: (work) => db.transaction(work),
  run: async (tx, sql) => await tx.execute(drizzleSql.raw(sql)),
  nonTransactions: [db],
  endsBySql: true,
}))

const kysely = new Kysely<object>({ dialect: new MysqlDialect({ pool: callbacks }), plugins: [new CamelCasePlugin()] })
describeDriver('Kysely on MySQL', asRoot, () => ({
  createOutbox: onKysely.createOutbox,
  createInbox: (options) => onKysely.createInbox({ database: kysely, ...options }),
  transaction: (work) => kysely.transaction().execute(work),
  run: (tx, sql) => kyselySql.raw(sql).execute(tx),
  nonTransactions: [kysely],
  endsBySql: true,
}))
