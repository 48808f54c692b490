import { randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { migrate } from '../../../src/store/migrate/migrator.js'
import { configure } from '../../../src/store/routing/configure.js'
import { eventsByIdempotencyKeyStatement, insertEventsStatement } from '../../../src/store/postgres/writing.js'
import { createOutboxStore } from '../../../src/store/relay/outbox-store.js'
import { startTestDataApi } from '../../support/database/data-api.js'
import { claimRequest, describeInstalledStore, describeOutboxStore, newEvent } from '../contracts/store-contract.js'

const schema = 'billing'
const api = await startTestDataApi()
const database = api.databaseAs()
await migrate(database, { schema, clock: systemClock, deadline: deadlineAfter(systemClock, 60_000) })
const deploy = () =>
  configure(database, schema, { destinations: ['queue', 'bus'], routes: [{ eventType: '*', to: 'queue' }] })

// Each component connects through the Data API as a least-privilege user, as it does on AWS.
const connectWithRoles = async (roles: string) => {
  const user = `login_${randomUUID().slice(0, 8)}`
  await api.db.query(`CREATE ROLE ${user} LOGIN IN ROLE ${roles}`)
  return api.databaseAs(user)
}
const relay = await connectWithRoles('outbox_relay, outbox_cleanup, outbox_monitor')
const writer = await connectWithRoles('outbox_writer')
const store = createOutboxStore(relay, { schema })

const write = async (events: Parameters<typeof insertEventsStatement>[0]) => {
  await writer.execute(insertEventsStatement(events, schema))
}
const empty = async () => {
  await api.db.query(`TRUNCATE ${schema}.events, ${schema}.queue, ${schema}.receipts, ${schema}.leases`)
  await api.db.query(`DELETE FROM ${schema}.destinations WHERE name <> ''`)
  await deploy()
}
const letTimePass = async () => {
  await api.db.query(`UPDATE ${schema}.leases SET until = '-infinity'`)
  await api.db.query(`SELECT ${schema}.expire_leases(name) FROM ${schema}.destinations`)
  await api.db.query(`UPDATE ${schema}.destinations SET paused_until = '-infinity'`)
  await api.db.query(`UPDATE ${schema}.queue SET next_at = now() WHERE next_at IS NOT NULL`)
}

describeOutboxStore('PostgreSQL through the Data API', { store, write, empty, letTimePass })

describeInstalledStore({
  schema,
  minRelayVersion: '0.5.0',
  users: { master: database, relay, writer },
  missingSchemaUser: relay,
  write,
  empty,
})

test("a claim returns an event's sequence number exactly even if it exceeds 2^53", async () => {
  await empty()
  await api.db.query(`ALTER SEQUENCE ${schema}.queue_seq RESTART 9007199254740993`)
  await write([newEvent()])

  expect(await store.claim(claimRequest())).toMatchObject([{ events: [{ seq: 9007199254740993n }] }])
  await api.db.query(`ALTER SEQUENCE ${schema}.queue_seq RESTART 1`)
})

test('a payload with an escaped lone surrogate is claimed unchanged', async () => {
  await empty()
  const payload = '{"text":"\\ud83d"}'
  await write([newEvent({ payload })])

  expect(await store.claim(claimRequest())).toMatchObject([{ events: [{ payload }] }])
})

test("repeating the writer's INSERT returns no IDs and doesn't duplicate or reorder events", async () => {
  await empty()
  const events = Array.from({ length: 20 }, (_, number) =>
    newEvent({ payload: String(number), orderingKey: 'k', idempotencyKey: `i${number}` }),
  )
  const statement = insertEventsStatement(events, schema)
  expect((await writer.execute(statement)).rows).toMatchObject(events.map(({ id }) => ({ id })))
  expect((await writer.execute(statement)).rows).toEqual([])

  const [claimed] = await store.claim(claimRequest())
  expect(claimed?.events.map(({ payload }) => payload)).toEqual(events.map(({ payload }) => payload))
})

test('a duplicate idempotency key is skipped and resolves to the existing event', async () => {
  await empty()
  const first = newEvent({ idempotencyKey: 'once' })
  await write([first])
  const statement = insertEventsStatement([newEvent({ idempotencyKey: 'once' })], schema)

  expect((await writer.execute(statement)).rows).toEqual([])
  expect((await writer.execute(eventsByIdempotencyKeyStatement(['once', 'never'], schema))).rows).toMatchObject([
    { idempotency: 'once', id: first.id },
  ])
})
