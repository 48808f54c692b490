import { randomUUID } from 'node:crypto'
import { afterAll, describe, expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { createRdsDataClient } from '../../../src/db/data-api/client.js'
import { createDataApiDatabase } from '../../../src/db/data-api/database.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { startPostgres } from '../../../src/local/postgres/server.js'
import { configure } from '../../../src/store/routing/configure.js'
import { migrate } from '../../../src/store/migrate/migrator.js'
import { applyAction } from '../../../src/store/actions/actions.js'
import { installWithTakeover } from '../../../src/takeover/takeover.js'
import { diagnoseSchema, type SchemaDiagnosis } from '../../../src/operations/diagnostics/schema.js'
import { readMeta } from '../../../src/store/meta/meta.js'
import type { MigrationContext } from '../../../src/store/schema/port.js'
import { schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { serveDataApi, type ServedDataApi } from '../../support/database/data-api.js'
import { add, connect, count, type Session } from '../../support/database/outbox-sql.js'
import { cleanUpOnce, retryAfter, delivered, ids, queueCalls } from '../../support/database/queue-rig.js'
import { format1, format2 } from '../../upgrade/format1-rig.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'

// Use a separate server because these tests need logical replication and crash the server.
const server = await startPostgres()
const apis: ServedDataApi[] = []
afterAll(async () => {
  for (const api of apis) {
    await api.stop()
  }
  await server.stop()
})

async function runAsAdmin(...statements: readonly string[]): Promise<void> {
  const session = await connect(server.url())
  for (const sql of statements) {
    await session.query(sql)
  }
  await session.client.end()
}

await runAsAdmin(
  'ALTER SYSTEM SET wal_level = logical',
  `ALTER SYSTEM SET wal_retrieve_retry_interval = '50ms'`,
  `ALTER SYSTEM SET wal_writer_delay = '10s'`,
)
await server.restart()

interface Site {
  readonly name: string
  readonly api: ServedDataApi
  /** The master user, through the Data API. */
  readonly database: SqlDatabase
  readonly open: () => Promise<Session>
}

async function createSite(defaults: readonly string[] = [], encoding = 'UTF8'): Promise<Site> {
  const name = `site_${apis.length}`
  await runAsAdmin(
    `CREATE DATABASE ${name} TEMPLATE template0 ENCODING '${encoding}'`,
    ...defaults.map((setting) => `ALTER DATABASE ${name} SET ${setting}`),
  )
  const { host, port } = server
  const api = await serveDataApi({
    server: { host, port },
    superuser: 'postgres',
    database: name,
    onStop: () => Promise.resolve(),
  })
  apis.push(api)
  const { resourceArn, secretArn } = api
  const database = createDataApiDatabase({
    client: createRdsDataClient(api.clientConfig),
    resourceArn,
    secretArn,
    database: name,
  })
  return { name, api, database, open: () => connect(server.url(name)) }
}

const routing = { destinations: ['q'], routes: [{ eventType: '*', to: 'q' }] }

function buildContext({ database }: Site): MigrationContext {
  return { database, schema: 'outbox', clock: systemClock, deadline: deadlineAfter(systemClock, 100_000) }
}

async function diagnose(site: Site): Promise<SchemaDiagnosis> {
  return diagnoseSchema(buildContext(site), await readMeta(site.database, 'outbox'))
}

async function install(site: Site): Promise<Session> {
  await migrate(site.database, buildContext(site))
  await configure(site.database, 'outbox', routing)
  return site.open()
}

const beginPass = (session: Session): Promise<void> =>
  queueCalls(session.client).store.recordPass({ id: randomUUID(), kind: 'relay', totals: null })

test.each(
  Object.entries({
    formats: [
      `DateStyle = 'SQL, DMY'`,
      'IntervalStyle = sql_standard',
      `TimeZone = 'Asia/Kathmandu'`,
      'extra_float_digits = -10',
      'client_encoding = LATIN1',
      'bytea_output = escape',
    ],
    syntax: [
      `search_path = ''`,
      'standard_conforming_strings = off',
      'array_nulls = off',
      'transform_null_equals = on',
      'quote_all_identifiers = on',
      'row_security = off',
    ],
    transactions: [
      `default_transaction_isolation = 'read uncommitted'`,
      'session_replication_role = replica',
      'synchronous_commit = off',
      `lock_timeout = '1ms'`,
    ],
    planning: ['enable_indexscan = off', 'enable_nestloop = off', 'enable_tidscan = off', `work_mem = '64kB'`],
  }),
)('the outbox migrates, delivers and cleans up with non-default PostgreSQL settings for %s', async (_, defaults) => {
  const session = await install(await createSite(defaults))
  const { write, claim, settle, store } = queueCalls(session.client)
  const key = 'größe \\ 🙂'
  const beforeMs = Date.now()
  const written = await write('A', key, 3)
  const afterMs = Date.now()
  await write('Later', null, 1, { inMs: 600_000 })

  await beginPass(session)
  await settle('q', await claim('q'), retryAfter(0))
  const events = await claim('q')

  expect(ids(events)).toEqual(written)
  expect(events[0]).toMatchObject({ orderingKey: key, countedAttempts: 1 })
  expect(events[0]?.createdAtMs).toBeGreaterThanOrEqual(beforeMs)
  expect(events[0]?.dueAtMs).toBeLessThanOrEqual(afterMs + 1)

  await settle('q', events, delivered)
  expect(await store.backlog()).toMatchObject([{ due: 0, scheduled: 1 }])
  expect(await cleanUpOnce(store, 0, 10)).toBe(3)
})

test.each(['repeatable read', 'serializable'])(
  'the discard action works but the relay fails to start if the default isolation level is %s',
  async (level) => {
    const site = await createSite([`default_transaction_isolation = '${level}'`])
    const session = await install(site)
    await add(session, 3)

    // An operator's action takes effect once even if its commit response is lost.
    site.api.inject({ operation: 'CommitTransaction', fault: { kind: 'drop-reply' } })
    const discard = {
      action: 'discard',
      filter: {},
      maxRows: 2,
      actor: 'test',
      reason: 'test',
      request: randomUUID(),
    } as const
    expect(await applyAction(site.database, 'outbox', discard)).toBe(2)
    expect(await count(session, 'queue')).toBe(1)

    // If the migration didn't create the relay's user, the error explains what to change.
    await expect(beginPass(session)).rejects.toThrow(
      `ALTER ROLE postgres SET default_transaction_isolation = 'read committed'`,
    )
  },
)

describe.each(['LATIN1', 'SQL_ASCII'])('in a database with the %s encoding', (encoding) => {
  const message = new RegExp(`server_encoding is ${encoding}.*ENCODING 'UTF8'`)

  test('installing a new outbox fails with an error that asks for UTF8', async () => {
    await expect(install(await createSite([], encoding))).rejects.toThrow(message)
  })

  test.each([
    ['format 1', format1.schemaSql({ schema: 'public' }), 'public.outbox'],
    ['format 2', format2.schemaSql({ schema: 'outbox' }), 'outbox.events'],
  ])(
    "an earlier release's outbox (schema %s) works after an upgrade, with a warning from outbox doctor",
    async (_format, script, table) => {
      const site = await createSite([], encoding)
      const session = await site.open()
      const payload = '{"name": "Zoë"}'
      await session.query(script)
      await session.query(`INSERT INTO ${table} (event_type, ordering_key, payload) VALUES ('E', 'é', '${payload}')`)

      await installWithTakeover(buildContext(site), {
        installation: 'orders',
        routing,
        readUsers: () => Promise.resolve([]),
      })

      await beginPass(session)
      const { claim, settle } = queueCalls(session.client)
      const events = await claim('q')
      expect(events).toMatchObject([{ orderingKey: 'é', payload }])

      await settle('q', events, delivered)
      expect(await count(session, 'queue')).toBe(0)

      const { ok, text } = await diagnose(site)
      expect(text).toMatch(message)
      expect(ok).toBe(true)
    },
  )
})

test('outbox doctor passes in a read-only session', async () => {
  const site = await createSite(['default_transaction_read_only = on'])
  const owner = await site.open()
  await owner.query('SET default_transaction_read_only = off')
  await owner.query(schemaSql({ schema: 'outbox' }))
  const { ok, text } = await diagnose(site)

  expect(ok).toBe(true)
  expect(text).toContain('transaction_read_only is on')
})

test('the migration and relay suggest ALTER ROLE if default_transaction_read_only is on', async () => {
  const site = await createSite(['default_transaction_read_only = on'])
  const fix = 'ALTER ROLE postgres SET default_transaction_read_only = off'
  await expect(install(site)).rejects.toThrow(fix)

  const owner = await site.open()
  await owner.query('SET default_transaction_read_only = off')
  await owner.query(schemaSql({ schema: 'outbox' }))
  await expect(beginPass(await site.open())).rejects.toThrow(fix)
})

test('a claim that is waiting for events returns before statement_timeout or transaction_timeout expires', async () => {
  const session = await install(await createSite())
  const timeouts = await session.query<{ name: string }>(
    `SELECT name FROM pg_settings WHERE name IN ('statement_timeout', 'transaction_timeout')`,
  )
  for (const { name } of timeouts) {
    await session.query(`RESET ALL; SET ${name} = '6s'`)
    await expect(queueCalls(session.client).claim('q', { waitMs: 60_000 })).resolves.toEqual([])
  }
})

describe('with session_replication_role set to replica', () => {
  test("new events are queued but events restored from a dump aren't", async () => {
    const session = await install(await createSite(['session_replication_role = replica']))
    const copy = (columns: string, line: string): Promise<unknown> =>
      session.query(`-- Data\nCOPY outbox.events (${columns}) FROM PROGRAM 'echo ${line}' (FORMAT csv)`)
    const columns = { created_at: `'2020-01-01'` }

    await add(session, 1, { type: 'inserted' })
    await add(session, 1, { type: 'backdated', columns })
    await copy('event_type, payload', 'imported,1')
    await copy('event_type, payload, created_at', 'restored,1,2020-01-01')

    await session.query('SET row_security = off; SET check_function_bodies = off')
    await add(session, 1, { type: 'restored', columns })
    const queued = await session.one('SELECT array_agg(event_type ORDER BY seq) FROM outbox.queue')

    expect(queued).toEqual(['inserted', 'backdated', 'imported'])
  })

  test("a logical subscriber doesn't queue events again during or after its initial sync", async () => {
    const source = await createSite()
    const publisher = await install(source)
    const subscriber = await install(await createSite())
    const { write, claim, settle } = queueCalls(publisher.client)

    await write('Delivered', 'k')
    await settle('q', await claim('q'), delivered)
    const copied = await write('Copied', 'k')

    await subscriber.query('TRUNCATE outbox.meta, outbox.migrations, outbox.destinations, outbox.routes')
    await publisher.query('CREATE PUBLICATION everything FOR ALL TABLES')
    await publisher.query(`SELECT pg_create_logical_replication_slot('everything', 'pgoutput')`)
    await subscriber.query(`CREATE SUBSCRIPTION everything CONNECTION '${server.url(source.name)}'
      PUBLICATION everything WITH (create_slot = false)`)

    const syncing = `SELECT count(*) FROM pg_subscription_rel WHERE srsubstate NOT IN ('s', 'r')`
    await expect.poll(() => subscriber.one(syncing), { timeout: 60_000 }).toBe(0)
    const streamed = await write('Streamed', 'k')

    await expect.poll(() => count(subscriber, 'events')).toBe(3)

    expect(await subscriber.one('SELECT json_agg(event_id ORDER BY seq) FROM outbox.queue')).toEqual([
      ...copied,
      ...streamed,
    ])
    await subscriber.query('DROP SUBSCRIPTION everything')
  })
})

test('a claimed event survives a PostgreSQL crash even if synchronous_commit is off', async () => {
  const site = await createSite()
  const session = await install(site)
  await session.query('SET synchronous_commit = off')
  await add(session, 1)
  expect(await queueCalls(session.client).claim('q')).toHaveLength(1)

  await server.crash()
  await server.restart()
  expect(await count(await site.open(), 'events')).toBe(1)
})
