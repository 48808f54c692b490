// With default settings, each delivery either takes effect once or fails.
import { BeginTransactionCommand } from '@aws-sdk/client-rds-data'
import mysql from 'mysql2'
import pg from 'pg'
import { Kysely, PostgresDialect } from 'kysely'
import { afterAll, afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import * as onDataApi from '../../src/client/drivers/data-api.js'
import * as onDrizzle from '../../src/client/drivers/drizzle.js'
import * as onKysely from '../../src/client/drivers/kysely.js'
import * as onMysql2 from '../../src/client/drivers/mysql2.js'
import * as onPg from '../../src/client/drivers/pg.js'
import * as onPrisma from '../../src/client/drivers/prisma.js'
import * as onSql from '../../src/client/drivers/sql.js'
import { changeConsumerEvents } from '../../src/operations/consumers/change-events.js'
import { describeHandling } from '../../src/operations/format/inbox-text.js'
import { readInbox } from '../../src/store/list/inbox-records.js'
import { CONSUMER, PlanDatabase } from '../support/library/database.js'
import { createFastClock, createPlanDrivers } from '../support/library/drivers.js'

const server = await PlanDatabase.start()
const isMysql = server.engine === 'mysql'
// On MySQL, all databases of a server share the inbox's schema.
const otherServer = isMysql ? undefined : await PlanDatabase.start()
const directDrivers = (await createPlanDrivers(server)).filter(({ name }) => /^(pg|mysql2|Drizzle|Kysely)$/.test(name))
const nativeDriver = directDrivers[0]!
const database = onDataApi.createDataApiDatabase({ ...server.target, client: server.sdk, clock: createFastClock() })
const inbox = onDataApi.createInbox({ consumer: CONSUMER, database })

let id = 0
beforeEach(() => {
  id++
})
afterEach(() => {
  server.api.clearFaults()
  vi.restoreAllMocks()
})

const FAILURE = new Error('out of stock')
const noEffect = () => Promise.resolve()
const createEvent = (fields: object = {}) => ({ id: `message/${id}`, type: 'Paid', data: {}, ...fields })
const buildInsert = (mark: string) => `INSERT INTO marks VALUES (${id}, '${mark}')`
const pay = (tx: onDataApi.DataApiTransaction) => tx.execute(buildInsert('paid'))
const readMarks = async () => (await server.storedBy(id)).filter((mark) => !mark.startsWith('record of')).toSorted()

function openNativePool(): unknown {
  if (isMysql) {
    const pool = mysql.createPool({ uri: server.url, allowPublicKeyRetrieval: true } as mysql.PoolOptions).promise()
    afterAll(() => pool.end())
    return pool
  }

  const pool = new pg.Pool({ connectionString: server.url }).on('error', () => undefined)
  afterAll(() => pool.end())
  return pool
}

describe('a handler', () => {
  it('is rolled back if it returns an Error', async () => {
    const handle = onDataApi.eventHandler(inbox, { Paid: (_, tx) => pay(tx).then(() => FAILURE) })

    await expect(handle(createEvent())).rejects.toBe(FAILURE)

    expect(await server.storedBy(id)).toEqual([])
  })

  it('runs again only in a redelivery if it loses a response', async () => {
    const effect = vi.fn(pay)
    server.api.inject({ match: 'INTO marks', fault: { kind: 'drop-reply' } })

    await expect(inbox.handle(createEvent(), effect)).rejects.toMatchObject({ code: 'Sql' })
    expect(effect).toHaveBeenCalledOnce()

    await inbox.handle(createEvent(), effect)
    expect(await readMarks()).toEqual(['paid'])
  })

  it("runs once, and its error is reported, if the caller's transaction method retries", async () => {
    const transaction: typeof database.transaction = (work) =>
      database.transaction(work).catch(() => database.transaction(work))
    const retryingInbox = onDataApi.createInbox({ consumer: CONSUMER, database: { ...database, transaction } })
    const effect = vi.fn(() => Promise.reject(FAILURE))

    await expect(retryingInbox.handle(createEvent(), effect)).rejects.toBe(FAILURE)

    expect(effect).toHaveBeenCalledOnce()
  })

  it("reports the database's reason and starts no other transaction if its commit fails", async () => {
    const send = vi.spyOn(server.sdk, 'send')
    const message = 'ERROR: could not serialize access; SQLState: 40001'
    server.api.inject({
      operation: 'CommitTransaction',
      fault: { kind: 'error', name: 'DatabaseErrorException', message },
    })

    await expect(inbox.handle(createEvent(), pay)).rejects.toMatchObject({ sqlState: '40001' })

    expect(send.mock.calls.filter(([command]) => command instanceof BeginTransactionCommand)).toHaveLength(1)
  })

  it("still runs if the response to the inbox's own insert is lost", async () => {
    server.api.inject({ match: '.inbox_events', fault: { kind: 'drop-reply' } })

    await inbox.handle(createEvent(), pay)

    expect(await readMarks()).toEqual(['paid'])
  })
})

describe('an event without a handler', () => {
  const handlers = { Paid: noEffect }
  const unknownEvents = [{ type: 'Viewed' }, { eventversion: 2 }]

  it.for(unknownEvents)('fails and leaves no record if it has %j', async (fields) => {
    await expect(onDataApi.eventHandler(inbox, handlers)(createEvent(fields))).rejects.toThrow('has no handler')

    expect(await server.storedBy(id)).toEqual([])
  })

  it.for(unknownEvents)('is skipped if it has %j and an earlier release handled it', async (fields) => {
    await inbox.handle(createEvent(fields), pay)

    await expect(onDataApi.eventHandler(inbox, handlers)(createEvent(fields))).resolves.toBeUndefined()
  })
})

describe.runIf(!isMysql).for(directDrivers)("if the inbox's own commit fails with $name", (driver) => {
  async function deliver(statements: readonly string[]): Promise<void> {
    vi.spyOn(process, 'emitWarning').mockReturnValue()
    const delivery = driver.inbox.handle(createEvent(), async (tx) => {
      for (const sql of statements) {
        await driver.send(tx, sql)
      }
    })
    await expect(delivery).rejects.toThrow(/duplicate key|commit/)
  }
  const FAIL_AT_COMMIT = [
    'CREATE TEMPORARY TABLE twice (n integer UNIQUE DEFERRABLE INITIALLY DEFERRED)',
    'INSERT INTO twice VALUES (1), (1)',
  ]

  it('a redelivery fails if the handler had committed its first change', async () => {
    await deliver([buildInsert('first'), 'COMMIT', 'BEGIN', buildInsert('second'), ...FAIL_AT_COMMIT])

    await expect(inbox.handle(createEvent(), pay)).rejects.toMatchObject({ code: 'PartlyHandled' })
    expect(await readMarks()).toEqual(['first'])
  })

  it("a redelivery runs if the handler hadn't committed", async () => {
    await deliver([buildInsert('first'), ...FAIL_AT_COMMIT])

    await inbox.handle(createEvent(), pay)
    expect(await readMarks()).toEqual(['paid'])
  })
})

describe('a replay with --again', () => {
  it('makes a later redrive of the original a duplicate', async () => {
    await inbox.handle(createEvent({ replayid: 'r1' }), pay)

    expect(await inbox.handle(createEvent(), pay)).toEqual({ handled: false })
  })

  it('runs once after the original, and so does the next replay', async () => {
    for (const replayid of [undefined, 'r1', 'r1', 'r2']) {
      await inbox.handle(createEvent({ replayid }), pay)
    }

    expect(await readMarks()).toEqual(['paid', 'paid', 'paid'])
  })

  it("fails with RecordLocked if it's redelivered while a crashed attempt holds the original's record", async () => {
    const crashed = await database.begin()
    onTestFinished(() => crashed.rollback())
    await inbox.once(crashed, createEvent(), noEffect)

    const redelivery = inbox.handle(createEvent({ replayid: 'r1' }), pay, { redelivered: true })

    await expect(redelivery).rejects.toMatchObject({ code: 'RecordLocked' })
  })
})

describe('after a handler commits early and then fails', () => {
  const PARTLY_HANDLED = { code: 'PartlyHandled' }

  let eventId: string
  beforeEach(() => {
    eventId = crypto.randomUUID()
  })

  async function commitHalf(event: onDataApi.HandledEvent, driver = nativeDriver, commit = 'COMMIT'): Promise<void> {
    vi.spyOn(process, 'emitWarning').mockReturnValue()
    const delivery = driver.inbox.handle(event, async (tx) => {
      await driver.send(tx, buildInsert('half'))
      await driver.send(tx, commit)
      throw FAILURE
    })
    await expect(delivery).rejects.toBe(FAILURE)
  }

  async function repair(action: 'discard' | 'reopen', eventId: string): Promise<void> {
    const intent = { action, filter: { consumer: CONSUMER, ids: [eventId] }, limit: 1 }
    const { events } = await changeConsumerEvents(database, 'outbox', intent, { actor: 'test', reason: 'test' })
    expect(events).toBe(1)
  }

  it.for(directDrivers)('a redelivery fails if the handler used $name', async (driver) => {
    await commitHalf(createEvent(), driver)

    await expect(driver.inbox.handle(createEvent(), noEffect)).rejects.toMatchObject(PARTLY_HANDLED)
  })

  it.runIf(isMysql)('a redelivery fails if the commit was caused by DDL', async () => {
    await commitHalf(createEvent(), nativeDriver, 'TRUNCATE ballast')

    await expect(inbox.handle(createEvent(), pay)).rejects.toMatchObject(PARTLY_HANDLED)
  })

  it('a redelivery fails if the caller of inbox.once caught the error and committed', async () => {
    await database.transaction((tx) => inbox.once(tx, createEvent(), () => Promise.reject(FAILURE)).catch(noEffect))

    await expect(inbox.handle(createEvent(), pay)).rejects.toMatchObject(PARTLY_HANDLED)
  })

  it('the original fails too if a replay recorded it', async () => {
    await commitHalf(createEvent({ replayid: 'r1' }))

    await expect(inbox.handle(createEvent({ replayid: 'r1' }), pay)).rejects.toMatchObject(PARTLY_HANDLED)
    await expect(inbox.handle(createEvent(), pay)).rejects.toMatchObject(PARTLY_HANDLED)
  })

  it("the event's history says so", async () => {
    await commitHalf(createEvent())

    const { handled } = await readInbox(database, 'outbox', `message/${id}`)

    expect(handled.map(describeHandling)).toContainEqual(expect.stringMatching(/^only partly handled by .*"plans"/))
  })

  describe.for([
    ['an event', undefined, false],
    ['a replay', 'r1', false],
    ['an event with ownsUnnamedInbox', undefined, true],
  ] as const)('the repair of %s', ([, replayid, ownsUnnamedInbox]) => {
    const consumer = onDataApi.createInbox({ consumer: CONSUMER, database, ownsUnnamedInbox })
    const directInbox = (isMysql ? onMysql2 : onPg).createInbox({
      consumer: CONSUMER,
      database: openNativePool() as never,
      ownsUnnamedInbox,
    })
    beforeEach(() => commitHalf(createEvent({ id: eventId, replayid }), { ...nativeDriver, inbox: directInbox }))

    it('skips the redrive if the work was finished', async () => {
      await repair('discard', eventId)

      expect(await consumer.handle(createEvent({ id: eventId, replayid }), pay)).toEqual({ handled: false })
      expect(await consumer.handle(createEvent({ id: eventId }), pay)).toEqual({ handled: false })
    })

    it('applies the redrive once if the work was undone', async () => {
      await repair('reopen', eventId)

      expect(await consumer.handle(createEvent({ id: eventId }), pay)).toMatchObject({ handled: true })
      expect(await consumer.handle(createEvent({ id: eventId }), pay)).toEqual({ handled: false })
    })
  })

  it('reopening a replay keeps the record of an original that succeeded', async () => {
    await inbox.handle(createEvent({ id: eventId }), pay)
    await commitHalf(createEvent({ id: eventId, replayid: 'r1' }))

    await repair('reopen', eventId)

    expect(await inbox.handle(createEvent({ id: eventId }), pay)).toEqual({ handled: false })
    expect(await inbox.handle(createEvent({ id: eventId, replayid: 'r1' }), pay)).toMatchObject({ handled: true })
  })
})

it("a failed attempt doesn't mark the record of a concurrent duplicate that succeeded", async () => {
  // The duplicate commits between the failed attempt's rollback and its search for a record.
  const transaction: typeof database.transaction = (work) =>
    database.transaction(work).catch(async (error: unknown) => {
      await inbox.handle(createEvent(), pay)
      throw error
    })
  const failingInbox = onDataApi.createInbox({ consumer: CONSUMER, database: { ...database, transaction } })

  await expect(failingInbox.handle(createEvent(), () => Promise.reject(FAILURE))).rejects.toBe(FAILURE)

  expect(await inbox.handle(createEvent(), pay)).toEqual({ handled: false })
})

it("a failed inbox.once doesn't mark its event if the caller rolls back at the same time", async () => {
  await nativeDriver.transaction(async (tx) => {
    let rollback: Promise<unknown> | undefined
    const failing = nativeDriver.inbox.once(tx, createEvent(), () => {
      // Queue the rollback behind the search for the record, as a failure elsewhere in a `Promise.all` does.
      process.nextTick(() => (rollback = nativeDriver.send(tx, 'ROLLBACK')))
      return Promise.reject(FAILURE)
    })
    await expect(failing).rejects.toBe(FAILURE)
    await rollback
  })

  await inbox.handle(createEvent(), pay)
  expect(await inbox.handle(createEvent(), pay)).toEqual({ handled: false })
})

describe('inbox.once inside a handler', () => {
  const NESTED = 'inbox.once was called inside a handler for the same consumer and event'

  it.for(directDrivers)(
    'throws for the same consumer and event with $name, even in a nested transaction',
    async (driver) => {
      const once = (tx: unknown) => driver.inbox.once(tx, createEvent(), noEffect)

      await expect(driver.inbox.handle(createEvent(), (tx) => driver.nest?.(tx, once) ?? once(tx))).rejects.toThrow(
        NESTED,
      )

      expect(await server.storedBy(id)).toEqual([])
    },
  )

  it('throws if another inbox object has the same consumer, and the handler has a replay', async () => {
    const twin = onDataApi.createInbox({ consumer: CONSUMER, database })

    const delivery = inbox.handle(createEvent({ replayid: 'r1' }), (tx) => twin.once(tx, `message/${id}`, pay))

    await expect(delivery).rejects.toThrow(NESTED)
  })

  it("throws inside another inbox.once's effect", async () => {
    const delivery = database.transaction((tx) =>
      inbox.once(tx, createEvent(), () => inbox.once(tx, createEvent(), pay)),
    )

    await expect(delivery).rejects.toThrow(NESTED)
  })

  it('runs for another consumer or event', async () => {
    const billing = onDataApi.createInbox({ consumer: 'billing', database })

    await inbox.handle(createEvent(), async (tx) => {
      await billing.once(tx, createEvent(), pay)
      await inbox.once(tx, `a/${id}`, pay)
      await inbox.once(tx, `a/${id}`, pay)
    })

    expect(await readMarks()).toEqual(['paid', 'paid'])
  })

  it.runIf(!isMysql)('skips a duplicate in another database that has the same consumer', async () => {
    const other = otherServer!.api.databaseAs()
    await other.transaction((tx) => inbox.once(tx, createEvent(), noEffect))

    const result = await inbox.handle(createEvent(), () =>
      other.transaction((tx) => inbox.once(tx, createEvent(), noEffect)),
    )

    expect(result).toEqual({ handled: true, value: { handled: false } })
  })
})

it('inbox.once skips duplicates in the same transaction that start before or during the effect', async () => {
  await nativeDriver.transaction((tx) => {
    let startLateDuplicate!: () => void
    const lateDuplicate = new Promise<void>((resolve) => (startLateDuplicate = resolve)).then(() =>
      nativeDriver.inbox.once(tx, createEvent(), () => nativeDriver.send(tx, buildInsert('late'))),
    )
    const effect = async () => {
      startLateDuplicate()
      await lateDuplicate
      await nativeDriver.send(tx, buildInsert('paid'))
    }
    return Promise.all([1, 2].map(() => nativeDriver.inbox.once(tx, createEvent(), effect)))
  })

  expect(await readMarks()).toEqual(['paid'])
})

describe("sqsHandler's default log", () => {
  const SECRET = 'ann@example.com x'
  async function readLog(sql: string): Promise<string> {
    const log = vi.spyOn(console, 'error').mockReturnValue()
    const handler = onDataApi.sqsHandler(inbox, { Paid: (_, tx) => tx.execute(sql, { value: SECRET }) })
    await handler([{ messageId: 'm', body: createEvent({ specversion: '1.0' }) }])
    return log.mock.calls.join('\n')
  }

  it("has the SQLSTATE of a database error, but doesn't quote a parameter", async () => {
    const log = await readLog(isMysql ? 'SET time_zone = :value' : 'SELECT to_tsquery(:value)')

    expect(log).toContain(isMysql ? 'HY000 1298' : '42601')
    expect(log).not.toContain('example.com')
  })

  it("omits a custom message that resembles the database's own", async () => {
    const text = "'permission denied for user ann'"

    const log = await readLog(
      isMysql ? `SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = ${text}` : `DO $$ BEGIN RAISE ${text}; END $$`,
    )

    expect(log).toContain(isMysql ? '45000' : 'P0001')
    expect(log).not.toContain('user ann')
  })

  it('names a missing column', async () => {
    expect(await readLog('SELECT 1 FROM marks WHERE colour = :value')).toContain('colour')
  })
})

describe('the database option', () => {
  const { url } = server
  function createCallbackPool(): mysql.Pool {
    const pool = mysql.createPool({ uri: url })
    onTestFinished(() => pool.promise().end())
    return pool
  }
  const kysely = new Kysely({ dialect: new PostgresDialect({ pool: new pg.Pool({ connectionString: url }) }) })
  const kyselyTransaction = Object.create(kysely, { isTransaction: { value: true } }) as object

  it.for<[string, { createInbox(options: never): unknown }, () => unknown, string]>([
    ['a pg.Client', onPg, () => new pg.Client(url), 'requires a pg.Pool'],
    ['a promise', onPg, () => Promise.resolve(), 'requires a pg.Pool'],
    ['a callback pool', onMysql2, createCallbackPool, 'pass pool.promise()'],
    ["another library's pool", onMysql2, () => new pg.Pool({ connectionString: url }), 'a pool from mysql2/promise'],
    ['an SDK client', onDataApi, () => server.sdk, 'createDataApiDatabase()'],
    ["Drizzle's pool", onDrizzle, createCallbackPool, 'drizzle() returns'],
    ['a Kysely transaction', onKysely, () => kyselyTransaction, 'pass it to inbox.once'],
    ["Prisma's pool", onPrisma, createCallbackPool, 'a Prisma client'],
    ['a plain pool on /sql', onSql, createCallbackPool, '/pg, /mysql2 or /prisma'],
    ['Kysely on /sql', onSql, () => kysely, 'without calling the callback'],
  ])('causes a ConfigurationError that says what to pass if it is %s', async ([, library, create, advice]) => {
    const misconfigured = library.createInbox({ consumer: CONSUMER, database: create() } as never) as typeof inbox

    await expect(misconfigured.handle(createEvent(), noEffect)).rejects.toMatchObject({
      name: 'ConfigurationError',
      message: expect.stringContaining(advice) as unknown,
    })
  })

  it("keeps a connection failure's own error", async () => {
    const missingDatabaseUrl = Object.assign(new URL(url), { pathname: '/missing' }).href
    const pool = isMysql
      ? mysql.createPool({ uri: missingDatabaseUrl, allowPublicKeyRetrieval: true } as mysql.PoolOptions).promise()
      : new pg.Pool({ connectionString: missingDatabaseUrl })
    onTestFinished(() => pool.end())
    const unreachable = (isMysql ? onMysql2 : onPg).createInbox({ consumer: CONSUMER, database: pool as never })

    await expect(unreachable.handle(createEvent(), noEffect)).rejects.toMatchObject({
      code: isMysql ? 'ER_BAD_DB_ERROR' : '3D000',
    })
  })
})
