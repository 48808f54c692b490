// Counts the rows that the console's lists read, and the statements that a page waits for.
import { setImmediate } from 'node:timers/promises'
import { beforeAll, describe, expect, test } from 'vitest'
import type { CallName, Calls } from '../../src/console/contract.js'
import { handleCall } from '../../src/console/handlers.js'
import type { SqlDatabase, SqlExecutor } from '../../src/core/ports/index.js'
import { createSerializer } from '../../src/db/shared/transaction.js'
import { readEventsPage } from '../../src/store/list/browse.js'
import type { EventFilter } from '../../src/store/shared/engine-port.js'
import { startPlanRig } from '../support/database/plan-rig.js'
import { installEmptyInbox } from '../support/database/pruning.js'

const DELIVERED_EVENTS = 12_000
const QUEUED_EVENTS = 1200
const TYPES = 60
const PAGE_ROWS = 100

const rig = await startPlanRig('list_costs')
const { session, series } = rig
const { query } = session
const isMysql = rig.engine === 'mysql'

const toId = (number: number): string => `00000000-0000-7000-8000-${String(number).padStart(12, '0')}`

// The counters belong to one connection, which can't run concurrent statements.
const runSerially = createSerializer()
const serialExecutor: SqlExecutor = {
  ...session.executor,
  execute: (statement) => runSerially(() => session.executor.execute(statement)),
}

function call<Name extends CallName>(name: Name, request: Calls[Name]['request'], database = serialExecutor) {
  const context = { databaseName: 'shop', schema: 'outbox', actor: 'ann', mayWrite: false }
  return handleCall({ ...context, database: database as SqlDatabase }, name, request)
}

// Event 1 is the newest delivery. Version 2 is every 40th event, and version 3 is a run that starts at event 2,000.
beforeAll(async () => {
  await rig.empty()
  await installEmptyInbox(rig.engine, session)

  const idText = `CONCAT('00000000-0000-7000-8000-', LPAD(CONCAT(i), 12, '0'))`
  await query(`INSERT INTO outbox.events (id, event_type, event_version, payload, created_at)
    SELECT
      ${isMysql ? idText : `CAST(${idText} AS uuid)`},
      CONCAT('Type', i % ${TYPES}),
      CASE WHEN i BETWEEN 2000 AND 9000 AND i % 40 <> 0 THEN 3 WHEN i % 40 = 0 THEN 2 ELSE 1 END,
      '{}',
      ${rig.nowPlusMs('-1000 * i')}
    FROM ${series(DELIVERED_EVENTS + QUEUED_EVENTS)}`)
  await query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts, event_type)
    SELECT id, 'q', created_at, 'delivered', 1, event_type FROM outbox.events WHERE id <= '${toId(DELIVERED_EVENTS)}'`)
  await query(`INSERT INTO outbox.inbox_events (consumer, event_id)
    SELECT 'stock', CONCAT(event_id, '') FROM outbox.receipts`)
  await query(`DELETE FROM outbox.queue WHERE event_id <= '${toId(DELIVERED_EVENTS)}'`)
  await query(`UPDATE outbox.queue SET failed_at = due_at, next_at = NULL WHERE event_type = 'Type1'`)
  await rig.analyze()
  await query(`${isMysql ? 'ANALYZE TABLE' : 'ANALYZE'} outbox.inbox_events`)
}, 120_000)

async function readPage(filter: EventFilter) {
  const { result, entries } = await session.measure(() =>
    readEventsPage(session.executor, 'outbox', { ...filter, order: 'newest', limit: PAGE_ROWS }),
  )
  return { ids: result.events.map(({ id }) => id), entries }
}

describe('a page of events', () => {
  test('reads about as far as its last match if the matches are evenly spread', async () => {
    const { ids, entries } = await readPage({ status: 'delivered', eventVersion: 2 })

    expect(ids).toEqual(Array.from({ length: PAGE_ROWS }, (_, index) => toId(40 * (index + 1))))
    // The page spans 4,000 deliveries. MySQL also counts the rows of temporary tables.
    expect(entries).toBeLessThan((isMysql ? 9 : 4.5) * 4000)
  })

  test("stops checking events once it's full, even if the matches begin suddenly", async () => {
    const { ids, entries } = await readPage({ status: 'delivered', eventVersion: 3 })

    expect(ids).toHaveLength(PAGE_ROWS)
    expect(ids[0]).toBe(toId(2001))
    // Finding the window's end reads each remaining receipt once, but only the first 2,100 events are looked up.
    expect(entries).toBeLessThan(DELIVERED_EVENTS + (isMysql ? 7 : 3) * 2100)
  })

  test('reads about one page of index entries per type if it has no filter', async () => {
    const { ids, entries } = await readPage({})

    expect(ids).toEqual(Array.from({ length: PAGE_ROWS }, (_, index) => toId(index + 1)))
    expect(entries).toBeLessThan((isMysql ? 3 : 1.5) * TYPES * PAGE_ROWS)
  })
})

test('the totals include the omitted groups without another scan of the queue', async () => {
  const { result } = await session.measure(() => call('groups', { filter: {}, isOpen: true }))

  expect(result.answer.groups).toHaveLength(50)
  expect(result.answer).toMatchObject({ total: QUEUED_EVENTS, failed: QUEUED_EVENTS / TYPES })
  // The schema version, the clock, the size of the queue and the groups.
  expect(result.requests).toBe(4)
})

test("an event's page doesn't read its consumer's other records", async () => {
  const { result, entries } = await session.measure(() => call('event', { id: toId(1) }))

  expect(result.answer?.consumers).toMatchObject([{ name: 'stock', state: 'handled' }])
  // MySQL also counts the catalog rows that list the schema's tables.
  expect(entries).toBeLessThan(DELIVERED_EVENTS / 2)
})

/** Returns the SQL of each round. A statement's round is one more than that of the last statement it waited for. */
async function recordRounds(work: (database: SqlDatabase) => Promise<unknown>): Promise<readonly string[][]> {
  const version = await session.executor.serverVersion()
  const rounds: string[][] = []
  let waiting: { readonly sql: string; readonly run: () => Promise<() => void> }[] = []

  const runRound = async (): Promise<void> => {
    await setImmediate()
    const statements = waiting
    waiting = []
    rounds.push(statements.map(({ sql }) => sql))

    const responses = []
    for (const { run } of statements) {
      responses.push(await run())
    }
    responses.forEach((respond) => respond())
  }

  await work({
    begin: () => Promise.reject(new Error("a list doesn't need a transaction")),
    serverVersion: () => Promise.resolve(version),
    execute: (statement) =>
      new Promise((resolve) => {
        const run = async () => {
          const response = session.executor.execute(statement)
          await Promise.allSettled([response])
          return () => resolve(response)
        }
        if (waiting.push({ sql: statement.sql, run }) === 1) {
          void runRound()
        }
      }),
  })
  return rounds
}

describe('the statements that a page waits for', () => {
  test.each<Omit<Calls['events']['request'], 'order' | 'limit'>>([
    { filter: {} },
    { filter: {}, isOpen: true },
    { filter: { status: 'failed' } },
    { filter: { status: 'delivered' }, times: { fromMs: '1h' } },
    { filter: { status: 'delivered', destination: 'q' } },
    { filter: { status: 'delivered', ids: [toId(1)] } },
  ])('are three before the rows of %j', async (view) => {
    const rounds = await recordRounds((database) =>
      call('events', { ...view, order: 'newest', limit: PAGE_ROWS }, database),
    )

    // The schema version, everything that the filter depends on, the search, and then the rows.
    expect(rounds).toHaveLength(4)
    expect(rounds.at(-1)?.join()).toContain('blocked_by')
  })

  test.each([
    ['key', { destination: 'q', orderingKey: 'k' }, 'queue_key'],
    ['consumerEvents', { filter: { consumer: 'stock', state: 'handled' }, limit: PAGE_ROWS }, 'receipts_at'],
  ] as const)('are at most three before the %s call starts its search', async (name, request, index) => {
    const rounds = await recordRounds((database) => call(name, request, database))

    expect(rounds.slice(0, 4).join()).toContain(index)
  })
})
