import { setTimeout as sleep } from 'node:timers/promises'
import { drizzle as drizzleOnDataApi } from 'drizzle-orm/aws-data-api/pg'
import { drizzle as drizzleOnMysql } from 'drizzle-orm/mysql2'
import { drizzle as drizzleOnPg } from 'drizzle-orm/node-postgres'
import { Kysely, MysqlDialect, PostgresDialect } from 'kysely'
import mysql from 'mysql2/promise'
import pg from 'pg'
import postgres from 'postgres'
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import * as dataApi from '../../src/client/drivers/data-api.js'
import * as onDrizzle from '../../src/client/drivers/drizzle.js'
import type { Inbox } from '../../src/client/drivers/shared/exports.js'
import * as onKysely from '../../src/client/drivers/kysely.js'
import * as onMysql2 from '../../src/client/drivers/mysql2.js'
import * as onPg from '../../src/client/drivers/pg.js'
import * as onSql from '../../src/client/drivers/sql.js'
import { engine } from '../support/database/engine.js'
import { startConsumerDatabase } from '../support/database/consumer-database.js'
import { startTcpProxy } from '../support/network/tcp-proxy.js'
import { gate, invocation } from './contracts/timeout-contract.js'

const { api, login, schema } = await startConsumerDatabase(engine)
const options = { consumer: 'stock', schema }
const proxy = await startTcpProxy(login.port)
afterAll(() => proxy.stop())

const BLAMES_DATABASE = 'ran out of time while waiting for the database'
const BLAMES_TIMEOUT = 'increase its timeout'
const succeed = () => Promise.resolve()

/** Resolves to a string if `call` hangs so that the test fails without waiting for its own timeout. */
const unlessHanging = (call: Promise<unknown>) => Promise.race([call, sleep(15_000, 'no response', { ref: false })])

/** Handles an event and reaches the deadline shortly after `isStuck` resolves. */
async function timeOut<Tx>(
  inbox: Inbox<Tx>,
  effect: (tx: Tx) => Promise<unknown>,
  { eventId = crypto.randomUUID(), isStuck = Promise.resolve(), graceMs = 200 } = {},
): Promise<unknown> {
  const { context, expire } = invocation({ graceMs })
  void isStuck.then(() => sleep(50)).then(expire)
  return unlessHanging(inbox.handle(eventId, effect, { context, redelivered: false }))
}

function describeDataApi<Tx extends { execute(sql: string): PromiseLike<unknown> }>(
  name: string,
  createInbox: () => Inbox<Tx>,
): void {
  /** Holds back every call until the returned function is called. */
  function startOutage(): () => void {
    const recovery = gate()
    api.inject({ times: Infinity, fault: { kind: 'held', meanwhile: () => recovery.opened } })
    const endOutage = () => {
      api.clearFaults()
      recovery.open()
    }
    onTestFinished(endOutage)
    return endOutage
  }

  describe(`a consumer using ${name}`, () => {
    test('reports a database timeout on every invocation during an outage and commits nothing afterward', async () => {
      const inbox = createInbox()
      const effect = vi.fn(succeed)
      const countCalls = (operation: string) => api.requests.filter((call) => call.operation === operation).length
      api.requests.length = 0

      const endOutage = startOutage()
      for (let invocations = 0; invocations < 3; invocations++) {
        await expect(timeOut(inbox, effect)).rejects.toThrow(BLAMES_DATABASE)
      }
      endOutage()

      await expect.poll(() => countCalls('RollbackTransaction')).toBe(3)
      expect(countCalls('CommitTransaction')).toBe(0)
      expect(effect).not.toHaveBeenCalled()
    })

    test('reports a database timeout and rolls back if an outage starts during the handler', async () => {
      const inbox = createInbox()
      const eventId = crypto.randomUUID()
      const stuck = gate()
      let endOutage!: () => void
      const effect = async (tx: Tx) => {
        endOutage = startOutage()
        stuck.open()
        await tx.execute('SELECT 1')
      }

      await expect(timeOut(inbox, effect, { eventId, isStuck: stuck.opened })).rejects.toThrow(BLAMES_DATABASE)
      await expect(timeOut(inbox, succeed)).rejects.toThrow(BLAMES_DATABASE)
      endOutage()

      expect(await inbox.handle(eventId, succeed)).toMatchObject({ handled: true })
    })

    test('reports a database timeout and handles later events if a commit gets no response', async () => {
      const inbox = createInbox()
      const stuck = gate()
      const recovery = gate()
      onTestFinished(recovery.open)
      let transactionId: unknown
      // Hold every commit, because an earlier test's abandoned call can still send one.
      const meanwhile = () => {
        if (api.requests.at(-1)?.body['transactionId'] === transactionId) {
          stuck.open()
        }
        return recovery.opened
      }
      api.inject({ operation: 'CommitTransaction', times: Infinity, fault: { kind: 'held', meanwhile } })
      const effect = async (tx: Tx) => {
        await tx.execute('SELECT 42')
        transactionId = api.requests.findLast(({ sql }) => sql === 'SELECT 42')?.body['transactionId']
      }

      await expect(timeOut(inbox, effect, { isStuck: stuck.opened })).rejects.toThrow(BLAMES_DATABASE)
      api.clearFaults()

      expect(await unlessHanging(inbox.handle(crypto.randomUUID(), succeed))).toMatchObject({ handled: true })
    })

    test("suggests increasing the function's timeout if the handler is slow", async () => {
      const stuck = gate()
      const hang = () => new Promise(stuck.open)

      const delivery = timeOut(createInbox(), hang, { isStuck: stuck.opened, graceMs: 10_000 })

      await expect(delivery).rejects.toThrow(BLAMES_TIMEOUT)
    })
  })
}

describeDataApi('the Data API', () => dataApi.createInbox({ database: api.databaseAs(login.user), ...options }))

if (engine === 'postgres') {
  const client = dataApi.createRdsDataClient(api.clientConfig)
  afterAll(() => client.destroy())
  const target = { resourceArn: api.resourceArn, secretArn: api.secretFor(login.user), database: api.database }
  describeDataApi('Drizzle on the Data API', () =>
    onDrizzle.createInbox<onDrizzle.DrizzleTransaction>({ database: drizzleOnDataApi(client, target), ...options }),
  )
}

describe('a consumer whose pooled connection stops responding', () => {
  function connectToPostgres(port: number, max: number) {
    const pool = new pg.Pool({ ...login, port, max })
    const sql = postgres({ ...login, port, max })
    const kysely = new Kysely<object>({ dialect: new PostgresDialect({ pool }) })
    const inboxes: Record<string, Inbox<unknown>> = {
      'the driver': onPg.createInbox({ database: pool, ...options }),
      Drizzle: onDrizzle.createInbox({ database: drizzleOnPg(pool), ...options }),
      Kysely: onKysely.createInbox({ database: kysely, ...options }),
      'postgres.js': onSql.createInbox({ database: sql, ...options }),
    }
    return { inboxes, close: () => Promise.all([pool.end(), sql.end()]) }
  }

  function connectToMysql(port: number, connectionLimit: number) {
    const pool = mysql.createPool({ ...login, port, connectionLimit, allowPublicKeyRetrieval: true })
    const kysely = new Kysely<object>({ dialect: new MysqlDialect({ pool: pool.pool }) })
    const inboxes: Record<string, Inbox<unknown>> = {
      'the driver': onMysql2.createInbox({ database: pool, ...options }),
      Drizzle: onDrizzle.createInbox({ database: drizzleOnMysql(pool), ...options }),
      Kysely: onKysely.createInbox({ database: kysely, ...options }),
    }
    return { inboxes, close: () => pool.end() }
  }

  /** Returns an inbox whose pool has one idle connection through the proxy. */
  async function setUp(library: string, poolSize: number) {
    const connect = engine === 'postgres' ? connectToPostgres : connectToMysql
    const { inboxes, close } = connect(proxy.port, poolSize)
    onTestFinished(async () => {
      proxy.restore()
      await close()
    })

    const inbox = inboxes[library]!
    await inbox.handle(crypto.randomUUID(), succeed)
    return inbox
  }

  const smallestPools: [library: string, poolSize: number][] = [
    ['the driver', 1],
    ['Drizzle', 2],
    ['Kysely', 2],
  ]
  if (engine === 'postgres') {
    smallestPools.push(['postgres.js', 2])
  }

  test.each(smallestPools)(
    'times out once and then handles the next event, using %s with a pool size of %i',
    async (library, poolSize) => {
      const inbox = await setUp(library, poolSize)

      proxy.hang('open')
      await expect(timeOut(inbox, succeed)).rejects.toThrow(BLAMES_DATABASE)

      expect(await unlessHanging(inbox.handle(crypto.randomUUID(), succeed))).toMatchObject({ handled: true })
    },
  )

  test.each(['the driver', 'Drizzle'])(
    'reports a timeout on each invocation with %s if new connections hang too',
    async (library) => {
      const inbox = await setUp(library, 3)

      proxy.hang('all')

      for (let invocations = 0; invocations < 3; invocations++) {
        await expect(timeOut(inbox, succeed)).rejects.toThrow(BLAMES_DATABASE)
      }
    },
  )

  test('warns and waits for Lambda to restart the process if no connection can be freed', async () => {
    const inbox = await setUp('Drizzle', 1)
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
    onTestFinished(() => warn.mockRestore())
    proxy.hang('open')
    await expect(timeOut(inbox, succeed)).rejects.toThrow(BLAMES_DATABASE)

    const onFailure = vi.fn()
    const delivery = timeOut(inbox, succeed).catch(onFailure)

    await expect.poll(() => warn.mock.calls).toEqual([[expect.stringContaining('database'), 'InboxTimeoutWarning']])
    expect(onFailure).not.toHaveBeenCalled()
    proxy.restore()
    await delivery
  })
})
