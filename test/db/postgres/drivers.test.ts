import { sql as drizzleSql } from 'drizzle-orm'
import { drizzle as drizzleOnDataApi } from 'drizzle-orm/aws-data-api/pg'
import { drizzle } from 'drizzle-orm/node-postgres'
import { drizzle as drizzleOnPostgresJs } from 'drizzle-orm/postgres-js'
import { CamelCasePlugin, Kysely, PostgresDialect, sql as kyselySql } from 'kysely'
import pg from 'pg'
import postgres from 'postgres'
import { afterAll, expect, test } from 'vitest'
import * as dataApi from '../../../src/client/drivers/data-api.js'
import * as onDrizzle from '../../../src/client/drivers/drizzle.js'
import * as onKysely from '../../../src/client/drivers/kysely.js'
import * as onPg from '../../../src/client/drivers/pg.js'
import * as onSql from '../../../src/client/drivers/sql.js'
import { inboxSql } from '../../../src/store/migrate/schema-sql.js'
import { startServiceDatabase } from '../../support/service-database.js'
import { describeDriver } from '../contracts/driver-contract.js'

const { server, database, client: rdsClient, resourceArn, secretArn } = await startServiceDatabase()
await server.db.query(inboxSql({ schema: 'outbox' }))
await server.db.query(`GRANT SELECT, INSERT ON outbox.inbox TO service_${server.database}`)
await server.db.query(`GRANT SELECT, INSERT, DELETE ON outbox.inbox_events TO service_${server.database}`)

describeDriver('the RDS Data API', server.db, () => ({
  createOutbox: dataApi.createOutbox,
  createInbox: (options) => dataApi.createInbox({ database, ...options }),
  transaction: (work) => database.transaction(work, { maxAttempts: 1 }),
  run: (tx, sql) => tx.execute(sql),
  nonTransactions: [database],
  endsBySql: false,
}))

const pool = new pg.Pool({ connectionString: server.db.url(`service_${server.database}`), max: 5 })
pool.on('error', () => undefined)
afterAll(() => pool.end())
const transaction = async <Value>(work: (client: pg.PoolClient) => Promise<Value>): Promise<Value> => {
  const client = await pool.connect()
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
}
const idle = await pool.connect()
afterAll(() => idle.release())

describeDriver('pg', server.db, () => ({
  createOutbox: onPg.createOutbox,
  createInbox: (options) => onPg.createInbox({ database: pool, ...options }),
  transaction,
  run: (tx, sql) => tx.query(sql),
  nonTransactions: [pool, idle],
  endsBySql: true,
}))

test('an inbox without a database is rejected at once', () => {
  expect(() => onPg.createInbox(pool as unknown as onPg.InboxOptions<pg.Pool>)).toThrow('createInbox({ database })')
})

test('pg: a connection that breaks while an event is handled fails that event, not the process', async () => {
  const handled = onPg.createInbox({ database: pool }).handle('broken', async (client) => {
    const { rows } = await client.query<{ pid: number }>('SELECT pg_backend_pid() AS pid')
    const ended = new Promise((resolve) => client.once('end', resolve))
    await server.db.query(`SELECT pg_terminate_backend(${rows[0]?.pid})`)
    await ended
  })
  await expect(handled).rejects.toBeInstanceOf(Error)
})

describeDriver('anything with query(sql, parameters), on PostgreSQL', server.db, () => ({
  createOutbox: onSql.createOutbox,
  createInbox: (options) => onSql.createInbox({ database: { transaction }, ...options }),
  transaction,
  run: (tx, sql) => Promise.resolve(tx.query(sql, [])),
  nonTransactions: [{ query: () => Promise.resolve([]), transaction }],
  endsBySql: true,
}))

function connectPostgresJs(): postgres.Sql {
  const sql = postgres(server.db.url(`service_${server.database}`), { max: 3, onnotice: () => undefined })
  afterAll(() => sql.end())
  return sql
}

const postgresJs = connectPostgresJs()
const postgresJsDatabase: onSql.AnyDatabase<onSql.AnyTransaction> = {
  transaction: async (work) => {
    const { value } = await postgresJs.begin(async (tx) => ({
      value: await work({ query: (text, values) => tx.unsafe(text, values as string[]) }),
    }))
    return value
  },
}
describeDriver('postgres.js', server.db, () => ({
  createOutbox: onSql.createOutbox,
  createInbox: (options) => onSql.createInbox({ database: postgresJsDatabase, ...options }),
  transaction: (work) => postgresJsDatabase.transaction(work),
  run: async (tx, sql) => await tx.query(sql, []),
  nonTransactions: [],
  endsBySql: true,
}))

const drizzleDatabases: Record<string, onDrizzle.DrizzleDatabase<onDrizzle.DrizzleTransaction>> = {
  pg: drizzle(pool),
  'postgres.js': drizzleOnPostgresJs(connectPostgresJs()),
  'the RDS Data API': drizzleOnDataApi(rdsClient, { resourceArn, secretArn, database: server.database }),
}
for (const [name, db] of Object.entries(drizzleDatabases)) {
  describeDriver(`Drizzle with ${name}`, server.db, () => ({
    createOutbox: onDrizzle.createOutbox,
    createInbox: (options) => onDrizzle.createInbox({ database: db, ...options }),
    transaction: (work) => db.transaction(work),
    run: async (tx, sql) => await tx.execute(drizzleSql.raw(sql)),
    nonTransactions: [db],
    endsBySql: name !== 'the RDS Data API',
  }))
}

const kysely = new Kysely<object>({ dialect: new PostgresDialect({ pool }), plugins: [new CamelCasePlugin()] })
describeDriver('Kysely on PostgreSQL', server.db, () => ({
  createOutbox: onKysely.createOutbox,
  createInbox: (options) => onKysely.createInbox({ database: kysely, ...options }),
  transaction: (work) => kysely.transaction().execute(work),
  run: (tx, sql) => kyselySql.raw(sql).execute(tx),
  nonTransactions: [kysely],
  endsBySql: true,
}))
