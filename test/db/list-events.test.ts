import { beforeAll, expect, test } from 'vitest'
import { listEvents } from '../../src/store/queries/events.js'
import type { EventFilter } from '../../src/store/shared/engine-port.js'
import { startPlanRig } from '../support/plan-rig.js'

const rig = await startPlanRig('list_events')
const { query, executor, measure, dialect } = rig.session

/** 10,000 events are delivered, 10,000 wait, and one of those has failed. */
beforeAll(async () => {
  const events = `INSERT INTO outbox.events (event_type, aggregate_id, ordering_key, payload, created_at)
    SELECT $1, CONCAT('order-', i), CONCAT('customer-', FLOOR(i / 10)), '{}', ${rig.nowPlusMs('i')}
    FROM ${rig.series(10_000)}`
  await query(events, ['Old'])
  await query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts)
    SELECT event_id, destination, ${rig.nowPlusMs('seq')}, 'delivered', 1
    FROM outbox.queue`)
  await query('TRUNCATE outbox.queue')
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
