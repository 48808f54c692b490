// Counts each consumer's open failures and unhandled deliveries for `outbox status` and the console, in bounded time.
import type { SqlExecutor, SqlRow } from '../../core/ports/index.js'
import type { Clock } from '../../platform/clock.js'
import { type Deadline, deadlineAfter } from '../../platform/deadline.js'
import { integer, integerOrNull, single, text, textOrNull } from '../shared/row.js'
import { type KnownConsumer, readKnownConsumers } from './known-consumers.js'
import { PARTLY_HANDLED } from './outcome.js'
import { buildIsOpenSql, buildIsUnhandledSql } from './outcome-sql.js'
import { findMarkedEvents } from './partly-handled.js'
import { createQuery } from './query.js'
import { readOutcomes } from './read-outcomes.js'
import { buildFailureRange, readTimePages } from './time-pages.js'

/** Counting stops after this many open failures. It examines this many of the newest deliveries and inbox entries. */
const MAX_COUNTED = 10_000
const COUNTING_MS = 700
/** The number of rows of each kind to examine for a consumer whose turn comes after `COUNTING_MS`. */
const MIN_COUNTED = 500

/** A consumer's open failures that have the same error code and location. */
export interface FailureGroup {
  readonly errorCode: string
  readonly location: string | null
  readonly failing: number
  readonly gaveUp: number
  /** When the first of the events that are still failing first failed. Null if all of them gave up. */
  readonly failingSinceMs: number | null
  readonly lastAtMs: number
  /** The ID of an example event. */
  readonly eventId: string
}

export interface ConsumerSummary {
  readonly name: string
  /** Whether the consumer is in `alarms.consumers`. Otherwise, its unhandled events are unknown. */
  readonly isDeclared: boolean
  readonly failing: number
  readonly gaveUp: number
  /** The largest group is first. */
  readonly groups: readonly FailureGroup[]
  /** True if older failures weren't counted. */
  readonly hasMoreFailures: boolean
  readonly unhandled: number
  /** When the oldest of the counted unhandled events was delivered. */
  readonly unhandledSinceMs: number | null
  /** True if older deliveries weren't examined, and either there are unhandled events or the time ran out. */
  readonly hasMoreUnhandled: boolean
  /** When the oldest of the examined events was delivered. */
  readonly examinedSinceMs: number | null
  /** The time of the consumer's newest inbox record. */
  readonly lastRecordMs: number | null
}

export async function readConsumerSummaries(
  executor: SqlExecutor,
  schema: string,
  clock: Clock,
): Promise<readonly ConsumerSummary[]> {
  const consumers = await readKnownConsumers(executor, schema)
  const deadline = deadlineAfter(clock, COUNTING_MS)

  const summaries: ConsumerSummary[] = []
  for (const consumer of consumers) {
    const maxRows = deadline.remainingMs() > 0 ? MAX_COUNTED : MIN_COUNTED
    const [failures, unhandled] = await Promise.all([
      countFailures(executor, schema, consumer, maxRows, deadline),
      countUnhandled(executor, schema, consumer, maxRows),
    ])
    const { name, types, lastRecordMs } = consumer
    summaries.push({ name, isDeclared: types.length > 0, ...failures, ...unhandled, lastRecordMs })
  }
  return summaries
}

async function countFailures(
  executor: SqlExecutor,
  schema: string,
  consumer: KnownConsumer,
  pageRows: number,
  deadline: Deadline,
): Promise<Pick<ConsumerSummary, 'failing' | 'gaveUp' | 'groups' | 'hasMoreFailures'>> {
  const range = buildFailureRange(consumer.name)
  const pages = readTimePages(executor, schema, range, { order: 'newest', pageRows })

  const rows = await readPartlyHandledRows(executor, schema, consumer, pageRows)
  let hasMoreFailures = false
  for await (const { select, isLast } of pages) {
    const query = await createQuery(executor, schema)
    const { outbox, dialect, read } = query
    const columns = `s.error_code, s.location,
      COUNT(DISTINCT CASE WHEN NOT s.gave_up THEN s.event_id END) AS failing,
      COUNT(DISTINCT CASE WHEN s.gave_up THEN s.event_id END) AS gave_up,
      ${dialect.milliseconds('MIN(CASE WHEN NOT s.gave_up THEN s.first_at END)', 'since_ms')},
      ${dialect.milliseconds('MAX(s.last_at)', 'last_ms')},
      MAX(CONCAT(s.event_id, '')) AS id`
    const sql = `${select(query, columns, buildIsOpenSql(outbox, 's'))} GROUP BY s.error_code, s.location ORDER BY 1, 2`
    rows.push(...(await read(sql, ['error_code', 'location'])))

    hasMoreFailures = !isLast
    if (sumColumn(rows, 'failing') + sumColumn(rows, 'gave_up') >= MAX_COUNTED || deadline.remainingMs() <= 0) {
      break
    }
  }

  const rowsByGroup = Map.groupBy(rows, (row) => JSON.stringify([row['error_code'], row['location']]))
  const groups = [...rowsByGroup.values()].map(mergeGroup)
  return {
    failing: sumColumn(rows, 'failing'),
    gaveUp: sumColumn(rows, 'gave_up'),
    groups: groups.toSorted((a, b) => b.failing + b.gaveUp - (a.failing + a.gaveUp)),
    hasMoreFailures,
  }
}

/** Returns a row like those of the failures for each partly handled event that has no open failure. */
async function readPartlyHandledRows(
  executor: SqlExecutor,
  schema: string,
  consumer: KnownConsumer,
  maxEntries: number,
): Promise<SqlRow[]> {
  const markedAtMs = await findMarkedEvents(executor, schema, consumer.name, maxEntries)
  const results = await readOutcomes(executor, schema, [consumer], [...markedAtMs.keys()])

  return [...markedAtMs].flatMap(([id, atMs]) => {
    const [outcome] = results.get(id)?.outcomes ?? []
    const row = {
      id,
      error_code: PARTLY_HANDLED,
      location: null,
      failing: 1,
      gave_up: 0,
      since_ms: atMs,
      last_ms: atMs,
    }
    return outcome?.isPartlyHandled === true && outcome.attempts === null ? [row] : []
  })
}

const sumColumn = (rows: readonly SqlRow[], column: string): number =>
  rows.reduce((sum, row) => sum + integer(row, column), 0)

/** Combines one group's rows from multiple pages. */
function mergeGroup(rows: readonly SqlRow[]): FailureGroup {
  const newest = single(rows.slice(0, 1))
  const startsMs = rows.flatMap((row) => integerOrNull(row, 'since_ms') ?? [])
  return {
    errorCode: text(newest, 'error_code'),
    location: textOrNull(newest, 'location'),
    failing: sumColumn(rows, 'failing'),
    gaveUp: sumColumn(rows, 'gave_up'),
    failingSinceMs: startsMs.length === 0 ? null : Math.min(...startsMs),
    lastAtMs: Math.max(...rows.map((row) => integer(row, 'last_ms'))),
    eventId: text(newest, 'id'),
  }
}

/** Examines only the newest deliveries. The check for missed events reports an older event that's never handled. */
async function countUnhandled(
  executor: SqlExecutor,
  schema: string,
  consumer: KnownConsumer,
  maxRows: number,
): Promise<Pick<ConsumerSummary, 'unhandled' | 'unhandledSinceMs' | 'hasMoreUnhandled' | 'examinedSinceMs'>> {
  if (consumer.types.length === 0) {
    return { unhandled: 0, unhandledSinceMs: null, hasMoreUnhandled: false, examinedSinceMs: null }
  }

  const query = await createQuery(executor, schema)
  const { outbox, dialect, bind, read } = query
  const { index, condition, columns } = consumer.hasOwnRoute
    ? dialect.receiptsWithOutcome('delivered', bind(consumer.name))
    : { index: 'receipts_at', condition: 'TRUE', columns: ['s.at'] }
  const newestReceipts = `SELECT /*+ INDEX(s ${index}) */ s.event_id, s.destination, s.at, s.outcome, s.replay_id, s.event_type
    FROM ${outbox}.receipts s
    WHERE ${condition}
    ORDER BY ${columns.map((column) => `${column} DESC`).join(', ')}`

  // LIMIT materializes the test so that it runs once for each receipt.
  const rows = await read(`SELECT
      COUNT(*) AS examined,
      ${dialect.milliseconds('MIN(t.at)', 'examined_ms')},
      COUNT(DISTINCT t.unhandled_id) AS unhandled,
      ${dialect.milliseconds('MIN(CASE WHEN t.unhandled_id IS NOT NULL THEN t.at END)', 'since_ms')}
    FROM (
      SELECT s.at, CASE WHEN ${buildIsUnhandledSql(query, consumer)} THEN s.event_id END AS unhandled_id
      FROM ${dialect.firstRows(newestReceipts, maxRows)} s
      LIMIT ${maxRows}
    ) t`)

  const row = single(rows)
  const unhandled = integer(row, 'unhandled')
  return {
    unhandled,
    unhandledSinceMs: integerOrNull(row, 'since_ms'),
    hasMoreUnhandled: (unhandled > 0 || maxRows < MAX_COUNTED) && integer(row, 'examined') === maxRows,
    examinedSinceMs: integerOrNull(row, 'examined_ms'),
  }
}
