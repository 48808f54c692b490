import type { SqlExecutor, SqlParameter, SqlRow } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import { inPage } from '../shared/dialect.js'
import type { ActionFilter, EventFilter, StatusName } from '../shared/engine-port.js'
import { readAllRows } from '../paging/large-results.js'
import { boolean, integer, integerOrNull, text, textOrNull } from '../shared/row.js'
import { buildFilterConditions, selectOldestQueued } from '../shared/search.js'
import { canSkipPaging, type PagingOptions, paginateQueue } from '../paging/keyset-pages.js'

/** Describes queued events that share a destination, status, type and error code. */
export interface QueuedGroup {
  readonly destination: string
  readonly status: StatusName
  readonly eventType: string | null
  readonly errorCode: string | null
  /** The error message of one of the events. */
  readonly error: string | null
  readonly events: number
  /** When the oldest event became due or failed. */
  readonly oldestMs: number | null
}

export interface QueuedCounts {
  /** The largest groups. */
  readonly groups: readonly QueuedGroup[]
  /** The number of matching events, including those in omitted groups. */
  readonly total: number
  readonly failed: number
}

const MAX_GROUPS = 50

/**
 * Counts the queued events that match a filter, and returns their 50 largest groups, largest first.
 *
 * @example
 * await readGroups(database, 'outbox', { status: 'failed', destination: 'orders' })
 */
export async function readGroups(
  executor: SqlExecutor,
  schema: string,
  filter: EventFilter,
  options?: PagingOptions,
): Promise<QueuedCounts> {
  if (filter.status === 'delivered' || filter.status === 'discarded') {
    return { groups: [], total: 0, failed: 0 }
  }
  if (await canSkipPaging(executor, schema, filter, options)) {
    return readPageGroups(executor, schema, filter, options)
  }

  const groups = new Map<string, QueuedGroup>()
  let total = 0
  let failed = 0
  for await (const page of paginateQueue(executor, schema, options)) {
    const counts = await readPageGroups(executor, schema, { ...filter, part: page ?? {} }, options)
    total += counts.total
    failed += counts.failed

    for (const group of counts.groups) {
      const name = JSON.stringify([group.destination, group.status, group.eventType, group.errorCode])
      const previous = groups.get(name)
      groups.set(name, previous === undefined ? group : addGroups(previous, group))
    }
  }

  return { groups: [...groups.values()].sort((a, b) => b.events - a.events).slice(0, MAX_GROUPS), total, failed }
}

const SAMPLED_EVENTS = 50_000

/** Finds the most frequent type among the oldest events that are due at a destination. Returns null if none is due. */
export async function readMostFrequentType(
  executor: SqlExecutor,
  schema: string,
  destination: string,
): Promise<{ readonly eventType: string; readonly percent: number } | null> {
  const { quoted, dialect } = await resolveEngine(executor)
  const sql = `SELECT o.event_type, COUNT(*) AS events, CONCAT(SUM(COUNT(*)) OVER (), '') AS total
    FROM (${selectOldestQueued(quoted(schema), 'q.event_type, q.due_at, q.failed_at', SAMPLED_EVENTS, dialect)}) o
    WHERE o.failed_at IS NULL
      AND o.due_at <= ${dialect.now}
    GROUP BY o.event_type
    ORDER BY events DESC
    LIMIT 1`

  const [row] = (await executor.execute({ sql, parameters: { destination }, repeatable: true })).rows
  const eventType = row === undefined ? null : textOrNull(row, 'event_type')
  if (row === undefined || eventType === null) {
    return null
  }
  return { eventType, percent: Math.floor((100 * integer(row, 'events')) / Number(text(row, 'total'))) }
}

/** Lists the types of the oldest events at a destination, the most frequent first. */
export async function readOldestTypes(
  executor: SqlExecutor,
  schema: string,
  destination: string,
): Promise<readonly string[]> {
  const { quoted, dialect } = await resolveEngine(executor)
  const sql = `SELECT o.event_type
    FROM (${selectOldestQueued(quoted(schema), 'q.event_type', SAMPLED_EVENTS, dialect)}) o
    WHERE o.event_type IS NOT NULL
    GROUP BY o.event_type
    ORDER BY COUNT(*) DESC
    LIMIT ${MAX_GROUPS}`

  const { rows } = await executor.execute({ sql, parameters: { destination }, repeatable: true })
  return rows.map((row) => text(row, 'event_type'))
}

function addGroups(first: QueuedGroup, second: QueuedGroup): QueuedGroup {
  const older = (second.oldestMs ?? Infinity) < (first.oldestMs ?? Infinity) ? second : first
  return { ...older, events: first.events + second.events }
}

async function readPageGroups(
  executor: SqlExecutor,
  schema: string,
  filter: ActionFilter,
  options?: PagingOptions,
): Promise<QueuedCounts> {
  // Don't limit the groups per page. A group that's small in one page can be among the largest overall.
  const hasMultiplePages = (filter.part?.after ?? filter.part?.through) !== undefined
  const { quoted, dialect } = await resolveEngine(executor, options)
  const parameters: Record<string, SqlParameter> = {}
  const { ofQueue } = buildFilterConditions(filter, parameters, dialect)

  // Grouping by two booleans instead of a status tells the planner that there are few groups.
  const failed = 's.failed_at IS NOT NULL'
  const scheduled = `(s.failed_at IS NULL AND s.due_at > ${dialect.now})`
  const sql = `SELECT
      s.destination,
      ${failed} AS failed,
      ${scheduled} AS scheduled,
      s.event_type,
      s.last_error_code AS error_code,
      MAX(s.last_error) AS error,
      COUNT(*) AS events,
      CAST(SUM(COUNT(*)) OVER () AS ${dialect.bigintType}) AS total_events,
      CAST(SUM(COUNT(s.failed_at)) OVER () AS ${dialect.bigintType}) AS total_failed,
      ${dialect.milliseconds('MIN(COALESCE(s.failed_at, s.due_at))', 'oldest_ms')}
    FROM ${quoted(schema)}.queue s
    WHERE ${ofQueue(quoted(schema))}
      AND ${inPage('s', filter.part, parameters, dialect.queueOrder)}
    GROUP BY s.destination, ${failed}, ${scheduled}, s.event_type, s.last_error_code
    ORDER BY events DESC, s.destination, s.event_type, error_code, failed, scheduled
    ${hasMultiplePages ? '' : `LIMIT ${MAX_GROUPS}`}`

  const key = ['destination', 'failed', 'scheduled', 'event_type', 'error_code']
  const rows = await readAllRows(executor, { sql, parameters, repeatable: true }, key, options)
  const [first] = rows
  return {
    groups: rows.map(toQueuedGroup),
    total: first === undefined ? 0 : integer(first, 'total_events'),
    failed: first === undefined ? 0 : integer(first, 'total_failed'),
  }
}

function toQueuedGroup(row: SqlRow): QueuedGroup {
  return {
    destination: text(row, 'destination'),
    status: boolean(row, 'failed') ? 'failed' : boolean(row, 'scheduled') ? 'scheduled' : 'pending',
    eventType: textOrNull(row, 'event_type'),
    errorCode: textOrNull(row, 'error_code'),
    error: textOrNull(row, 'error'),
    events: integer(row, 'events'),
    oldestMs: integerOrNull(row, 'oldest_ms'),
  }
}
