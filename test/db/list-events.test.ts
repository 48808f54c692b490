import { beforeAll, describe, expect, test } from 'vitest'
import type { SqlExecutor } from '../../src/core/ports/index.js'
import { resolveEngine } from '../../src/store/engine.js'
import { listEvents } from '../../src/store/list/events.js'
import type { EventFilter, StatusName } from '../../src/store/shared/engine-port.js'
import { startPlanRig } from '../support/database/plan-rig.js'

const rig = await startPlanRig('list_events')
const { query, executor, measure, dialect } = rig.session
const engine = await resolveEngine(executor)

const longCode = 'x'.repeat(150)
const updateReceipts = (set: string, aggregates: string) =>
  query(
    `UPDATE outbox.receipts SET ${set} WHERE event_id IN (SELECT id FROM outbox.events WHERE aggregate_id IN (${aggregates}))`,
  )

/**
 * Creates 10,000 delivered and 10,000 queued events, one of which has failed. A few receipts in the middle are unusual.
 */
beforeAll(async () => {
  const events = `INSERT INTO outbox.events (event_type, aggregate_id, ordering_key, payload, created_at)
    SELECT $1, CONCAT('order-', i), CONCAT('customer-', FLOOR(i / 10)), '{}', ${rig.nowPlusMs('i')}
    FROM ${rig.series(10_000)}`
  await query(events, ['Old'])
  await query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts, event_type)
    SELECT event_id, destination, ${rig.nowPlusMs('seq')}, 'delivered', 1, event_type
    FROM outbox.queue`)
  await query('TRUNCATE outbox.queue')

  await updateReceipts(`outcome = 'discarded', error_code = 'PayloadTooLarge'`, `'order-4001', 'order-4002'`)
  await updateReceipts(`outcome = 'discarded', error_code = '${longCode}1', destination = 'gone'`, `'order-4003'`)
  await updateReceipts(`error_code = '${longCode}2'`, `'order-4004'`)
  await updateReceipts(`error_code = 'Timeout', destination = 'other'`, `'order-4005', 'order-4006'`)

  await query(events, ['New'])
  await query(`UPDATE outbox.queue SET failed_at = ${dialect.now}, last_error_code = 'X'
    WHERE event_id IN (SELECT id FROM outbox.events WHERE aggregate_id = 'order-5000')`)
  await rig.analyze()
})

test.each<[string, number, EventFilter]>([
  ['the newest events', 20, {}],
  ['pending events', 20, { status: 'pending' }],
  ['failed events', 1, { status: 'failed' }],
  ['delivered events', 20, { status: 'delivered' }],
  ['delivered events by type', 20, { status: 'delivered', eventType: 'Old' }],
  ['events by type', 20, { eventType: 'Old' }],
  ['events by aggregate ID', 2, { aggregateId: 'order-42' }],
  ['events by ordering key', 20, { orderingKey: 'customer-42' }],
])('a search for %s scans neither the whole backlog nor the whole history', async (_, expectedCount, filter) => {
  const { result, entries } = await measure(() => listEvents(executor, 'outbox', { ...filter, limit: 20 }))
  expect(result).toHaveLength(expectedCount)
  expect(entries).toBeLessThan(2000)
})

test.each<[string, number[], EventFilter]>([
  ['discarded events', [4001, 4002, 4003], {}],
  ['discarded events of one type', [4001, 4002, 4003], { eventType: 'Old' }],
  ['discarded events at one destination', [4003], { destination: 'gone' }],
  ['events discarded after a given time', [4001, 4002, 4003], { fromMs: 0 }],
  ['discarded events with a long error code', [4003], { errorCode: `${longCode}1` }],
  ['discarded events that were too large', [4001, 4002], { errorCode: 'TooLarge' }],
  ['deliveries with an error code', [4005, 4006], { status: 'delivered', errorCode: 'Timeout' }],
  ['deliveries with a long error code', [4004], { status: 'delivered', errorCode: `${longCode}2` }],
  ['deliveries to a low-traffic destination', [4005, 4006], { status: 'delivered', destination: 'other' }],
  [
    'deliveries to a low-traffic destination after a given time',
    [4005, 4006],
    { status: 'delivered', destination: 'other', fromMs: 0 },
  ],
  ['deliveries to an unknown destination', [], { status: 'delivered', destination: 'unknown' }],
])("a search for %s doesn't scan the whole delivery history", async (_, orders, filter) => {
  const search = { status: 'discarded', ...filter, order: 'oldest', limit: 20 } as const
  const { result, entries } = await measure(() => listEvents(executor, 'outbox', search))

  expect(result.map(({ aggregateId }) => aggregateId)).toEqual(orders.map((order) => `order-${order}`))
  expect(entries).toBeLessThan(8000)
})

describe('when most deliveries had an error and were replayed', () => {
  const HOUR_MS = 3_600_000
  const listTwentyOrders = (first: number) => Array.from({ length: 20 }, (_, n) => first + n)
  const toOrderNumbers = (events: readonly { aggregateId: string | null }[]) =>
    events.map(({ aggregateId }) => Number(aggregateId?.slice('order-'.length)))

  /** Nearly every delivery had an error, and the first 9,000 were replayed two hours later. */
  beforeAll(async () => {
    await query(`UPDATE outbox.receipts SET error_code = 'Timeout'`)
    await updateReceipts(`error_code = 'TooLarge'`, `'order-9600'`)
    await updateReceipts(`error_code = 'KafkaRecordTooLarge'`, `'order-9500', 'order-9700'`)
    await query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts, event_type, error_code)
      SELECT event_id, destination, ${rig.nowPlusMs(`(${2 * HOUR_MS} + nth)`)}, outcome, 1, event_type, error_code
      FROM (SELECT r.*, ROW_NUMBER() OVER (ORDER BY r.at) AS nth FROM outbox.receipts r) numbered
      WHERE nth <= 9000`)
    await rig.analyze()
  })

  test.each<[string, number[], EventFilter]>([
    ['replayed events before a given time', listTwentyOrders(1), { untilMs: Date.now() + 3 * HOUR_MS }],
    ['replayed events after a given time', listTwentyOrders(1), { fromMs: 0 }],
    ['replayed events at one destination after a given time', listTwentyOrders(1), { fromMs: 0, destination: 'q' }],
    ['oversized events among other errors', [9500, 9600, 9700], { errorCode: 'TooLarge' }],
    ['a common error at a low-traffic destination', [4005, 4006], { errorCode: 'Timeout', destination: 'other' }],
    ['a common event type at a low-traffic destination', [4005, 4006], { eventType: 'Old', destination: 'other' }],
    ['a common event type in a short time range', [], { eventType: 'New', untilMs: 1 }],
    ['a rare type at a busy destination', [], { eventType: 'Rare', destination: 'q' }],
    ['a rare type in a backlog', [], { status: 'pending', eventType: 'Rare' }],
  ])('a search for %s returns the correct result without scanning a whole index', async (_, orders, filter) => {
    const search = { status: 'delivered', ...filter, order: 'oldest', limit: 20 } as const
    const { result, entries } = await measure(() => listEvents(executor, 'outbox', search))

    expect(toOrderNumbers(result)).toEqual(orders)
    expect(entries).toBeLessThan(9000)
  })

  test.each<[string, number[], EventFilter]>([
    ['a common event type at a busy destination that never received it', [], { eventType: 'New', destination: 'q' }],
    ['a time range whose events were mostly replayed later', listTwentyOrders(9001), { untilMs: Date.now() + HOUR_MS }],
    ["a common event type that isn't in the backlog", [], { status: 'pending', eventType: 'Old' }],
  ])('a search for %s reads a bounded number of rows per statement', async (_, orders, filter) => {
    const counts: number[] = []
    const measured: SqlExecutor = {
      ...executor,
      async execute(statement) {
        const { result, entries } = await measure(() => executor.execute(statement))
        counts.push(entries)
        return result
      },
    }
    const search = { status: 'delivered', ...filter, order: 'oldest', limit: 20 } as const

    expect(toOrderNumbers(await listEvents(measured, 'outbox', search, { pageRows: 1000 }))).toEqual(orders)
    expect(Math.max(...counts)).toBeLessThan(9000)
  })
})

describe('a filtered event search', () => {
  /** A queue row or a receipt. The last step in an event's history determines its status unless it's a reroute. */
  type Step = readonly [status: StatusName | 'rerouted', errorCode?: string]
  const histories: readonly (readonly Step[])[] = [
    [['pending']],
    [['scheduled']],
    [['failed', 'Timeout']],
    [['failed', 'PayloadTooLarge']],
    [['delivered']],
    [['delivered', 'Timeout']],
    [['discarded', 'Timeout']],
    [['discarded', 'PayloadTooLarge']],
    [['rerouted']],
    [['delivered', 'Timeout'], ['pending']],
    [['discarded', 'Timeout'], ['delivered']],
    [['delivered'], ['discarded', 'Timeout']],
    [['delivered'], ['delivered', 'PayloadTooLarge']],
  ]
  const isQueued = (status: string) => ['pending', 'scheduled', 'failed'].includes(status)
  const toTimeMs = (n: number) => Date.UTC(2020, 0) + 1000 * n

  // More than 1,000 ordinary events at each end force a search to use the receipts.
  const events = Array.from({ length: 2200 }, (_, n) => {
    const isInMiddle = Math.abs(n - 1100) < 50
    const id = `00000000-0000-7000-8000-${String(n).padStart(12, '0')}`
    const [eventType, orderingKey] = [isInMiddle && n % 3 === 0 ? 'B' : 'A', isInMiddle && n % 5 === 0 ? 'cold' : 'hot']
    return { n, id, eventType, orderingKey, isInMiddle }
  })
  const steps = events.flatMap((event) =>
    (event.isInMiddle ? ['', 'other', 'q'] : ['q']).flatMap((destination, nth) => {
      const eventHistory = event.isInMiddle
        ? histories[(event.n + 4 * nth) % histories.length]!
        : ([['delivered']] as const)
      return eventHistory.map(([status, errorCode]: Step, step) => {
        const isLast = step === eventHistory.length - 1
        const sinceMs = toTimeMs(event.n + (status === 'scheduled' ? 500_000_000 : 0) - (isLast ? 0 : 20))
        return { ...event, destination, seq: 3 * event.n + nth + 1, status, errorCode, sinceMs, isLast }
      })
    }),
  )
  const statuses = steps.filter(({ isLast, status }) => isLast && status !== 'rerouted')

  beforeAll(async () => {
    const literal = (value: string | undefined) => (value === undefined ? 'NULL' : `'${value}'`)
    const time = (ms: number) => engine.dialect.timestamp(String(ms))
    const insert = (table: string, rows: readonly string[]) =>
      query(`INSERT INTO outbox.${table} VALUES (${rows.join('), (')})`)
    const formatCommonValues = (step: (typeof steps)[number]) =>
      `'${step.id}', '${step.destination}', ${step.seq}, '${step.eventType}', ${literal(step.errorCode)}, ${time(step.sinceMs)}`

    await rig.empty()
    await insert(
      'events (id, event_type, ordering_key, payload, created_at)',
      events.map(
        ({ n, id, eventType, orderingKey }) => `'${id}', '${eventType}', '${orderingKey}', '{}', ${time(toTimeMs(n))}`,
      ),
    )
    await query('TRUNCATE outbox.queue')
    await insert(
      'queue (event_id, destination, seq, event_type, last_error_code, due_at, failed_at, skips, bytes)',
      steps
        .filter(({ status }) => isQueued(status))
        .map(
          (step) => `${formatCommonValues(step)}, ${step.status === 'failed' ? time(step.sinceMs) : 'NULL'}, false, 1`,
        ),
    )
    await insert(
      'receipts (event_id, destination, seq, event_type, error_code, at, outcome, attempts)',
      steps.filter(({ status }) => !isQueued(status)).map((step) => `${formatCommonValues(step)}, '${step.status}', 0`),
    )
    await rig.analyze()
  })

  const choices: readonly (readonly EventFilter[])[] = [
    [{}, { destination: 'q' }, { destination: '' }],
    [{}, { errorCode: 'Timeout' }, { errorCode: 'TooLarge' }],
    [{}, { eventType: 'A' }, { orderingKey: 'hot' }],
    [{}, { fromMs: toTimeMs(1070), untilMs: toTimeMs(1130) }],
  ]
  const filters = choices.reduce((all, choice) =>
    all.flatMap((filter) => choice.map((more) => ({ ...filter, ...more }))),
  )

  const select = ({ errorCode, fromMs = 0, untilMs = Infinity, ...equal }: EventFilter) =>
    statuses.filter(
      (row) =>
        Object.entries(equal).every(
          ([field, value]) => value === undefined || row[field as keyof typeof row] === value,
        ) &&
        (errorCode === undefined || row.errorCode?.endsWith(errorCode) === true) &&
        row.sinceMs >= fromMs &&
        row.sinceMs < untilMs,
    )
  const formatRow = ({ id, destination, status }: Record<'id' | 'destination' | 'status', string>) =>
    `${id} ${destination} ${status}`

  test.each([
    ['events with any status', undefined],
    ['delivered events', 'delivered'],
    ['discarded events', 'discarded'],
  ] as const)('returns the first matching %s for every combination of filters', async (_, status) => {
    const limit = 7
    for (const filter of filters) {
      for (const order of ['newest', 'oldest'] as const) {
        const search = { ...filter, status, order, limit }
        const matches = select({ ...filter, status })
        const first = (order === 'oldest' ? matches : matches.toReversed()).slice(0, limit)
        const listedEvents = await listEvents(executor, 'outbox', search)
        expect
          .soft(
            listedEvents.map(({ id }) => id),
            JSON.stringify(search),
          )
          .toEqual(first.map(({ id }) => id))

        // The limit may cut between any two destinations of the last event.
        const names = listedEvents.map(formatRow)
        expect
          .soft(
            matches.filter((row) => names.includes(formatRow(row))),
            JSON.stringify(search),
          )
          .toHaveLength(listedEvents.length)
      }
    }
  })

  test.each<[string, EventFilter]>([
    ['status', { status: 'pending' }],
    ['status and ordering key', { status: 'failed', orderingKey: 'cold' }],
    ['status and event type', { status: 'delivered', eventType: 'B' }],
    ['event type and ordering key', { eventType: 'B', orderingKey: 'cold' }],
    ['error code and destination', { errorCode: 'TooLarge', destination: 'q' }],
    ['time range', { fromMs: toTimeMs(1095), untilMs: toTimeMs(1105) }],
  ])("doesn't skip or repeat rows between pages when filtering by %s", async (_, filter) => {
    for (const order of ['newest', 'oldest'] as const) {
      // With 5 entries per page, a page boundary often falls between one event's destinations.
      const listedEvents = await listEvents(executor, 'outbox', { ...filter, order, limit: 500 }, { pageRows: 5 })
      expect(listedEvents.map(formatRow).toSorted()).toEqual(select(filter).map(formatRow).toSorted())
    }
  })

  test("doesn't count an event toward the limit if it has neither a queue row nor a delivery record", async () => {
    await query(
      `INSERT INTO outbox.events (event_type, ordering_key, payload) VALUES ('B', 'cold', '{}'), ('B', 'cold', '{}')`,
    )
    await query(`DELETE FROM outbox.queue WHERE event_id > '${events.at(-1)?.id}'`)
    const filter = { eventType: 'B', orderingKey: 'cold' }
    const listedEvents = await listEvents(executor, 'outbox', { ...filter, limit: 2 })

    expect(listedEvents.map(({ id }) => id)).toEqual(
      select(filter)
        .map(({ id }) => id)
        .slice(-2),
    )
  })

  test('finds TooLarge errors even if the full error code is too long for the index', async () => {
    await query(
      `UPDATE outbox.receipts SET error_code = '${longCode}TooLarge' WHERE error_code = 'PayloadTooLarge' AND seq % 2 = 0`,
    )
    const filter = { status: 'delivered', errorCode: 'TooLarge' } as const
    const listedEvents = await listEvents(executor, 'outbox', { ...filter, limit: 500 }, { pageRows: 500 })

    expect(listedEvents.map(formatRow).toSorted()).toEqual(select(filter).map(formatRow).toSorted())
  })
})
