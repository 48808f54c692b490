import { randomUUID } from 'node:crypto'
import { RDSDataClient } from '@aws-sdk/client-rds-data'
import { sql } from 'drizzle-orm'
import { drizzle } from 'drizzle-orm/aws-data-api/pg'
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import * as dataApi from '../../src/client/drivers/data-api.js'
import { createInbox, createOutbox, type DrizzleTransaction } from '../../src/client/drivers/drizzle.js'
import { systemClock } from '../../src/platform/system-clock.js'
import { inboxSql } from '../../src/store/migrate/schema-sql.js'
import { operatorRig } from '../support/commands/operator-rig.js'

const { api, services, query } = await operatorRig()
const target = { resourceArn: api.resourceArn, secretArn: api.secretArn, database: api.database }
const events = [{ eventType: 'OrderPaid', payload: {} }]
const write = (tx: DrizzleTransaction) => createOutbox().write(tx, events)
const insert = `INSERT INTO outbox.events (event_type, payload) VALUES ('OrderPaid', '{}')`
const countStoredEvents = async () => (await query('SELECT id FROM outbox.events')).length
const countRequests = (operation: string) => api.requests.filter((request) => request.operation === operation).length

beforeEach(() => {
  services.invoked.length = 0
  api.requests.length = 0
  vi.stubEnv('AWS_ENDPOINT_URL_LAMBDA', services.endpoint.url)
  vi.stubEnv('AWS_REGION', 'us-east-1')
  vi.stubEnv('OUTBOX_RING_AFTER_COMMIT', 'on')
  vi.stubEnv('OUTBOX_RELAY_FUNCTION', 'relay')
})

function createService(client: RDSDataClient) {
  return { db: drizzle(client, target), database: dataApi.createDataApiDatabase({ ...target, client }) }
}
type Service = ReturnType<typeof createService>

describe.each([
  ['a plain RDSDataClient', () => new RDSDataClient({ maxAttempts: 1, cacheMiddleware: true })],
  ['createRdsDataClient()', () => dataApi.createRdsDataClient()],
])('Drizzle with %s', (_, createClient) => {
  const cases: Record<string, readonly [rings: number, work: (service: Service) => Promise<unknown>]> = {
    'invokes the relay once, after the commit, for two writes': [
      1,
      ({ db }) =>
        db.transaction(async (tx) => {
          await write(tx)
          await write(tx)
          expect(services.invoked).toEqual([])
        }),
    ],
    'invokes the relay once for a write in a savepoint': [1, ({ db }) => db.transaction((tx) => tx.transaction(write))],
    'does not invoke the relay after a rollback': [
      0,
      ({ db }) => db.transaction((tx) => write(tx).then(() => tx.rollback())).catch(String),
    ],
    'invokes the relay once if only one of two concurrent transactions writes': [
      1,
      ({ db }) => db.transaction((tx) => write(tx).then(() => db.transaction((other) => other.execute(sql`SELECT 1`)))),
    ],
    'invokes the relay once for a commit whose response is lost': [
      1,
      async ({ db }) => {
        api.inject({ operation: 'CommitTransaction', fault: { kind: 'drop-reply' } })
        await db.transaction(write).catch(String)
        expect(await countStoredEvents()).toBe(1)
      },
    ],
    'invokes the relay once if only one of two inbox handlers writes': [
      1,
      async ({ db }) => {
        await api.db.query(inboxSql({ schema: 'outbox' }))
        const inbox = createInbox({ consumer: 'stock', database: db })
        await inbox.handle(randomUUID(), (tx) => tx.execute(sql`SELECT 1`))
        await inbox.handle(randomUUID(), write)
      },
    ],
    'invokes the relay once for writes by two copies of the package': [
      1,
      async ({ db }) => {
        vi.resetModules()
        const copy = await import('../../src/client/drivers/drizzle.js')
        await db.transaction((tx) => write(tx).then(() => copy.createOutbox().write(tx, events)))
      },
    ],
    'invokes the relay twice for a write followed by an INSERT outside a transaction': [
      2,
      ({ db }) => db.transaction(write).then(() => db.execute(insert)),
    ],
    'also invokes the relay for a /data-api transaction and statement on the same client': [
      3,
      async ({ db, database }) => {
        await db.transaction(write)
        await database.transaction((tx) => dataApi.createOutbox().write(tx, events))
        await database.execute({ sql: insert, repeatable: false })
      },
    ],
  }

  test.each(Object.entries(cases))('%s', async (_, [rings, work]) => {
    await work(createService(createClient()))
    expect(services.invoked).toHaveLength(rings)
  })

  test('invokes the relay once per commit if each request wraps the client in a Proxy', async () => {
    const client = createClient()

    await drizzle(new Proxy(client, {}), target).transaction(write)
    await drizzle(new Proxy(client, {}), target).transaction(write)

    expect(services.invoked).toHaveLength(2)
  })

  test('does not invoke the relay without OUTBOX_RING_AFTER_COMMIT', async () => {
    vi.stubEnv('OUTBOX_RING_AFTER_COMMIT', '')
    await createService(createClient()).db.transaction(write)
    expect([await countStoredEvents(), services.invoked.length]).toEqual([1, 0])
  })

  test('commits and warns if invoking the relay fails', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
    onTestFinished(() => warn.mockRestore())
    vi.stubEnv('OUTBOX_RELAY_FUNCTION', 'nobody')

    await createService(createClient()).db.transaction(write)

    expect(await countStoredEvents()).toBe(1)
    expect(warn.mock.calls).toEqual([[expect.stringContaining('Function not found: nobody'), 'DoorbellWarning']])
  })
})

describe('createRdsDataClient() while the cluster resumes', () => {
  const injectError = (name: string, times: number, message = 'Please wait') =>
    api.inject({ operation: 'BeginTransaction', times, fault: { kind: 'error', name, message } })

  /** Makes each sleep finish immediately. Returns a function that reports the total sleep time. */
  function skipWaits() {
    let nowMs = 0
    const now = vi.spyOn(systemClock, 'nowMs').mockImplementation(() => nowMs)
    const sleep = vi.spyOn(systemClock, 'sleep').mockImplementation((ms) => Promise.resolve(void (nowMs += ms)))
    onTestFinished(() => [now, sleep].forEach((spy) => spy.mockRestore()))
    return () => nowMs
  }

  test('waits for the cluster and writes the event once', async () => {
    skipWaits()
    injectError('DatabaseResumingException', 4)
    injectError(
      'ThrottlingException',
      1,
      'The request was throttled because of insufficient resources on the database.',
    )

    await createService(dataApi.createRdsDataClient()).db.transaction(write)

    expect([countRequests('BeginTransaction'), await countStoredEvents(), services.invoked.length]).toEqual([6, 1, 1])
  })

  test('retries a prepared query with its original values even if another call has reused it', async () => {
    const { db } = createService(dataApi.createRdsDataClient())
    const echo = db
      .select({ name: sql<string>`${sql.placeholder('name')}` })
      .from(sql`(SELECT 1) AS one`)
      .prepare('echo')

    const results: unknown[] = []
    const wait = vi.spyOn(systemClock, 'sleep').mockImplementationOnce(async () => {
      results.push(await echo.execute({ name: 'second' }))
    })
    onTestFinished(() => wait.mockRestore())
    api.inject({ fault: { kind: 'error', name: 'DatabaseResumingException' } })

    results.push(await echo.execute({ name: 'first' }))

    expect(results).toEqual([[{ name: 'second' }], [{ name: 'first' }]])
  })

  test("throws the SDK's error after a minute", async () => {
    const waitedMs = skipWaits()
    injectError('DatabaseResumingException', 100)
    const { db } = createService(dataApi.createRdsDataClient())

    await expect(db.transaction(write)).rejects.toMatchObject({ name: 'DatabaseResumingException' })
    expect(waitedMs()).toBeGreaterThanOrEqual(58_000)
    expect(waitedMs()).toBeLessThanOrEqual(60_000)
  })

  test('stops waiting at the defaultDeadlineMs passed to createDataApiDatabase()', async () => {
    injectError('DatabaseResumingException', 100)
    const database = dataApi.createDataApiDatabase({
      ...target,
      client: dataApi.createRdsDataClient(),
      defaultDeadlineMs: 900,
    })

    await expect(database.begin()).rejects.toMatchObject({
      kind: 'not-executed',
      errorName: 'DatabaseResumingException',
    })
  })
})
