// test/external/orm/timeouts.test.ts runs the same contract on the larger libraries.
import { EventEmitter } from 'node:events'
import { drizzle } from 'drizzle-orm/node-postgres'
import { CompiledQuery, Kysely, PostgresDialect, PostgresDriver, sql, type DatabaseConnection } from 'kysely'
import pg from 'pg'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import * as onDrizzle from '../../../src/client/drivers/drizzle.js'
import * as onKysely from '../../../src/client/drivers/kysely.js'
import * as onPg from '../../../src/client/drivers/pg.js'
import * as onPrisma from '../../../src/client/drivers/prisma.js'
import { withSavepointCheck } from '../../../src/client/drivers/libraries/mikro-orm-savepoints.js'
import { closeIfRollingBack, watchRollbacks } from '../../../src/client/drivers/connections/query-timeout.js'
import * as onSql from '../../../src/client/drivers/sql.js'
import { processWide } from '../../../src/platform/process-wide.js'
import { startConsumerDatabase } from '../../support/database/consumer-database.js'
import { startTcpProxy } from '../../support/network/tcp-proxy.js'
import {
  createId,
  describeQueryTimeout,
  insertOrder,
  QUERY_TIMEOUT_MS,
  readOrders,
} from '../contracts/query-timeout-contract.js'

const server = await startConsumerDatabase('postgres')
const settings = { ...server.login, query_timeout: QUERY_TIMEOUT_MS }
const consumer = 'stock'
const CLOSED = 'Client was closed'

const createPool = () => new pg.Pool({ ...settings, max: 1 })

/** Like Kysely 0.27, this returns a connection to the pool even if its rollback fails. */
class OldDriver extends PostgresDriver {
  override async rollbackTransaction(connection: DatabaseConnection) {
    await connection.executeQuery(CompiledQuery.raw('rollback'))
  }
}

/** Passes `wrap(client)` to the handler and releases the client even if the rollback fails. */
function createWrapper<Tx>(pool: pg.Pool, wrap: (client: pg.PoolClient) => Tx) {
  return {
    async transaction<Value>(work: (tx: Tx) => Promise<Value>) {
      const client = await pool.connect()
      try {
        await client.query('BEGIN')
        const value = await work(wrap(client))
        await client.query('COMMIT')
        return value
      } catch (error) {
        await new Promise((resolve) => client.query('/* app=shop */ ROLLBACK', resolve))
        throw error
      } finally {
        client.release()
      }
    },
  }
}

describeQueryTimeout('pg', server, () => {
  const pool = createPool()
  return {
    inbox: onPg.createInbox({ consumer, database: pool }),
    run: (tx, text) => tx.query(text),
    end: () => pool.end(),
  }
})

describeQueryTimeout('Drizzle', server, () => {
  const pool = createPool()
  return {
    inbox: onDrizzle.createInbox({ consumer, database: drizzle(pool) }),
    run: (tx, text) => tx.execute(text),
    nest: (tx, step) => tx.transaction(step),
    end: () => pool.end(),
  }
})

for (const [name, Driver] of [
  ['Kysely', PostgresDriver],
  ['An older Kysely', OldDriver],
] as const) {
  describeQueryTimeout(name, server, () => {
    const pool = createPool()
    const dialect = Object.assign(new PostgresDialect({ pool }), { createDriver: () => new Driver({ pool }) })
    return {
      inbox: onKysely.createInbox<object>({ consumer, database: new Kysely<object>({ dialect }) }),
      run: (trx, text) => sql.raw(text).execute(trx),
      end: () => pool.end(),
    }
  })
}

describeQueryTimeout('A wrapper that passes a proxy of its client', server, () => {
  const pool = createPool()
  const database = createWrapper(pool, (client): onSql.AnyTransaction => new Proxy(client, {}))
  return {
    inbox: onSql.createInbox({ consumer, database }),
    run: (tx, text) => tx.query(text, []),
    end: () => pool.end(),
  }
})

async function connect(clientSettings: pg.ClientConfig = settings) {
  const client = new pg.Client(clientSettings)
  await client.connect()
  onTestFinished(() => client.end())
  return client
}

/** Returns a statement that waits for a lock until you call `release` or the test ends. */
async function block() {
  const statement = insertOrder(createId())
  const releaseLock = await server.hold(statement)
  let released: Promise<unknown> | undefined
  const release = () => (released ??= releaseLock())
  onTestFinished(async () => {
    await release()
  })
  return { statement, release }
}

/** Fails a transaction so that its rollback times out. */
async function dropRollback(client: pg.ClientBase) {
  const { statement, release } = await block()
  await client.query('BEGIN')
  await Promise.allSettled([client.query(statement), client.query('ROLLBACK')])
  await release()
}

describe('a single connection', () => {
  test('is closed if its rollback times out', async () => {
    const inbox = onDrizzle.createInbox({ consumer, database: drizzle(await connect()) })
    const { statement, release } = await block()

    await expect(inbox.handle('closed', (tx) => tx.execute(statement))).rejects.toThrow(statement)
    await release()

    await expect(inbox.handle('closed', () => Promise.resolve())).rejects.toMatchObject({
      cause: { message: expect.stringContaining(CLOSED) as string },
    })
  })

  test("keeps a test's outer transaction if the rollback is answered after a timeout", async () => {
    const fixtureId = createId()
    const { statement, release } = await block()

    await drizzle(await connect()).transaction(async (outer) => {
      const inbox = onDrizzle.createInbox({ consumer, database: outer })
      await outer.execute(insertOrder(fixtureId))

      const failed = inbox.handle('outer', (tx) => tx.execute(statement).finally(release))
      await expect(failed).rejects.toThrow(statement)
      expect(await inbox.handle('outer', () => Promise.resolve())).toMatchObject({ handled: true })
    })

    expect(await readOrders(server, [fixtureId])).toEqual([fixtureId])
  })

  test("stays open if a rollback times out in the service's own transaction", async () => {
    const client = await connect()
    await onDrizzle.createInbox({ consumer, database: drizzle(client) }).handle('own', () => Promise.resolve())

    await dropRollback(client)

    await expect(client.query('ROLLBACK')).resolves.toMatchObject({ command: 'ROLLBACK' })
  })

  test('stays open if the server rejects a rollback', async () => {
    const client = await connect()
    watchRollbacks(client)

    await expect(client.query('ROLLBACK TO SAVEPOINT absent')).rejects.toThrow('transaction blocks')

    await expect(client.query('SELECT 1')).resolves.toMatchObject({ rowCount: 1 })
  })

  test('stays open if a commit times out after reaching the server', async () => {
    const client = await connect()
    const { statement, release } = await block()
    watchRollbacks(client)

    await expect(client.query(`COMMIT; ${statement}`)).rejects.toThrow('Query read timeout')
    await release()

    await expect(client.query('SELECT 1')).resolves.toMatchObject({ rowCount: 1 })
  })

  test('is closed if its library stops waiting for the rollback', async () => {
    const client = await connect({ ...settings, query_timeout: 600_000 })
    const { statement } = await block()
    watchRollbacks(client)
    await client.query('ROLLBACK')
    closeIfRollingBack(client)
    await client.query('BEGIN')

    void Promise.allSettled([client.query(statement), client.query('ROLLBACK')])
    closeIfRollingBack(client)

    await expect(client.query({ text: 'SELECT 1', query_timeout: QUERY_TIMEOUT_MS } as pg.QueryConfig)).rejects.toThrow(
      CLOSED,
    )
  })

  test("keeps a test's spy on its query method", async () => {
    const client = await connect()
    const spy = vi.spyOn(client, 'query')

    await onDrizzle.createInbox({ consumer, database: drizzle(client) }).handle('spy', () => Promise.resolve())

    expect(Reflect.get(client, 'query')).toBe(spy)
  })

  test('is watched again after the app restores its query method', async () => {
    const client = await connect()
    const query = client.query.bind(client)
    const stopWatching = watchRollbacks(client)
    client.query = query
    stopWatching()

    watchRollbacks(client)
    await dropRollback(client)

    await expect(client.query('SELECT 1')).rejects.toThrow(CLOSED)
  })

  test("isn't modified if it has no query_timeout", async () => {
    const client = await connect(server.login)
    const handler = vi.fn(() => Promise.resolve(Object.hasOwn(client, 'query')))

    await onDrizzle.createInbox({ consumer, database: drizzle(client) }).handle('plain', handler)

    expect(handler).toHaveResolvedWith(false)
  })
})

test('fails a MikroORM handler that continues after its rollback to a savepoint timed out', async () => {
  const kysely = new Kysely<object>({ dialect: new PostgresDialect({ pool: createPool() }) })
  const trx = await kysely.startTransaction().execute()
  onTestFinished(() =>
    trx
      .rollback()
      .execute()
      .then(() => kysely.destroy()),
  )
  const { statement, release } = await block()

  // Like MikroORM 7, this entity manager's transaction is a Kysely transaction.
  const handled = withSavepointCheck({ getTransactionContext: () => trx }, async () => {
    const step = await trx.savepoint('step').execute()
    await Promise.allSettled([sql.raw(statement).execute(step)])
    await step.rollbackToSavepoint('step').execute().catch(release)
  })

  await expect(handled).rejects.toThrow('Query read timeout')
})

// For example, TypeORM rolls back the whole transaction if a SAVEPOINT times out.
test('closes a connection before its library releases it if the transaction has already ended', async () => {
  const pool = createPool()
  onTestFinished(() => pool.end())
  const client = await pool.connect()
  const manager = { query: client.query.bind(client), queryRunner: { databaseConnection: client, transactionDepth: 1 } }
  const transaction = async <Value>(work: (tx: onSql.AnyTransaction) => Promise<Value>) => {
    await client.query('BEGIN')
    return work(manager).finally(() => client.release())
  }

  const handled = onSql.createInbox({ consumer, database: { transaction } }).handle('ended', async (tx) => {
    await tx.query('ROLLBACK', [])
    throw new Error('the step failed')
  })

  await expect(handled).rejects.toThrow('the step failed')
  await expect(pool.query('SELECT 1')).resolves.toMatchObject({ rowCount: 1 })
})

function watchWarnings() {
  processWide('query-timeout-warning', () => ({ hasWarned: false })).hasWarned = false
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
  onTestFinished(() => warn.mockRestore())
  return () =>
    warn.mock.calls.filter(([, type]) => (type as unknown) === 'QueryTimeoutWarning').map(([message]) => message)
}

test.for([
  ['hides its client', (client: pg.PoolClient) => ({ query: client.query.bind(client) }), 1],
  ['passes its client', (client: pg.PoolClient) => client, 0],
] as const)('warns about a timeout only if it cannot close the connection: a wrapper %s', async ([, wrap, count]) => {
  const readWarnings = watchWarnings()
  const pool = createPool()
  onTestFinished(() => pool.end())
  const inbox = onSql.createInbox({ consumer, database: createWrapper<onSql.AnyTransaction>(pool, wrap) })
  const { statement, release } = await block()

  await expect(inbox.handle('warning', () => Promise.reject(new Error('ordinary')))).rejects.toThrow('ordinary')
  expect(readWarnings()).toEqual([])
  await expect(
    inbox.handle('warning', async (tx) => Promise.resolve(tx.query(statement, [])).finally(release)),
  ).rejects.toThrow('timeout')

  expect(readWarnings()).toEqual(Array(count).fill(expect.stringContaining('statement_timeout')))
})

// The first row is a documented limit. If it starts to fail, correct the manual and the warning.
test.for([
  {
    wrapper: 'hides its client',
    wrap: (client: pg.PoolClient) => ({ query: client.query.bind(client) }),
    isHalfCommitted: true,
  },
  { wrapper: 'passes its client', wrap: (client: pg.PoolClient) => client, isHalfCommitted: false },
])(
  'despite statement_timeout, a stalled proxy commits half a handler only on a hidden connection: a wrapper $wrapper',
  async ({ wrap, isHalfCommitted }) => {
    const readWarnings = watchWarnings()
    const proxy = await startTcpProxy(settings.port)
    const pool = new pg.Pool({ ...settings, port: proxy.port, statement_timeout: QUERY_TIMEOUT_MS, max: 1 })
    onTestFinished(() => pool.end().then(() => proxy.stop()))
    const inbox = onSql.createInbox({ consumer, database: createWrapper<onSql.AnyTransaction>(pool, wrap) })
    const firstHalfId = createId()
    const eventId = String(firstHalfId)

    // The server has no slow statement to cancel, so the statement and the rollback both time out in the client.
    const failed = inbox.handle(eventId, async (tx) => {
      await tx.query(insertOrder(firstHalfId), [])
      proxy.hang('open')
      await tx.query('SELECT 1', [])
    })
    await expect(failed).rejects.toThrow('Query read timeout')
    // The stall must also outlast the rollback that ends the inbox's search for a half commit.
    await expect.poll(() => pool.totalCount - pool.idleCount).toBe(0)
    proxy.restore()
    await inbox.handle(String(createId()), () => Promise.resolve())

    expect(await readOrders(server, [firstHalfId])).toEqual(isHalfCommitted ? [firstHalfId] : [])
    expect(await inbox.handle(eventId, () => Promise.resolve())).toMatchObject({ handled: !isHalfCommitted })
    expect(readWarnings()).toEqual(isHalfCommitted ? [expect.stringContaining('not after a stalled response')] : [])
  },
)

describe("Prisma's pool", () => {
  /** Has only the members of a Prisma client that lead to its pool. */
  function setUpPrisma(adapterMembers: object = {}) {
    const pool = createPool()
    onTestFinished(() => pool.end())
    const adapter = {
      provider: 'postgres',
      adapterName: '@prisma/adapter-pg',
      config: settings,
      connect: () => Promise.resolve({ underlyingDriver: () => pool }),
      ...adapterMembers,
    }
    const logEmitter = new EventEmitter()
    return {
      pool,
      adapter,
      logEmitter,
      prisma: { _extensions: {}, _engineConfig: { adapter, logEmitter }, $transaction: vi.fn() },
    }
  }

  async function expectClosedAfterDroppedRollback(pool: pg.Pool) {
    const client = await pool.connect()
    onTestFinished(() => client.release())
    await dropRollback(client)
    await expect(client.query('SELECT 1')).rejects.toThrow(CLOSED)
  }

  test('is watched if the adapter was given a pool that is already connected', async () => {
    const { pool, adapter, prisma } = setUpPrisma()
    Object.assign(adapter, { externalPool: pool })
    await pool.query('SELECT 1')

    onPrisma.createInbox({ consumer, database: prisma })

    await expectClosedAfterDroppedRollback(pool)
  })

  test('gets one listener if multiple adapters share it', () => {
    const { pool } = setUpPrisma()

    onPrisma.createInbox({ consumer, database: setUpPrisma({ externalPool: pool }).prisma })
    onPrisma.createInbox({ consumer, database: setUpPrisma({ externalPool: pool }).prisma })

    expect(pool.listenerCount('connect')).toBe(1)
  })

  test('is watched if Prisma connects after the inbox is created', async () => {
    const { pool, adapter, prisma } = setUpPrisma()

    onPrisma.createInbox({ consumer, database: prisma })
    await adapter.connect()

    await expectClosedAfterDroppedRollback(pool)
  })

  test.for([
    { when: 'it is hidden', connects: false, statementTimeoutMs: undefined, count: 1 },
    { when: 'statement_timeout is longer', connects: false, statementTimeoutMs: QUERY_TIMEOUT_MS + 1, count: 1 },
    { when: 'statement_timeout is equal', connects: false, statementTimeoutMs: QUERY_TIMEOUT_MS, count: 0 },
    { when: 'it is watched', connects: true, statementTimeoutMs: undefined, count: 0 },
  ])('causes $count warnings for two timeouts if $when', async ({ connects, statementTimeoutMs, count }) => {
    const readWarnings = watchWarnings()
    const { adapter, logEmitter, prisma } = setUpPrisma({
      config: { ...settings, statement_timeout: statementTimeoutMs },
    })
    onPrisma.createInbox({ consumer, database: prisma })
    if (connects) {
      await adapter.connect()
    }

    logEmitter.emit('error', { message: 'Query read timeout' })
    logEmitter.emit('error', { message: 'Query read timeout' })

    expect(readWarnings()).toHaveLength(count)
  })

  test("isn't inspected by createInbox if the client is created on first use", () => {
    const connectLazily = vi.fn()

    onPrisma.createInbox({ consumer, database: new Proxy({}, { get: connectLazily, has: connectLazily }) as never })

    expect(connectLazily).not.toHaveBeenCalled()
  })
})
