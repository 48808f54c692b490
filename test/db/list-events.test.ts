import { beforeAll, expect, test } from 'vitest'
import { listEvents } from '../../src/store/queries/events.js'
import type { EventFilter } from '../../src/store/shared/engine-port.js'
import { startPlanRig } from '../support/database/plan-rig.js'

const rig = await startPlanRig('list_events')
const { query, executor, measure, dialect } = rig.session

const longCode = 'x'.repeat(150)

/** 10,000 events are delivered, 10,000 wait, and one of those has failed. A few receipts in the middle are unusual. */
beforeAll(async () => {
  const events = `INSERT INTO outbox.events (event_type, aggregate_id, ordering_key, payload, created_at)
    SELECT $1, CONCAT('order-', i), CONCAT('customer-', FLOOR(i / 10)), '{}', ${rig.nowPlusMs('i')}
    FROM ${rig.series(10_000)}`
  await query(events, ['Old'])
  await query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts)
    SELECT event_id, destination, ${rig.nowPlusMs('seq')}, 'delivered', 1
    FROM outbox.queue`)
  await query('TRUNCATE outbox.queue')
  const change = (set: string, aggregates: string) =>
    query(
      `UPDATE outbox.receipts SET ${set} WHERE event_id IN (SELECT id FROM outbox.events WHERE aggregate_id IN (${aggregates}))`,
    )
  await change(`outcome = 'discarded', error_code = 'PayloadTooLarge'`, `'order-4001', 'order-4002'`)
  await change(`outcome = 'discarded', error_code = '${longCode}1', destination = 'gone'`, `'order-4003'`)
  await change(`error_code = '${longCode}2'`, `'order-4004'`)
  await change(`error_code = 'Timeout', destination = 'other'`, `'order-4005', 'order-4006'`)
  await query(events, ['New'])
  await query(`UPDATE outbox.queue SET failed_at = ${dialect.now}, last_error_code = 'X'
    WHERE event_id IN (SELECT id FROM outbox.events WHERE aggregate_id = 'order-5000')`)
  await rig.analyze()
})

test.each<[string, number, EventFilter]>([
  ['the newest', 20, {}],
  ['pending ones', 20, { status: 'pending' }],
  ['failed ones', 1, { status: 'failed' }],
  ['delivered ones', 20, { status: 'delivered' }],
  ['delivered ones of a type', 20, { status: 'delivered', eventType: 'Old' }],
  ['those of a type', 20, { eventType: 'Old' }],
  ['those of an aggregate', 2, { aggregateId: 'order-42' }],
  ['those of an ordering key', 20, { orderingKey: 'customer-42' }],
])('a search for %s scans neither the whole backlog nor the whole history', async (_, found, filter) => {
  const { result, entries } = await measure(() => listEvents(executor, 'outbox', { ...filter, limit: 20 }))
  expect(result).toHaveLength(found)
  expect(entries).toBeLessThan(2000)
})

test.each<[string, number[], EventFilter]>([
  ['discards', [4001, 4002, 4003], {}],
  ['discards of a type', [4001, 4002, 4003], { eventType: 'Old' }],
  ['discards at a destination', [4003], { destination: 'gone' }],
  ['discards since a time', [4001, 4002, 4003], { fromMs: 0 }],
  ['discards with a long error code', [4003], { errorCode: `${longCode}1` }],
  ['discards of oversized events', [4001, 4002], { errorCode: 'TooLarge' }],
  ['deliveries with an error code', [4005, 4006], { status: 'delivered', errorCode: 'Timeout' }],
  ['deliveries with a long error code', [4004], { status: 'delivered', errorCode: `${longCode}2` }],
  ['deliveries to a quiet destination', [4005, 4006], { status: 'delivered', destination: 'other' }],
  ['deliveries to a quiet destination since a time', [4005, 4006], { status: 'delivered', destination: 'other', fromMs: 0 }],
  ['deliveries to an unknown destination', [], { status: 'delivered', destination: 'unknown' }],
])('a search finds the few %s without reading the other receipts', async (_, orders, filter) => {
  const search = { status: 'discarded', ...filter, order: 'oldest', limit: 20 } as const
  const { result, entries } = await measure(() => listEvents(executor, 'outbox', search))
  expect(result.map(({ aggregateId }) => aggregateId)).toEqual(orders.map((order) => `order-${order}`))
  expect(entries).toBeLessThan(8000)
})
