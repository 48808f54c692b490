// Each report must return the same result through the Data API as on a direct connection, even if the result exceeds
// the API's size limits.
import { randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import type { SqlExecutor } from '../../../src/core/ports/index.js'
import { searchAuditLog } from '../../../src/store/actions/audit-log.js'
import { readCauses } from '../../../src/store/monitor/causes.js'
import { readDestinations } from '../../../src/store/meta/destinations.js'
import { readEventDetails } from '../../../src/store/list/event-history.js'
import { listEvents } from '../../../src/store/list/events.js'
import { readTraffic } from '../../../src/store/monitor/traffic.js'
import { applyAction, countQueued, previewAction, readActionProgress } from '../../../src/store/actions/actions.js'
import { configure } from '../../../src/store/routing/configure.js'
import { createOutboxStore } from '../../../src/store/relay/outbox-store.js'
import { startQueueRigWithDataApi } from '../../support/database/engine-data-api.js'

const { api, rig } = await startQueueRigWithDataApi()
const dataApi = api.databaseAs()
await rig.reset(['a'], [{ eventType: '*', to: 'a' }])

const insert = (into: string, count: number, row: (n: number) => string) =>
  rig.query(`INSERT INTO outbox.${into} VALUES ${Array.from({ length: count }, (_, n) => `(${row(n)})`).join()}`)
const longest = `REPEAT('語', 2000)`
const misspelled = (n: number) => `CONCAT(REPEAT('x', 245), '${n}')`

// Create 200 failed events with long errors. The first event also has a long history.
const [id = ''] = await rig.write('Failed', null, 200)
await rig.query(
  `UPDATE outbox.queue
   SET failed_at = due_at, next_at = NULL, last_error = ${longest}, last_error_code = CONCAT(seq, REPEAT('語', 1990))`,
)
await insert('receipts (event_id, destination, at, outcome, attempts, error)', 200, (n) => {
  return `'${id}', 'a', ${rig.dialect.now} - ${rig.dialect.ms(1000 * n)}, 'failed', ${n}, ${longest}`
})

// Simulate a service writing to thousands of nonexistent destinations.
await insert('events (event_type, payload, destination)', 4500, (n) => `'Stranded', '{}', ${misspelled(n)}`)
await insert('destinations (name, configured)', 4500, (n) => `${misspelled(n)}, FALSE`)

// Simulate operators selecting events by ID. One of the filters exceeds the API's row size limit.
const [eventsColumn, events] = rig.engine === 'mysql' ? ['events', '0'] : ['event_ids', `'{}'`]
await insert(`audit (actor, action, reason, filter, request, ${eventsColumn})`, 30, (n) => {
  const filter = JSON.stringify({ ids: Array<string>(n === 7 ? 2000 : 1000).fill(id) })
  return `'test', 'discard', 'test', '${filter}', '${randomUUID()}', ${events}`
})

const reports: Record<string, (executor: SqlExecutor) => Promise<unknown>> = {
  'the list of events': (executor) => listEvents(executor, 'outbox', { status: 'failed', limit: 501 }),
  'the history of an event': (executor) => readEventDetails(executor, 'outbox', id),
  'the audit log': (executor) => searchAuditLog(executor, 'outbox', { limit: 500 }),
  'the backlog': async (executor) =>
    (await createOutboxStore(executor, { schema: 'outbox' }).backlog()).map(({ destination, due }) => [
      destination,
      due,
    ]),
  'the list of stranded events': (executor) =>
    configure(executor, 'outbox', { destinations: ['a'], routes: [{ eventType: '*', to: 'a' }] }),
  'the list of destinations': (executor) => readDestinations(executor, 'outbox'),
  'the count of events that match an action': (executor) => countQueued(executor, 'outbox', {}),
  'the preview of an action': (executor) => previewAction(executor, 'outbox', { action: 'discard', filter: {} }),
  'the traffic report': async (executor) => (await readTraffic(executor, 'outbox')).busiest,
}

test.each(Object.keys(reports))("%s can be read even if it exceeds the Data API's response limit", async (name) => {
  expect(await reports[name]!(dataApi)).toEqual(await reports[name]!(rig.executor))
})

test("an action's progress includes all its batches when reading them takes multiple statements", async () => {
  const requests = Array.from({ length: 250 }, () => randomUUID())
  for (const request of [requests[0], requests[249]]) {
    await rig.act('acknowledge', { status: 'failed' }, { maxRows: 3, request })
  }

  expect(await readActionProgress(dataApi, 'outbox', requests)).toMatchObject({ failed: 6, waiting: 0 })
})

test("the backlog causes can be read even if they exceed the Data API's response limit", async () => {
  await rig.query(`DELETE FROM outbox.queue WHERE destination <> 'a'`)
  const causes = await readCauses(dataApi, 'outbox')

  expect(causes).toHaveLength(100)
  expect(causes).toEqual(await readCauses(rig.executor, 'outbox'))
})

test('an action can select more events than fit in a Data API response', async () => {
  await insert('events (event_type, payload, destination)', 4000, (n) => `'Stranded', '{}', ${misspelled(n % 2)}`)
  const action = { action: 'acknowledge', filter: { eventType: 'Stranded' }, maxRows: 10_000 } as const

  expect(
    await applyAction(dataApi, 'outbox', { ...action, actor: 'test', reason: 'test', request: randomUUID() }),
  ).toBe(4000)
})
