import { setTimeout as sleep } from 'node:timers/promises'
import { sql as drizzleSql } from 'drizzle-orm'
import { drizzle as drizzleOnDataApi } from 'drizzle-orm/aws-data-api/pg'
import { drizzle as drizzleOnMysql } from 'drizzle-orm/mysql2'
import { drizzle as drizzleOnPg } from 'drizzle-orm/node-postgres'
import { drizzle as drizzleOnPostgresJs } from 'drizzle-orm/postgres-js'
import { Kysely, MysqlDialect, PostgresDialect, sql as kyselySql, type Dialect } from 'kysely'
import mysql from 'mysql2/promise'
import pg from 'pg'
import postgres from 'postgres'
import { afterAll, afterEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import * as dataApi from '../../src/client/drivers/data-api.js'
import * as onDrizzle from '../../src/client/drivers/drizzle.js'
import * as onKysely from '../../src/client/drivers/kysely.js'
import * as onMysql2 from '../../src/client/drivers/mysql2.js'
import * as onPg from '../../src/client/drivers/pg.js'
import * as onSql from '../../src/client/drivers/sql.js'
import { inboxStores } from '../../src/store/inbox-stores.js'
import type { ExecuteStatement } from '../../src/store/shared/writing-port.js'
import { engine } from '../support/database/engine.js'
import { startConsumerDatabase } from '../support/database/consumer-database.js'
import { describeTimeout, gate, invocation, buildSqsMessage, sessionRunning } from './contracts/timeout-contract.js'

const database = await startConsumerDatabase(engine)
const { api, login } = database
const options = { consumer: 'stock', schema: database.schema }

function closeAfterAll<Pool extends { end(): Promise<void> }>(pool: Pool): Pool {
  afterAll(() => pool.end())
  return pool
}

/** The pool has no error listener during the tests, so an error event caused by a timeout fails the run. */
function pgPool(max: number): pg.Pool {
  const pool = new pg.Pool({ ...login, max })
  // `end` returns before the connections close, so dropping the database can still cause an error.
  afterAll(() => pool.on('error', () => undefined).end())
  return pool
}

const postgresJs = (max: number) => closeAfterAll(postgres({ ...login, max }))
const mysqlPool = (connectionLimit: number) =>
  closeAfterAll(mysql.createPool({ ...login, connectionLimit, allowPublicKeyRetrieval: true }))

const dataApiInbox = dataApi.createInbox({ database: api.databaseAs(login.user), ...options })
describeTimeout('the RDS Data API', database, {
  inbox: dataApiInbox,
  prepare: (tx, sql) => tx.execute.bind(tx, { sql, repeatable: false }),
})

type Drizzle = onDrizzle.DrizzleDatabase<onDrizzle.DrizzleTransaction>

function describeDrizzle(name: string, db: Drizzle, larger?: Drizzle) {
  describeTimeout(`Drizzle on ${name}`, database, {
    inbox: onDrizzle.createInbox({ database: db, ...options }),
    withSecondConnection: larger && onDrizzle.createInbox({ database: larger, ...options }),
    prepare: (tx, sql) => {
      // The PostgreSQL builder sends its statement when it's awaited, while the MySQL builder sends it immediately.
      const builder = engine === 'postgres' ? tx.execute(drizzleSql.raw(sql)) : undefined
      return () => builder ?? tx.execute(drizzleSql.raw(sql))
    },
  })
}

function describeKysely(dialect: Dialect, larger: Dialect) {
  describeTimeout('Kysely', database, {
    inbox: onKysely.createInbox({ database: new Kysely<object>({ dialect }), ...options }),
    withSecondConnection: onKysely.createInbox({ database: new Kysely<object>({ dialect: larger }), ...options }),
    prepare: (trx, sql) => {
      const derived = trx.withoutPlugins()
      const compiled = kyselySql.raw(sql).compile(derived)
      return () => derived.executeQuery(compiled)
    },
  })

  // Without a gate, only waiting for the handler is safe with every version.
  const withoutGate = (kyselyDialect: Dialect) => {
    const db = new Kysely<object>({ dialect: kyselyDialect })
    return onKysely.createInbox({
      database: { transaction: () => db.transaction().setIsolationLevel('read committed') },
      ...options,
    })
  }
  describeTimeout("Kysely behind a caller's wrapper", database, {
    inbox: withoutGate(dialect),
    withSecondConnection: withoutGate(larger),
    prepare: (trx, sql) => () => kyselySql.raw(sql).execute(trx),
    keepsConnection: true,
  })
}

/** The inbox cannot see the connection behind such a wrapper. */
function wrapConnection(connect: () => Promise<onSql.AnyTransaction & { release?(): void }>) {
  const transaction = async <Value>(work: (tx: onSql.AnyTransaction) => Promise<Value>) => {
    const connection = await connect()
    const tx = connection.release ? { query: connection.query.bind(connection) } : connection
    try {
      await tx.query('BEGIN', [])
      const value = await work(tx)
      await tx.query('COMMIT', [])
      return value
    } catch (error) {
      await tx.query('ROLLBACK', [])
      throw error
    } finally {
      connection.release?.()
    }
  }
  return { transaction }
}

async function openSingleConnection() {
  const connection =
    engine === 'postgres'
      ? new pg.Client(login)
      : await mysql.createConnection({ ...login, allowPublicKeyRetrieval: true })
  onTestFinished(() => connection.end())
  if (connection instanceof pg.Client) {
    await connection.connect()
  }
  return connection
}

function describeWrapper(connect: Parameters<typeof wrapConnection>[0]) {
  describeTimeout('a custom transaction wrapper', database, {
    inbox: onSql.createInbox({ database: wrapConnection(connect), ...options }),
    prepare: (tx, sql) => () => tx.query(sql, []),
    keepsConnection: true,
    waitsForStatement: true,
  })
}

if (engine === 'postgres') {
  const [pool, larger] = [pgPool(1), pgPool(2)]
  describeTimeout('pg', database, {
    inbox: onPg.createInbox({ database: pool, ...options }),
    prepare: (tx, sql) => () => tx.query(sql),
  })
  describeDrizzle('pg', drizzleOnPg(pool))
  describeDrizzle('postgres.js', drizzleOnPostgresJs(postgresJs(1)), drizzleOnPostgresJs(postgresJs(2)))
  describeTimeout('postgres.js', database, {
    inbox: onSql.createInbox({ database: postgresJs(1), ...options }),
    withSecondConnection: onSql.createInbox({ database: postgresJs(2), ...options }),
    prepare: (tx, sql) => () => tx.unsafe(sql),
  })

  const client = dataApi.createRdsDataClient(api.clientConfig)
  afterAll(() => client.destroy())
  const target = { resourceArn: api.resourceArn, secretArn: api.secretFor(login.user), database: api.database }
  describeDrizzle('the RDS Data API', drizzleOnDataApi(client, target))

  describeKysely(new PostgresDialect({ pool }), new PostgresDialect({ pool: larger }))
  describeWrapper(() => pool.connect())
} else {
  const [pool, larger] = [mysqlPool(1), mysqlPool(2)]
  describeTimeout('mysql2', database, {
    inbox: onMysql2.createInbox({ database: pool, ...options }),
    prepare: (tx, sql) => () => tx.query(sql),
  })
  describeDrizzle('mysql2', drizzleOnMysql(pool))
  describeKysely(new MysqlDialect({ pool: pool.pool }), new MysqlDialect({ pool: larger.pool }))
  describeWrapper(() => pool.getConnection())
}

describe('an inbox with a Lambda deadline', () => {
  const effect = vi.fn(() => Promise.resolve())
  const isRecorded = async (id: string) =>
    (await database.query(`SELECT 1 FROM ${database.schema}.inbox_events WHERE event_id = '${id}'`)).length === 1
  const waitForTransactionsToEnd = () => expect.poll(() => api.dataApi.openTransactions()).toEqual([])
  const holdRecord = (id: string) =>
    database.hold(`INSERT INTO ${database.schema}.inbox_events (consumer, event_id) VALUES ('stock', '${id}')`)
  afterEach(async () => {
    await waitForTransactionsToEnd()
    effect.mockClear()
  })

  test('skips a redelivered event if its first delivery committed after the deadline', async () => {
    const { context, expire } = invocation({ graceMs: 1 })
    const returned = gate()
    api.inject({
      operation: 'CommitTransaction',
      fault: { kind: 'held', meanwhile: () => (expire(), returned.opened) },
    })

    const handled = dataApiInbox.handle('committing', effect, { context, redelivered: false })
    await expect(handled).rejects.toMatchObject({ code: 'HandlerTimedOut' })

    returned.open()
    await waitForTransactionsToEnd()
    expect(await dataApiInbox.handle('committing', effect)).toEqual({ handled: false })
  })

  test("doesn't run the handler if the deadline passes during BeginTransaction", async () => {
    const { context, expire } = invocation()
    api.inject({ operation: 'BeginTransaction', fault: { kind: 'held', meanwhile: expire } })
    api.requests.length = 0
    const handle = dataApi.sqsRecordHandler(dataApiInbox, { A: effect })

    await expect(handle(buildSqsMessage('late'), context)).rejects.toMatchObject({ code: 'HandlerTimedOut' })
    await expect
      .poll(() => api.requests.map(({ operation }) => operation))
      .toEqual(['BeginTransaction', 'RollbackTransaction'])
    expect(effect).not.toHaveBeenCalled()
  })

  test("throws RecordLocked and never runs the handler if a first delivery's inbox record is locked", async () => {
    const { context } = invocation({ graceMs: 1 })
    const release = await holdRecord('first')
    const handle = dataApi.sqsRecordHandler(dataApiInbox, { A: effect })
    await expect(handle(buildSqsMessage('first'), context)).rejects.toMatchObject({ code: 'RecordLocked' })

    await release()
    await waitForTransactionsToEnd()
    expect([effect.mock.calls, await isRecorded('first')]).toEqual([[], false])
  })

  test("doesn't terminate a session that a pooler has reused for another transaction", async () => {
    const [store, consumer] = [inboxStores[engine], api.databaseAs(login.user)]
    const createRunner =
      (tx: dataApi.DataApiTransaction): ExecuteStatement =>
      async (statement) =>
        (await tx.execute(statement)).rows

    const record = { ...options, eventId: 'spared', replayId: '', callId: 'c1', writer: undefined }
    const { sessionId = '' } = await consumer.transaction((tx) => store.insert(createRunner(tx), record, {}))
    const blockedSql = 'INSERT INTO orders (id) VALUES (1)'
    const release = await database.hold(blockedSql)

    const other = consumer.transaction((tx) => tx.execute(blockedSql), { maxAttempts: 1 })
    const id = sessionId.replace(/^\d+/, String(await sessionRunning(database, blockedSql)))

    await consumer.transaction((tx) =>
      store.endOtherSession(createRunner(tx), { id, how: 'terminate', askedAtMs: Date.now() - 60_000 }),
    )
    await release()

    await expect(other).resolves.toBeDefined()
  })

  test.runIf(engine === 'postgres')(
    "terminates a timed-out handler's session even if the session has assumed another role",
    async () => {
      const role = `${login.user}_role`
      await database.query(`CREATE ROLE ${role} ROLE ${login.user};
      GRANT USAGE ON SCHEMA outbox TO ${role};
      GRANT SELECT, INSERT ON orders, outbox.inbox_events TO ${role}`)
      const pool = new pg.Pool({ ...login, max: 1, options: `-c role=${role}` })
      const blockedSql = 'INSERT INTO orders (id) VALUES (2)'
      const release = await database.hold(blockedSql)
      try {
        const { context, expire } = invocation()
        const handled = onPg
          .createInbox({ database: pool, ...options })
          .handle('role', (tx) => tx.query(blockedSql), { context })
        const session = await sessionRunning(database, blockedSql)
        expire()

        await expect(handled).rejects.toMatchObject({ message: expect.not.stringContaining('may still') as unknown })
        await expect
          .poll(() => database.query(`SELECT 1 FROM pg_stat_activity WHERE pid = ${String(session)}`))
          .toEqual([])
      } finally {
        await release()
        await pool.end()
        await database.query(`DROP OWNED BY ${role}; DROP ROLE ${role}`)
      }
    },
  )

  test("waits for a timed-out handler instead of closing a connection that isn't pooled", async () => {
    const connection = await openSingleConnection()
    const db: Drizzle = connection instanceof pg.Client ? drizzleOnPg(connection) : drizzleOnMysql(connection)
    const inbox = onDrizzle.createInbox({ database: db, ...options })
    const { context, expire } = invocation({ graceMs: 1 })
    let hasReturned = false
    const lateHandler = async (tx: onDrizzle.DrizzleTransaction) => {
      expire()
      await sleep(200)
      hasReturned = true
      await tx.execute(drizzleSql.raw('INSERT INTO orders (id) VALUES (3)'))
    }

    await expect(inbox.handle('single', lateHandler, { context, redelivered: false })).rejects.toMatchObject({
      code: 'HandlerTimedOut',
    })
    expect([hasReturned, await database.query('SELECT id FROM orders WHERE id = 3')]).toEqual([true, []])
    expect(await inbox.handle('single', effect)).toMatchObject({ handled: true })
  })

  test('delays the next event until a timed-out handler returns if a custom transaction wrapper shares one connection', async () => {
    const connection: onSql.AnyTransaction = await openSingleConnection()
    const tx = { query: connection.query.bind(connection) }
    const shared = wrapConnection(() => Promise.resolve(tx))
    const newInbox = () => onSql.createInbox({ database: shared, ...options })

    const { context, expire } = invocation({ graceMs: 200 })
    const placeOrder = (id: number, on = connection) => on.query(`INSERT INTO orders (id) VALUES (${id})`, [])
    const resumed = gate()
    const lateHandler = async () => {
      await placeOrder(4, tx)
      expire()
      await resumed.opened
      await placeOrder(5)
    }

    await expect(newInbox().handle('hidden', lateHandler, { context, redelivered: false })).rejects.toThrow(
      'ran out of time',
    )

    const next = newInbox().handle('hidden', effect, { context })
    expire()
    expect(await Promise.race([next.catch(() => 'failed'), sleep(400, 'waiting')])).toBe('waiting')

    resumed.open()
    await expect(next).rejects.toThrow('ran out of time')
    expect(await newInbox().handle('hidden', async () => placeOrder(6, tx))).toMatchObject({ handled: true })
    expect(await database.query('SELECT id FROM orders WHERE id IN (4, 5, 6)')).toEqual([
      { id: expect.toBeOneOf([6, '6']) as unknown },
    ])
  })

  test("doesn't start a transaction on a shared connection until the timed-out transaction has rolled back", async () => {
    const [connection, begun, sent] = [(await openSingleConnection()) as onSql.AnyTransaction, gate(), [] as string[]]
    const query = async (sql: string, values: unknown[]) => {
      if (sent.push(sql) === 1) {
        await begun.opened
      }
      return connection.query(sql, values)
    }

    const inbox = onSql.createInbox({ database: wrapConnection(() => Promise.resolve({ query })), ...options })
    const { context, expire } = invocation({ graceMs: 1 })

    const slow = inbox.handle('slow begin', effect, { context })
    expire()
    await expect(slow).rejects.toThrow('ran out of time')

    const next = inbox.handle('slow begin', effect)
    setImmediate(begun.open)
    expect([await next, sent.slice(0, 3)]).toMatchObject([{ handled: true }, ['BEGIN', 'ROLLBACK', 'BEGIN']])
  })

  test("throws RecordLocked without retrying if a redelivered event's inbox record is locked", async () => {
    const release = await holdRecord('again')
    api.requests.length = 0
    await expect(dataApiInbox.handle('again', effect, { redelivered: true })).rejects.toMatchObject({
      code: 'RecordLocked',
    })

    await release()
    expect(api.requests.filter(({ sql }) => sql?.includes('inbox_events'))).toHaveLength(1)
  })

  test('makes the same database calls on a first delivery as an inbox without a deadline', async () => {
    await dataApiInbox.handle('warm', effect)
    const recordCalls = async (handle: () => Promise<unknown>) => {
      api.requests.length = 0
      await handle()
      return api.requests.map(({ operation, sql }) => sql ?? operation)
    }

    const handle = dataApi.sqsRecordHandler(dataApiInbox, { A: effect })
    const withLimit = await recordCalls(() => handle(buildSqsMessage('limited'), invocation().context))

    expect(withLimit).toEqual(await recordCalls(() => dataApiInbox.handle('unlimited', effect)))
  })
})
