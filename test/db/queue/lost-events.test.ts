import { randomUUID } from 'node:crypto'
import { beforeEach, expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { checkLostEvents } from '../../../src/core/relay/monitor-checks.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { queueLostEvents } from '../../../src/operations/actions/lost-events.js'
import { readDeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { readMetrics } from '../../../src/operations/diagnostics/metrics.js'
import { checkDeliveries } from '../../../src/operations/format/checks.js'
import { mysqlRoutines } from '../../../src/store/shared/generated.js'
import { delivered, failed, ids, startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('lost_events')
await rig.reset(['queue'], [{ eventType: 'Made', to: 'queue' }])
const database = rig.executor as SqlDatabase

beforeEach(async () => {
  for (const table of ['events', 'queue', 'leases', 'receipts', 'event_scan']) {
    await rig.query(`DELETE FROM outbox.${table}`)
  }
})

/** Runs the monitor's check and returns its metric. */
async function runMonitor(): Promise<number> {
  let lostCount = NaN
  const telemetry = { metric: (_: string, value: number) => void (lostCount = value), log: () => undefined }
  await checkLostEvents(rig.store, telemetry, deadlineAfter(systemClock, 60_000))
  return lostCount
}

const lose = (id: string | undefined) => rig.query('DELETE FROM outbox.queue WHERE event_id = $1', [id])
const repair = () => queueLostEvents(database, 'outbox', { actor: 'test', reason: 'test' })
const readStatusLines = async () =>
  checkDeliveries(await readDeliveryState(database, 'outbox'), 'outbox')
    .filter(({ name }) => name === 'lost')
    .map(({ text, help }) => `${text}. ${help}`)

test('delivered, failed, discarded, scheduled, unrouted and in-flight events are not reported as lost', async () => {
  for (const outcome of [delivered, failed]) {
    await rig.write('Made')
    await rig.settle('queue', await rig.claim('queue'), outcome)
  }
  await rig.act('discard', { ids: await rig.write('Made') })
  await rig.write('Made', null, 1, { inMs: 3_600_000 })
  await rig.write('Unknown')
  await rig.write('Made')

  expect(await rig.claim('queue')).toHaveLength(1)
  expect(await runMonitor()).toBe(0)
  expect(await readStatusLines()).toEqual([])
  // The monitor doesn't need to store its position if the table fits in one page.
  expect(await rig.query('SELECT * FROM outbox.event_scan')).toEqual([])
})

test('metrics and status report an event with no queue row as lost until it is requeued', async () => {
  const [, id] = await rig.write('Made', null, 3)
  await lose(id)

  expect(await readStatusLines()).toEqual([
    expect.stringMatching(/at least 1 event in the events table is neither queued.*outbox doctor --repair/),
  ])
  expect(await readMetrics(database, 'outbox', 'shop')).toContain('outbox_lost_events{installation="shop"} 1')
  expect([await runMonitor(), await runMonitor()]).toEqual([1, 1])
  expect(await repair()).toBe(1)
  expect(await runMonitor()).toBe(0)
  expect(await readStatusLines()).toEqual([])
})

test("the repair function requeues a key's lost events in order regardless of the query plan", async () => {
  const written = await rig.write('Made', 'k', 20)
  await rig.query('DELETE FROM outbox.queue')
  const withHashJoins =
    rig.engine === 'mysql' ? '' : 'SET LOCAL enable_nestloop = off; SET LOCAL enable_mergejoin = off;'
  const name = rig.engine === 'mysql' ? mysqlRoutines.repair : 'repair'

  await rig.query(`${withHashJoins} SELECT outbox.${name}(NULL, 100, 'test', 'test', '${randomUUID()}')`)

  expect(ids(await rig.query(`SELECT event_id AS id FROM outbox.queue WHERE ordering_key = 'k' ORDER BY seq`))).toEqual(
    written,
  )
})

test('the monitor scans one page of a large events table per run until it finds a lost event', async () => {
  const [oldest] = await rig.write('Made', null, 4500)
  await lose(oldest)
  expect([await runMonitor(), await runMonitor(), await runMonitor()]).toEqual([0, 0, 1])

  await rig.write('Made', null, 2500)
  expect([await runMonitor(), await runMonitor()]).toEqual([1, 1])
  expect(await readStatusLines()).toHaveLength(1)

  await repair()
  // The first run reaches the end of the table, and the second run starts over.
  expect([await runMonitor(), await runMonitor()]).toEqual([0, 0])

  const [newest] = await rig.write('Made')
  await lose(newest)
  expect(await runMonitor()).toBe(1)

  await rig.write('Made', null, 2500)
  expect(await runMonitor()).toBe(1)
})

test('the monitor finds a new event with no queue row in one run even if 2,000 random IDs sort after it', async () => {
  const rows = Array.from({ length: 2000 }, () => `('f${randomUUID().slice(1)}', 'Made', '{}')`)
  await rig.query(`INSERT INTO outbox.events (id, event_type, payload) VALUES ${rows.join()}`)
  await lose((await rig.write('Made'))[0])

  expect(await runMonitor()).toBe(1)
})

test('a monitor does not advance the scan past a lost event that another monitor found', async () => {
  const [id] = await rig.write('Made')
  await lose(id)
  await runMonitor()

  await rig.store.moveEventScan({ startId: null, nextId: '00000000-0000-7000-8000-000000000000' })

  expect((await rig.store.findLostEvents()).scan.startId).toBe(id)
})
