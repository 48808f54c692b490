// Checks that the searches for a consumer's events read the same rows regardless of the tables' statistics.
import { beforeAll, describe, expect, it } from 'vitest'
import { findEventRefusals } from '../../src/operations/consumers/retry-refusals.js'
import { findMarkedEvents } from '../../src/store/consumers/partly-handled.js'
import { writeConsumerDeclaration } from '../../src/store/monitor/consumer-store.js'
import { startPlanRig } from '../support/database/plan-rig.js'
import { installEmptyInbox } from '../support/database/pruning.js'

/** PostgreSQL scans a table with fewer events if its statistics say that it's empty. */
const EVENTS = 10_000
const EVENTS_PER_KEY = 50
const DEAD_LETTERS = 20

const rig = await startPlanRig('consumer_plans')
const { executor, measure, query, dialect } = rig.session

beforeAll(async () => {
  await installEmptyInbox(rig.engine, rig.session)
  await rig.analyze()

  await query(`INSERT INTO outbox.events (id, event_type, ordering_key, payload)
    SELECT ${rig.uuid}, 'Placed', CONCAT('k', MOD(i, ${EVENTS / EVENTS_PER_KEY})), '{}' FROM ${rig.series(EVENTS)}`)
  await query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts, seq, event_type, ordering_key)
    SELECT event_id, destination, ${dialect.now}, 'delivered', 1, seq, event_type, ordering_key FROM outbox.queue`)
  await query('TRUNCATE outbox.queue')

  // The newest events gave up, and the others were handled.
  const selectReceipts = (columns: string, direction: string, count: number): string =>
    `SELECT ${columns} FROM outbox.receipts ORDER BY seq ${direction} LIMIT ${count}`
  await query(`INSERT INTO outbox.inbox_events (consumer, event_id)
    ${selectReceipts("'q', CONCAT(event_id, '')", 'ASC', EVENTS - DEAD_LETTERS)}`)
  await query(`INSERT INTO outbox.consumer_failures
      (event_id, consumer, replay_id, attempts, first_at, last_at, gave_up, error_code)
    ${selectReceipts("event_id, 'q', '', 5, at, at, TRUE, 'TypeError'", 'DESC', DEAD_LETTERS)}`)

  const consumers = [{ name: 'q', types: [{ eventType: 'Placed', sinceMs: 0 }] }]
  await writeConsumerDeclaration(executor, 'outbox', { installation: null, afterSeconds: 7200, consumers, removed: [] })
})

describe.each([
  ['describe empty tables', () => rig.pretend(0)],
  ['describe small tables', () => rig.pretend(10)],
  ['are current', () => rig.analyze()],
])('if the statistics %s', (_title, setStatistics) => {
  beforeAll(async () => {
    await setStatistics()
  })

  it("a FIFO retry's checks read only the events with the dead letters' keys", async () => {
    const queue = {
      consumer: 'q',
      address: 'arn:aws:sqs:us-east-1:000000000000:q.fifo',
      latestFailureArn: null,
      isAbandoned: false,
      directDestinations: ['q'],
      sharedDestinations: [],
    }

    const { result, entries } = await measure(() => findEventRefusals(executor, 'outbox', queue, DEAD_LETTERS))
    // The checks include this search, which reads a fixed number of inbox entries. Here, that's all of them.
    const markerSearch = await measure(() => findMarkedEvents(executor, 'outbox', 'q', EVENTS))

    expect(result).toEqual([])
    // Each event with one of the keys takes a few lookups, which add up to less than one scan of a table.
    expect(entries - markerSearch.entries).toBeLessThan(EVENTS)
  })

  it('the search for partly handled events reads only the newest inbox entries', async () => {
    const { entries } = await measure(() => findMarkedEvents(executor, 'outbox', 'q', 100))

    // MySQL also counts the rows of a temporary table.
    expect(entries).toBeLessThan(300)
  })
})
