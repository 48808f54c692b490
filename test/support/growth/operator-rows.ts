import { expect } from 'vitest'
import { handleCall } from '../../../src/console/handlers.js'
import { maxCountedEvents } from '../../../src/core/model/backlog.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { SqlError } from '../../../src/core/model/errors.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { executeInBatches } from '../../../src/operations/actions/batches.js'
import type { EventIntent } from '../../../src/operations/actions/catalog.js'
import { readDeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { checkHealth } from '../../../src/operations/diagnostics/health.js'
import { readEventsPage } from '../../../src/store/list/browse.js'
import { listEvents } from '../../../src/store/list/events.js'
import { ALL_ROWS } from '../../../src/store/list/list-searches.js'
import { inspectSchema } from '../../../src/store/migrate/inspect.js'
import { migrate } from '../../../src/store/migrate/migrator.js'
import { readSqlSources } from '../../../src/store/schema-files.js'
import { mysqlRoutines } from '../../../src/store/shared/generated.js'
import type { PlanRig } from '../database/plan-rig.js'
import type { GrowthRow } from './row.js'

/** Reduces all batch sizes, page sizes and caps so that thousands of events behave like millions. */
const CAP = 50

/**
 * PostgreSQL scans a table of a few pages for each lookup, which would hide any growth. It is also that much faster.
 */
const getScale = ({ engine }: PlanRig): number => (engine === 'postgres' ? 8 : 1)

/** The values are SQL that may use the number `i`. */
interface Backlog {
  readonly type?: string
  readonly key?: string
  readonly destination?: string
  readonly state?: 'due' | 'failed' | 'waiting for a retry'
  readonly hasGrowingIds?: true
  /** Writes the events one millisecond apart instead of all at once. */
  readonly isSpread?: true
}

/** Writes events in one statement, three hours ago. */
async function write(
  { session: { query }, engine, series, nowPlusMs }: PlanRig,
  size: number,
  backlog: Backlog,
): Promise<void> {
  const { type = `CONCAT('A', i % 2)`, key = 'NULL', destination = `'q'`, state = 'due', hasGrowingIds } = backlog
  // MySQL 9.6 has no MD5 function.
  const hash = engine === 'mysql' ? 'SHA2(i, 256)' : `MD5(CONCAT(i, ''))`
  const digits = hasGrowingIds ? `LPAD(CONCAT(i, ''), 12, '0')` : `LEFT(${hash}, 12)`
  const id = `CAST(CONCAT('00000000-0000-4000-8000-', ${digits}) AS ${engine === 'mysql' ? 'CHAR' : 'uuid'})`
  const earlier = nowPlusMs('-10800000')
  const createdAt = backlog.isSpread === true ? nowPlusMs('(i - 10800000)') : earlier

  await query(`INSERT INTO outbox.events (id, event_type, ordering_key, destination, payload, created_at)
    SELECT ${id}, ${type}, ${key}, ${destination}, '{}', ${createdAt} FROM ${series(size)}`)
  if (state === 'failed') {
    await query(`UPDATE outbox.queue SET next_at = NULL, failed_at = ${earlier}`)
  }
  if (state === 'waiting for a retry') {
    await query(`UPDATE outbox.queue SET next_at = ${nowPlusMs('3600000')}`)
  }
}

/**
 * Counts what a command reads. On PostgreSQL, each statement needs its own transaction, or no deleted row would ever be
 * dead.
 */
async function countReads(
  { session, engine }: PlanRig,
  command: (database: SqlDatabase) => Promise<unknown>,
): Promise<number> {
  if (engine === 'mysql') {
    return (await session.measure(() => command(session.executor as SqlDatabase))).entries
  }

  let reads = 0
  let previous: Promise<unknown> = Promise.resolve()
  const execute: SqlDatabase['execute'] = async (statement) => {
    const measured = previous.then(() => session.measure(() => session.executor.execute(statement)))
    previous = measured
    const { result, entries } = await measured
    reads += entries
    return result
  }

  await command({ ...session.executor, execute } as SqlDatabase)
  return reads
}

const lowerCaps = (sql: string): string =>
  sql
    .replaceAll(/\bLIMIT (2000000|50000|10000)\b/g, `LIMIT ${CAP}`)
    .replace(`OFFSET ${maxCountedEvents - 1}`, `OFFSET ${CAP - 1}`)

/** Lowers the caps in each statement and scales the backlog's counts up so that they reach the real cap. */
const withSmallCaps = (database: SqlDatabase): SqlDatabase => ({
  ...database,
  execute: async (statement) => {
    const parameters = { ...statement.parameters, ...(statement.parameters?.['rows'] !== undefined && { rows: CAP }) }
    const result = await database.execute({ ...statement, parameters, sql: lowerCaps(statement.sql) })
    const rows = result.rows.map((row) =>
      'due' in row ? { ...row, due: (Number(row['due']) * maxCountedEvents) / CAP } : row,
    )
    return { ...result, rows }
  },
})

function installBacklog({ engine, session }: PlanRig, change: (sql: string) => string): Promise<unknown> {
  const { text } = readSqlSources(engine, mysqlRoutines).functions.find(({ path }) => path === 'functions/backlog.sql')!
  return session.query(`${engine === 'mysql' ? '' : 'SET LOCAL search_path = outbox;'} ${change(text)}`)
}

/** Counts the rows that the monitor sorts on MySQL. On PostgreSQL, it fails if the monitor writes a temporary file. */
async function countMonitorSorts({ engine, session: { query, store, measure } }: PlanRig): Promise<number> {
  if (engine === 'postgres') {
    await measure(() =>
      query(`SET LOCAL work_mem = 64; SET LOCAL temp_file_limit = 0`).then(() => store.backlog()),
    ).finally(() => query('ROLLBACK'))
    return 0
  }
  const readSortedRows = async () => Number((await query(`SHOW SESSION STATUS LIKE 'Sort_rows'`))[0]?.['Value'])
  const before = await readSortedRows()
  await store.backlog()
  return (await readSortedRows()) - before
}

/** Two thirds of the events are in five keys. */
const mixedKeys = `CASE WHEN i % 3 > 0 THEN CONCAT('k', i % 5) END`

const actions: readonly (readonly [name: string, intent: EventIntent, backlog: Backlog])[] = [
  [
    'discarding events',
    { action: 'discard', filter: {} },
    { key: mixedKeys, destination: `CASE i % 2 WHEN 0 THEN 'q' ELSE 'other' END` },
  ],
  ['rerouting events', { action: 'reroute', filter: { destination: 'q', to: 'other' } }, { key: mixedKeys }],
  [
    "rerouting half of a key's events",
    { action: 'reroute', filter: { destination: 'q', eventType: 'A0', to: 'other' } },
    { key: `'k'` },
  ],
  ['retrying failed events', { action: 'redrive', filter: {} }, { state: 'failed' }],
  ['retrying pending events', { action: 'send', filter: { status: 'pending' } }, { state: 'waiting for a retry' }],
  ['releasing failed events', { action: 'release', filter: {} }, { state: 'failed', key: `CONCAT('k', i)` }],
  ['acknowledging events', { action: 'acknowledge', filter: { destination: 'q' } }, {}],
]

const runAll = (rig: PlanRig, intent: EventIntent, events: number): Promise<number> =>
  countReads(rig, async (database) => {
    const options = { batchEvents: CAP * getScale(rig), onBatch: () => undefined }
    const report = await executeInBatches(database, 'outbox', intent, { actor: 'test', reason: 'test' }, options)
    expect(report).toMatchObject({ isUnfinished: false, result: { events } })
  })

const rows: readonly (Omit<GrowthRow, 'size'> & Partial<GrowthRow>)[] = [
  ...actions.map(([name, intent, backlog]) => ({
    name: `${name} without a limit`,
    play: async (rig: PlanRig, size: number) => {
      await write(rig, size, backlog)
      // A reroute looks up its receipts, so that table needs more than a few pages too.
      await rig.session.query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts)
        SELECT ${rig.uuid}, 'q', ${rig.nowPlusMs('0')}, 'delivered', 1 FROM ${rig.series(100 * getScale(rig))}`)
      const reads = await runAll(rig, intent, intent.filter.eventType === undefined ? size : size / 2)
      return { bounded: { 'the command, for each event': reads / size } }
    },
  })),
  {
    name: 'discarding events while many settled leases remain',
    size: 4,
    window: { postgres: 200_000, mysql: 0 },
    play: async (rig, size) => {
      await write(rig, size, {})
      await rig.session.query(`INSERT INTO outbox.leases (token, destination, relay, taken_at, until, events)
        SELECT ${rig.uuid}, 'q', 'test', ${rig.nowPlusMs('0')}, ${rig.nowPlusMs('3600000')}, '${rig.engine === 'mysql' ? '[]' : '{}'}'
        FROM ${rig.series(25 * size)}`)
      return { linear: { 'the command': await runAll(rig, { action: 'discard', filter: {} }, size) } }
    },
  },
  {
    name: 'checking the schema of an outbox with a long delivery history',
    // The smaller history fills the counter check's window, which is the same on both engines.
    size: 10_000,
    play: async (rig, size) => {
      const receiptCount = size / getScale(rig)
      await rig.session.query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts, seq)
        SELECT ${rig.uuid}, 'q', ${rig.nowPlusMs('(-1.0 * i)')}, 'delivered', 1, 0 FROM ${rig.series(receiptCount)}`)
      await rig.analyze()

      const options = { schema: 'outbox', clock: systemClock, deadline: deadlineAfter(systemClock, 60_000) }
      return {
        bounded: {
          migrate: await countReads(rig, (database) => migrate(database, options)),
          "doctor's schema check": await countReads(rig, (database) => inspectSchema({ ...options, database })),
        },
      }
    },
  },
  {
    name: "sorting in the monitor's backlog query",
    size: 30,
    play: async (rig, size) => {
      await write(rig, size, {})
      return { bounded: { 'its sorts': await countMonitorSorts(rig) } }
    },
  },
  {
    name: 'inspecting a backlog that is too large to count in full',
    window: { postgres: 0, mysql: 500 },
    play: async (rig, size) => {
      await write(rig, size, { key: mixedKeys })
      await rig.session.query(`UPDATE outbox.queue SET destination = '' WHERE event_type = 'A0'`)
      await rig.analyze()

      const countCappedReads = (command: (database: SqlDatabase) => Promise<unknown>) =>
        countReads(rig, (real) => command(withSmallCaps(real)))
      const outbox = { databaseName: 'test', schema: 'outbox', actor: 'test', mayWrite: false }
      const search = { status: 'pending', destination: 'q', order: 'newest', limit: 5 } as const

      await installBacklog(rig, lowerCaps)
      try {
        return {
          bounded: {
            monitor: (await rig.session.measure(() => rig.session.store.backlog())).entries,
            status: await countCappedReads(async (database) =>
              expect((await readDeliveryState(database, 'outbox')).unroutedTypes).toEqual(['A0']),
            ),
            overview: await countCappedReads((database) => handleCall({ ...outbox, database }, 'now', {})),
            list: await countCappedReads((database) => listEvents(database, 'outbox', search, { pageRows: CAP })),
          },
          linear: {
            doctor: await countCappedReads(async (database) =>
              expect(await checkHealth(database, { schema: 'outbox', timeoutMs: 60_000 })).not.toHaveProperty('error'),
            ),
          },
        }
      } finally {
        await installBacklog(rig, (sql) => sql)
      }
    },
  },
  {
    name: 'listing all events from one transaction under a response size limit',
    size: 110,
    play: async (rig, size) => {
      await write(rig, size, { type: `'A0'`, hasGrowingIds: true })
      const pageRows = CAP * getScale(rig)
      const reads = await countReads(rig, async (database) => {
        const execute: SqlDatabase['execute'] = async (statement) => {
          const result = await database.execute(statement)
          if (result.rows.length > 2 * pageRows) {
            throw new SqlError('oversize', 'the response is too large', { errorName: 'X' })
          }
          return result
        }
        const search = { eventType: 'A0', order: 'oldest', limit: ALL_ROWS } as const
        expect(await listEvents({ ...database, execute }, 'outbox', search, { pageRows })).toHaveLength(size)
      })
      return { linear: { 'the command': reads } }
    },
  },
  {
    name: "reading two pages of the console's lists",
    size: 400,
    play: async (rig, size) => {
      await write(rig, size, { key: `'k'`, isSpread: true })
      await rig.session.query(`INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts, event_type)
        SELECT id, 'other', created_at, 'delivered', 1, event_type FROM outbox.events`)
      await rig.analyze()

      const searches = {
        any: {},
        pending: { status: 'pending', destination: 'q' },
        key: { status: 'pending', orderingKey: 'k' },
        delivered: { status: 'delivered' },
        'delivered by type': { status: 'delivered', destination: 'other', eventType: 'A0' },
        'no matches': { eventVersion: 2 },
      } as const
      const bounded: Record<string, number> = {}
      for (const [name, filter] of Object.entries(searches)) {
        const search = { ...filter, order: 'newest', limit: 5 } as const
        bounded[name] = await countReads(rig, async (database) => {
          const { next } = await readEventsPage(database, 'outbox', search, { pageRows: 20 })
          expect(next).not.toBeNull()
          await readEventsPage(database, 'outbox', { ...search, cursor: next ?? undefined }, { pageRows: 20 })
        })
      }
      return { bounded }
    },
  },
  {
    name: 'a cleanup batch that discards failed events',
    play: async (rig, size) => {
      await write(rig, size, { state: 'failed' })
      const { result, entries } = await rig.session.measure(() =>
        rig.session.store.discardFailed(60, CAP * getScale(rig)),
      )
      expect(result).toBe(CAP * getScale(rig))
      return { bounded: { 'one batch': entries } }
    },
  },
]

/** Cases where an operator inspects or changes an entire backlog. */
export const operatorRows: readonly GrowthRow[] = rows.map((row) => ({
  size: 120,
  inCi: true,
  ...row,
  play: (rig, size) => row.play(rig, size * getScale(rig)),
}))
