import { expect, test } from 'vitest'
import type { SqlDatabase } from '../../src/core/ports/index.js'
import { countAllIfUnmatched, executeOrPreview } from '../../src/operations/actions/execute.js'
import { runRetry } from '../../src/operations/actions/retry.js'
import { countQueued, readActionProgress } from '../../src/store/actions/actions.js'
import { readCauses, readCausesOfOldest } from '../../src/store/monitor/causes.js'
import { readFirstDeliveryMs } from '../../src/store/monitor/consumer-store.js'
import { writeEvents } from '../support/database/mysql-writers.js'
import { type MeasuredSession, planTables, startPlanRig } from '../support/database/plan-rig.js'
import { installEmptyInbox } from '../support/database/pruning.js'
import { cleanUpOnce, retryAfter, delivered, failed, ids } from '../support/database/queue-rig.js'

// A call's work depends on its batch size, regardless of table sizes and planner statistics.

const BACKLOG = 12_000
const BATCH = 100

const rig = await startPlanRig('statistics')
const { analyze, series, uuid } = rig
const { query, dialect } = rig.session

const addReceipts = (id: string, from: string): Promise<unknown> =>
  query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts)
    SELECT ${id}, 'other', ${dialect.now} + ${dialect.ms(3_600_000)}, 'delivered', 1
    FROM ${from}`)

/** Adds events, by default two pending ones for each key, and as many recent receipts. The options are SQL. */
async function addBacklog({
  key = `CONCAT('k', FLOOR(i / 2))`,
  destination = 'NULL',
  at = dialect.now,
} = {}): Promise<void> {
  await query(`INSERT INTO outbox.events (event_type, payload, ordering_key, destination, available_at)
    SELECT 'A', '{}', ${key}, ${destination}, ${at}
    FROM ${series(BACKLOG)}`)
  await addReceipts(uuid, series(BACKLOG))
}

async function deleteAllBut(rows: number): Promise<void> {
  for (const table of planTables('postgres')) {
    await query(`DELETE FROM ${table} WHERE ctid NOT IN (SELECT ctid FROM ${table} LIMIT ${rows})`)
  }
}

type Histories = Readonly<Record<string, readonly (() => Promise<unknown>)[]>>
const addScheduled = () => addBacklog({ key: 'NULL', at: `${dialect.now} + ${dialect.ms(86_400_000)}` })
const addOneKeyElsewhere = () => addBacklog({ key: `'hot'`, destination: `'elsewhere'` })

/** Only PostgreSQL's statistics can be missing or include page counts and column values. */
const historiesOnPostgres: Histories = {
  'are missing': [addBacklog],
  'describe bloated tables with no rows': [addBacklog, () => deleteAllBut(0), analyze, addBacklog],
  'describe bloated tables with one row': [addScheduled, () => deleteAllBut(1), analyze, addBacklog],
  'cover only one key at another destination': [addOneKeyElsewhere, analyze, addBacklog],
  'cover only scheduled events without a key': [addScheduled, analyze, addBacklog],
}
const histories: Histories = {
  ...(rig.engine === 'postgres' ? historiesOnPostgres : {}),
  'describe empty tables': [analyze, addBacklog],
  'are fresh': [addBacklog, analyze],
}

async function setUpHistory(steps: Histories[string]): Promise<MeasuredSession> {
  await rig.empty()
  for (const step of steps) {
    await step()
  }
  return rig.newSession({ countsPlanRows: true })
}

// MySQL also counts rows in a call's temporary tables.
const allowedEntries = rig.engine === 'postgres' ? BACKLOG / 3 : (BACKLOG * 2) / 3

test.each(Object.entries(histories))(
  'no frequently run statement scans a table when the planner statistics %s',
  async (_, steps) => {
    const { claim, settle, write, act, store, measure } = await setUpHistory(steps)
    const expectBounded = async <Result>(name: string, call: () => Promise<Result>): Promise<Result> => {
      const { result, entries, planRows } = await measure(call)
      expect.soft(entries, name).toBeLessThan(allowedEntries)
      // Each row passes through multiple nodes, and a call may compare its batch with itself.
      expect.soft(planRows, name).toBeLessThan(3 * BATCH * BATCH)
      return result
    }

    await expectBounded('insert', () => write('A', 'new', BATCH))
    expect(await expectBounded('claim at an idle destination', () => claim('other'))).toEqual([])

    const events = await expectBounded('claim', () => claim('q', { maxRows: BATCH, suspects: 'all' }))
    expect(events).toHaveLength(BATCH)
    await expectBounded('settle deliveries', () => settle('q', events.slice(0, 51), delivered))
    await expectBounded('settle failures', () => settle('q', events.slice(51, 61), failed))
    await expectBounded('settle retries', () => settle('q', events.slice(61), retryAfter(3_600_000)))

    // The batch included only the first of a key's two events, so the second is now blocked.
    const expiring = await expectBounded('claim beside a blocked key', () => claim('q', { maxRows: BATCH, leaseMs: 0 }))
    await expectBounded('claim after a lease expired', () => claim('q', { maxRows: BATCH }))
    expect(await expectBounded('settle a lost lease', () => settle('q', expiring, delivered))).toHaveLength(
      expiring.length,
    )

    await expectBounded('read a payload', () => store.readPayload(events[0]!.id))
    expect(await expectBounded('cleanup', () => cleanUpOnce(store, 0, BATCH))).toBe(51)
    expect(await expectBounded('redrive by id', () => act('redrive', { ids: ids(events.slice(51, 61)) }))).toBe(10)

    await query(`UPDATE outbox.queue SET destination = '' WHERE ordering_key = 'new'`)
    await expectBounded('claim that routes events', () => claim('q', { maxRows: BATCH }))
  },
)

test.each(Object.entries(histories))(
  "the search for a type's first delivery does not scan a table when the planner statistics %s",
  async (_, steps) => {
    const { executor, measure } = await setUpHistory(steps)

    const { result, entries } = await measure(() => readFirstDeliveryMs(executor, 'outbox', 'A'))

    expect(result).toBeNull()
    // It reads 1,000 events and looks up each one's receipts.
    expect(entries).toBeLessThan(BACKLOG / 2)
  },
)

test.each(Object.entries(histories))(
  'a replay does not scan a table for each receipt when the planner statistics %s',
  async (_, steps) => {
    const { claim, settle, act, measure } = await setUpHistory(steps)
    await settle('q', await claim('q', { maxRows: BATCH }), delivered)
    await act('discard', { ids: ids(await claim('q', { maxRows: BATCH, leaseMs: 0 })) })

    const period = { fromMs: 0, untilMs: Date.now() + 86_400_000 }
    const filters = [{}, { destination: 'q' }, { destination: 'q', eventType: 'A' }, period]
    for (const status of ['delivered', 'discarded']) {
      for (const filter of filters) {
        const { result, entries, planRows } = await measure(() => act('replay', { ...filter, status }, { maxRows: 10 }))

        expect(result).toBe(10)
        // A replay can read every receipt with a few lookups each. One scan per match would exceed this limit.
        expect.soft(entries, JSON.stringify({ ...filter, status })).toBeLessThan(5 * BACKLOG)
        expect.soft(planRows, JSON.stringify({ ...filter, status })).toBeLessThan(5 * BACKLOG)
      }
    }
  },
)

test.each(Object.entries(histories))(
  "an operator's summary of the backlog does not compare pairs of events when the planner statistics %s",
  async (_, steps) => {
    const { claim, executor, measure } = await setUpHistory(steps)
    await claim('q', { maxRows: 500, leaseMs: 3_600_000 })
    // The planner now expects one lease, but doesn't know how many events it holds.
    await query(`ANALYZE ${rig.engine === 'mysql' ? 'TABLE' : ''} outbox.leases`)

    const causes = await measure(() => readCauses(executor, 'outbox'))
    const oldest = await measure(() => readCausesOfOldest(executor, 'outbox', ['q']))
    const counts = await measure(() => countQueued(executor, 'outbox', { destination: 'q', status: 'pending' }))
    const rerouted = await measure(() => countQueued(executor, 'outbox', { destination: 'q', to: 'other' }))

    // The first and last keys have one event, and all others have two.
    const cause = { destination: 'q', events: BACKLOG / 2 + 1, behind: BACKLOG / 2 - 1 }
    expect(causes.result).toContainEqual(expect.objectContaining(cause))
    expect(oldest.result).toMatchObject([cause])
    expect(counts.result).toMatchObject([{ held: 500 }])
    // Comparing each event with the leased events or with the keys would take at least 250 rows per event.
    for (const [name, { planRows }] of Object.entries({ causes, oldest, counts, rerouted })) {
      expect.soft(planRows, name).toBeLessThan(50 * BACKLOG)
    }
  },
)

test.each(Object.entries(histories))(
  'a retry or replay by ID does not scan a table for each event when the planner statistics %s',
  async (_, steps) => {
    const { claim, settle, act, executor, measure } = await setUpHistory(steps)
    const deliveredEvents = await claim('q', { maxRows: 10 })
    await settle('q', deliveredEvents, delivered)
    const failedEvents = await claim('q', { maxRows: 1 })
    await settle('q', failedEvents, failed)
    const database = executor as SqlDatabase

    const retry = await measure(async () => {
      const report = await runRetry(
        (intent, execution) => executeOrPreview(database, 'outbox', intent, execution),
        { ids: ids(failedEvents) },
        { actor: 'test', reason: 'test', maxRows: BATCH },
      )
      return (await countAllIfUnmatched(database, 'outbox', report)).result.events
    })
    const replay = await measure(() => act('replay', { ids: ids(deliveredEvents) }))

    expect(retry.result).toBe(1)
    expect(replay.result).toBe(10)
    expect.soft(retry.planRows, 'retry').toBeLessThan(allowedEntries)
    // If the statistics describe nearly empty tables, a replay can scan them a few times, but not once per ID.
    expect.soft(replay.planRows, 'replay').toBeLessThan(5 * BACKLOG)
  },
)

const analyzeWhileShort = rig.engine === 'postgres' ? [addBacklog, () => deleteAllBut(5), analyze] : [analyze]

test("an action's progress does not scan tables that were analyzed while short", async () => {
  const { claim, settle, act, executor, measure } = await setUpHistory([...analyzeWhileShort, addBacklog])
  const request = crypto.randomUUID()
  const failedEvents = await claim('q', { maxRows: 20 })
  await settle('q', failedEvents, failed)
  await act('redrive', { ids: ids(failedEvents) }, { request })

  const { result, planRows } = await measure(() => readActionProgress(executor, 'outbox', [request]))

  expect(result.waiting).toBe(20)
  expect(planRows).toBeLessThan(allowedEntries)
})

test("the status view finds a key's first event without reading its others if the queue was analyzed while short", async () => {
  const session = await setUpHistory([...analyzeWhileShort, () => addBacklog({ key: `'hot'` })])
  const [id] = await session.write('A', 'hot')
  // With stale statistics, the view can scan the receipts once, which would hide what it reads from the queue.
  await query(`ANALYZE ${rig.engine === 'mysql' ? 'TABLE' : ''} outbox.receipts`)

  const { result, planRows } = await session.measure(() =>
    session.query(`SELECT waits_for FROM outbox.status WHERE id = '${id}'`),
  )

  expect(result[0]?.['waits_for']).toContain('of its ordering key')
  expect(planRows).toBeLessThan(allowedEntries)
})

test('the status view does not scan a table when filtered by an indexed column', async () => {
  const session = await setUpHistory([addHistory, analyze])
  const id = crypto.randomUUID()
  await query(`INSERT INTO outbox.events (id, event_type, aggregate_id, ordering_key, payload)
    VALUES ('${id}', 'Rare', 'order-42', 'customer-7', '{}')`)
  await addReceipts(`'${id}'`, series(1))

  const filters = [`id = '${id}'`]
  // MySQL's status.sql explains why it doesn't use the other indexes.
  if (rig.engine === 'postgres') {
    filters.push(`aggregate_id = 'order-42'`, `ordering_key = 'customer-7'`, `event_type = 'Rare'`)
  }
  for (const filter of filters) {
    const sql = `SELECT * FROM outbox.status WHERE ${filter} ORDER BY destination`
    const { result, planRows } = await session.measure(() => session.query(sql))

    expect(result).toMatchObject([
      { id, status: 'delivered' },
      { id, status: 'pending' },
    ])
    expect.soft(planRows, filter).toBeLessThan(BACKLOG / 10)
  }
})

test.runIf(rig.engine === 'postgres')(
  "the status view stays below PostgreSQL's threshold for JIT compilation when filtered by status",
  async () => {
    const session = await setUpHistory([addHistory, analyze])

    const [row] = await session.query<{ 'QUERY PLAN': [{ Plan: { 'Total Cost': number } }] }>(
      `EXPLAIN (FORMAT JSON) SELECT * FROM outbox.status WHERE status = 'failed'`,
    )

    // This is the default value of jit_above_cost.
    expect(row?.['QUERY PLAN'][0].Plan['Total Cost']).toBeLessThan(100_000)
  },
)

test('a search for missed events does not scan an inbox that was analyzed while empty', async () => {
  const receipts = 1000
  const { store, measure } = await setUpHistory([() => installEmptyInbox(rig.engine, rig.session)])
  await query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts, event_type, seq)
    SELECT ${uuid}, 'q', ${rig.nowPlusMs('(-1000 * i)')}, 'delivered', 1, 'A', i FROM ${series(receipts)}`)
  const recordAllButOne = `INSERT INTO outbox.inbox_events (consumer, event_id)
    SELECT 'stock', event_id FROM outbox.receipts WHERE seq > 1`
  await query(`${recordAllButOne} LIMIT 10`)
  await query('DELETE FROM outbox.inbox_events')
  await query(`${rig.engine === 'mysql' ? 'ANALYZE TABLE' : 'VACUUM (ANALYZE, TRUNCATE off)'} outbox.inbox_events`)
  await query(recordAllButOne)

  const consumer = { name: 'stock', types: [{ eventType: 'A', sinceMs: 0 }] }
  const { result, planRows } = await measure(() => store.findMissedEvents({ consumer, fromMs: 0, untilMs: Date.now() }))

  expect(result.events).toBe(1)
  expect(planRows).toBeLessThan(20 * receipts)
})

/**
 * Writes, delivers and deletes 40 events with idempotency keys. Returns the entries read by each step.
 */
async function measureLifecycle(): Promise<Map<string, number>> {
  const session = await rig.newSession()
  const reads = new Map<string, number>()
  const measure = async <Result>(step: string, call: () => Promise<Result>): Promise<Result> => {
    const { result, entries } = await session.measure(call)
    reads.set(step, entries)
    return result
  }

  const setHeadOfQueue = async (nextAt: string): Promise<void> => {
    const [head] = await query<{ seq: unknown }>('SELECT MIN(seq) AS seq FROM outbox.queue')
    await query(`UPDATE outbox.queue SET next_at = ${nextAt} WHERE seq = $1`, [head?.seq])
  }

  const events = Array.from({ length: 40 }, (_, n) => ({ orderingKey: `k${n % 10}`, idempotencyKey: `i${n}` }))
  await measure('idle claim', () => session.claim('q', { waitMs: 1, suspects: 'all' }))
  await measure('write', () => writeEvents(session, events))
  await measure('repeated write', () => writeEvents(session, events))
  const claimed = await measure('claim', () => session.claim('q'))
  await measure('settle', () => session.settle('q', claimed, delivered))

  await setHeadOfQueue('due_at')
  const hotKeyEvents = await measure('claim of a hot key', () => session.claim('q', { maxRows: 20 }))
  await measure('settle of a hot key', () => session.settle('q', hotKeyEvents, delivered))
  await setHeadOfQueue('NULL')

  const day = dialect.ms(86_400_000)
  await query(`UPDATE outbox.events SET created_at = created_at - ${day} WHERE idempotency_key IS NOT NULL`)
  await query(`UPDATE outbox.receipts SET at = at - ${day} WHERE destination = 'q'`)
  expect(await measure('cleanup', () => cleanUpOnce(session.store, 3600, 1000))).toBe(40)
  return reads
}

/** Adds events delivered at one destination and parked behind one key at another. Half have the `k0` key. */
async function addHistory(): Promise<void> {
  await query(`INSERT INTO outbox.events (event_type, payload, ordering_key)
    SELECT 'A', '{}', CONCAT('k', CASE WHEN i % 2 = 0 THEN 0 ELSE i + 10 END)
    FROM ${series(BACKLOG)}`)
  await query(`UPDATE outbox.queue SET next_at = NULL, ordering_key = 'blocked'`)

  // This removes the old versions of the updated rows, which would count as reads.
  if (rig.engine === 'postgres') {
    await query('VACUUM outbox.queue')
  }
  await addReceipts('id', 'outbox.events')
}

test("write, claim, settle and cleanup do not scan a key's old events with empty, skewed or stale statistics", async () => {
  await rig.empty()
  const baseline = await measureLifecycle()
  await addHistory()
  const statistics = { empty: () => rig.pretend(0), skewed: analyze, stale: () => rig.pretend(10_000_000) }
  for (const [name, setStatistics] of Object.entries(statistics)) {
    await setStatistics()
    for (const [step, reads] of await measureLifecycle()) {
      expect.soft(reads, `${step} with ${name} statistics`).toBeLessThan((baseline.get(step) ?? 0) + BACKLOG / 10)
    }
  }
})
