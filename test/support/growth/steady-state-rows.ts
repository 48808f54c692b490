import { randomUUID } from 'node:crypto'
import { expect } from 'vitest'
import type { PlanRig } from '../database/plan-rig.js'
import { installEmptyInbox, RETENTION_MS, startPruning } from '../database/pruning.js'
import type { GrowthRow, Work } from './row.js'

const WEEK_MS = 7 * 86_400_000

/** Routine work in an installation that has been running for longer than its retention periods. */
export const steadyStateRows: readonly GrowthRow[] = [
  {
    name: 'pruning expired inbox records',
    size: 2000,
    window: { postgres: 10, mysql: 0 },
    inCi: true,
    play: pruneAgedInbox,
  },
  { name: 'recording a relay run after a week of heartbeats', size: 1000, inCi: true, play: recordRun },
  { name: "a cleanup batch of consumers' failures", size: 1000, inCi: true, play: cleanUpFailures },
  // A page has 20,000 receipts.
  { name: 'a search for missed events', size: 21_000, play: findMissedEvents },
]

const analyze = ({ engine, session }: PlanRig, table: string): Promise<unknown> =>
  session.query(`ANALYZE ${engine === 'mysql' ? 'TABLE' : ''} outbox.${table}`)

async function pruneAgedInbox(rig: PlanRig, size: number): Promise<Work> {
  const { engine, session, series, nowPlusMs } = rig
  const { query, measure, executor } = session
  const add = (name: string, count: number, ageMs: number) =>
    query(`INSERT INTO outbox.inbox_events (consumer, event_id, handled_at)
      SELECT 'stock', CONCAT('${name}', i), ${nowPlusMs(`(-${ageMs}.0 - i)`)} FROM ${series(count)}`)

  await installEmptyInbox(engine, session)
  if (engine === 'postgres') {
    await query('ALTER TABLE outbox.inbox_events SET (autovacuum_enabled = off)')
  }

  await add('pruned', size, 2 * RETENTION_MS)
  await query('DELETE FROM outbox.inbox_events')
  await add('retained', size, 0)
  await analyze(rig, 'inbox_events')

  const prune = startPruning(engine, executor)
  await prune(2)
  await add('expired', 100, RETENTION_MS)

  // PostgreSQL doesn't count index entries that are marked as dead, so count the pages that contain them.
  const readPageCount = async (): Promise<number> => {
    const [row] = await query(
      `SELECT pg_stat_get_xact_blocks_fetched('outbox.inbox_events_handled_at'::regclass) AS pages`,
    )
    return Number(row?.['pages'])
  }
  const { entries, result: pages } = await measure(async () => {
    if (engine === 'mysql') {
      return prune().then(() => undefined)
    }
    const before = await readPageCount()
    await prune()
    return (await readPageCount()) - before
  })

  expect(await query(`SELECT 1 FROM outbox.inbox_events WHERE event_id LIKE 'expired%'`)).toEqual([])
  return { bounded: { 'one prune': entries, ...(pages !== undefined && { 'the index pages of one prune': pages }) } }
}

async function recordRun(rig: PlanRig, size: number): Promise<Work> {
  const { query, measure, store } = rig.session
  await query('TRUNCATE outbox.passes')
  // The last heartbeat has just expired.
  await query(`INSERT INTO outbox.passes (id, kind, version, started_at)
    SELECT CONCAT('run', i), 'relay', 'test', ${rig.nowPlusMs(`(-${WEEK_MS / size}.0 * i)`)} FROM ${rig.series(size)}`)
  await analyze(rig, 'passes')

  const { entries } = await measure(() => store.recordPass({ id: randomUUID(), kind: 'relay', totals: null }))

  expect(await query(`SELECT 1 FROM outbox.passes WHERE id = 'run${size}'`)).toEqual([])
  return { bounded: { 'recording a run': entries } }
}

async function cleanUpFailures(rig: PlanRig, size: number): Promise<Work> {
  const { query, measure, store, dialect } = rig.session
  await installEmptyInbox(rig.engine, rig.session)
  await query('TRUNCATE outbox.consumer_failures')
  await analyze(rig, 'inbox_events')
  await analyze(rig, 'consumer_failures')

  // The consumer has since handled every second event. The events themselves are gone.
  await query(`INSERT INTO outbox.consumer_failures
    (event_id, consumer, replay_id, attempts, first_at, last_at, gave_up, error_code, message)
    SELECT ${rig.uuid}, 'stock', '', i, ${dialect.now}, ${dialect.now}, FALSE, 'Error', 'text' FROM ${rig.series(size)}`)
  await query(`INSERT INTO outbox.inbox_events (consumer, event_id)
    SELECT 'stock', CONCAT(event_id, '') FROM outbox.consumer_failures WHERE attempts % 2 = 0`)

  const first = await measure(() => store.cleanupFailures(200, null))
  const second = await measure(() => store.cleanupFailures(200, first.result))

  expect(second.result).not.toBeNull()
  await query('TRUNCATE outbox.consumer_failures')
  return { bounded: { 'the first batch': first.entries, 'the second batch': second.entries } }
}

async function findMissedEvents(rig: PlanRig, size: number): Promise<Work> {
  const { query, measure, store } = rig.session
  await installEmptyInbox(rig.engine, rig.session)
  await analyze(rig, 'inbox_events')

  // The consumer handled every second event.
  await query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts, event_type, seq)
    SELECT ${rig.uuid}, 'q', ${rig.nowPlusMs('(-1.0 * i)')}, 'delivered', 1, 'Placed', i FROM ${rig.series(size)}`)
  await query(`INSERT INTO outbox.inbox_events (consumer, event_id)
    SELECT 'stock', CONCAT(event_id, '') FROM outbox.receipts WHERE seq % 2 = 0`)

  const consumer = { name: 'stock', types: [{ eventType: 'Placed', sinceMs: 0 }] }
  const { entries, result } = await measure(() => store.findMissedEvents({ consumer, fromMs: 0, untilMs: Date.now() }))

  expect(result.isPartial).toBe(true)
  expect(result.events).toBeGreaterThanOrEqual(10_000)
  return { bounded: { 'one page': entries } }
}
