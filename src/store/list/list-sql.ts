// Builds the queries that choose the rows of a list. Each selects `id` and `destination`, where null stands for all destinations.
import type { SqlParameter, SqlStatement } from '../../core/ports/index.js'
import type { EventSearch } from '../shared/engine-port.js'
import {
  ALL_ROWS,
  countIndexed,
  type IndexRange,
  type ListContext,
  outcomesOf,
  type ListedTable,
  listedTablesOf,
} from './list-searches.js'
import { conditionsFor } from '../shared/search.js'

type Parameters = Record<string, SqlParameter>

/** A keyset page of an ordered range, in the direction of the list. A bound is an id or Unix milliseconds, and may be missing. */
export interface RangePage {
  readonly after?: string | number | undefined
  readonly through?: string | number | undefined
  readonly slice?: PageSlice
}

/** The events of a page that have the ids from `first` through `last`. */
export interface PageSlice {
  readonly first: string
  readonly last: string
  /** True if the primary key has fewer entries between these ids than the whole page has. */
  readonly isDense?: boolean
}

export const directionOf = ({ order }: EventSearch): string => (order === 'oldest' ? 'ASC' : 'DESC')
const all = (conditions: readonly string[]): string => [...conditions, 'true'].join(' AND ')
const hasOutcome = (search: EventSearch): string => `s.outcome IN ('${outcomesOf(search).join("', '")}')`
const aliasOf = ({ table }: IndexRange): string => (table === 'events' ? 'e' : 's')
// To PostgreSQL, a hint is a comment.
const hintOf = (range: IndexRange): string => `/*+ INDEX(${aliasOf(range)} ${range.index}) */`

/** Returns the query for a filter whose cost follows from the limit or from its ids, and nothing for any other filter. */
export function matchesAtOnce(context: ListContext, parameters: Parameters): string | undefined {
  const { outbox, dialect, search } = context
  const { limit, ids, eventVersion } = search
  const { ofEvent } = conditionsFor(search, parameters, dialect)
  const tables = listedTablesOf(search)
  const fitsIndex = tables.includes('events') && countIndexed(search) <= 1 && eventVersion === undefined && limit !== ALL_ROWS
  if (ids !== undefined || (fitsIndex && countIndexed(search) === 1))
    return tables.map((table) => `(${matchesOfEvents(table, context, parameters, all(ofEvent), limit)})`).join(' UNION ALL ')
  if (!fitsIndex) return undefined

  const direction = directionOf(search)
  const byTime = `e.created_at ${direction}, e.id ${direction}`
  // Services may bring ids that do not grow with time. The only index by time is that of each type, so these are merged.
  return `SELECT e.id, NULL AS destination
    FROM (${dialect.eventTypes(outbox)}) t
    CROSS JOIN LATERAL (
      SELECT e.id, e.created_at
      FROM ${outbox}.events e
      WHERE e.event_type = t.event_type
        AND ${all(ofEvent)}
      ORDER BY e.event_type ${direction}, ${byTime}
      LIMIT ${limit}
    ) e
    ORDER BY ${byTime}
    LIMIT ${limit}`
}

/** Selects `through`, the position of the last of the next `rows` entries of a range. It selects no row if fewer are left. */
export function endOfPage(context: ListContext, range: IndexRange, after: RangePage['after'], rows: number): SqlStatement {
  const { outbox, dialect } = context
  const parameters: Parameters = {}
  const position = range.order?.position ?? 's.event_id'
  const through =
    position === 's.event_id' ? `${dialect.asText('b.bound')} AS through` : dialect.milliseconds('b.bound', 'through')
  const sql = `SELECT ${through}
    FROM (
      SELECT ${hintOf(range)} ${position} AS bound
      FROM ${outbox}.${range.table} ${aliasOf(range)}
      WHERE ${inPage(context, range, { after }, parameters)}
      ${range.order === undefined ? '' : `ORDER BY ${orderOf(context, range)}`}
      LIMIT 1 ${dialect.offset(rows - 1)}
    ) b`
  return { sql, parameters, repeatable: true }
}

/** Selects the `id` at both ends of each slice of `rows` events, and their `total`, if a page of `events` has over two slices. */
export function endsOfSlices(context: ListContext, range: IndexRange, page: RangePage, rows: number): SqlStatement {
  const parameters: Parameters = {}
  const sql = `SELECT ${context.dialect.asText('n.id')} AS id, n.total
    FROM (
      SELECT ${hintOf(range)} e.id, ROW_NUMBER() OVER (ORDER BY e.id) AS nth, COUNT(*) OVER () AS total
      FROM ${context.outbox}.events e
      WHERE ${inPage(context, range, page, parameters)}
    ) n
    WHERE n.total > ${2 * rows}
      AND (MOD(n.nth - 1, ${rows}) = 0 OR n.nth = n.total)
    ORDER BY n.nth`
  return { sql, parameters, repeatable: true }
}

/** Selects a row if more than `rows` events of any page have their ids within a slice. */
export function exceedsRows(context: ListContext, slice: PageSlice, rows: number): SqlStatement {
  const parameters: Parameters = {}
  const sql = `SELECT 1 AS found
    FROM ${context.outbox}.events e
    WHERE ${inSlice(context, slice, parameters)}
    ORDER BY e.id
    LIMIT 1 ${context.dialect.offset(rows)}`
  return { sql, parameters, repeatable: true }
}

function inSlice({ dialect }: ListContext, slice: PageSlice | undefined, parameters: Parameters): string {
  if (slice === undefined) return 'true'
  Object.assign(parameters, { first_id: slice.first, last_id: slice.last })
  return `e.id BETWEEN ${dialect.eventId(':first_id')} AND ${dialect.eventId(':last_id')}`
}

/** Returns the query for the first matches in one page of a range. */
export function matchesInPage(
  table: ListedTable,
  context: ListContext,
  parameters: Parameters,
  { range, page, limit }: { readonly range: IndexRange; readonly page: RangePage; readonly limit: number },
): string {
  const { outbox, dialect, search } = context
  const { ofEvent } = conditionsFor(search, parameters, dialect)
  const isInPage = inPage(context, range, page, parameters)
  // Conditions inside a CASE cannot lead the planner to another index, where the page would not limit what it reads.
  if (range.table === 'events') {
    // A lost event has no row in the list. If it counted towards the limit, the rest of its page would be skipped.
    const lacksReceipt = dialect.notExists(`${outbox}.receipts s WHERE s.event_id = e.id AND ${hasOutcome(search)}`)
    const isNotQueued = dialect.notExists(`${outbox}.queue q WHERE q.event_id = e.id`)
    const hasRow = table === 'events' ? `NOT (${lacksReceipt} AND ${isNotQueued})` : 'true'
    const isInSlice = inSlice(context, page.slice, parameters)
    const [index, indexed, other] = page.slice?.isDense ? ['PRIMARY', isInSlice, isInPage] : [range.index, isInPage, isInSlice]
    const condition = `${indexed} AND CASE WHEN ${all([other, ...ofEvent])} THEN ${hasRow} END`
    return matchesOfEvents(table, context, parameters, condition, limit, hintOf({ ...range, index }))
  }
  // The row's copy of the type saves most lookups of the event.
  const ofType = search.eventType === undefined ? [] : ['COALESCE(s.event_type = :eventtype, true)']
  const eventMatches = `(SELECT ${all(ofEvent)} FROM ${outbox}.events e WHERE e.id = s.event_id)`
  return `SELECT ${hintOf(range)} s.event_id AS id, s.destination
    FROM ${outbox}.${table} s
    WHERE ${isInPage}
      AND CASE WHEN ${all(ofType)} THEN ${isMatch(table, context, parameters, [eventMatches])} END
    ORDER BY ${orderOf(context, range)}
    LIMIT ${limit}`
}

/** Selects the first matches among the events that meet a condition, in the order of writing. */
function matchesOfEvents(
  table: ListedTable,
  context: ListContext,
  parameters: Parameters,
  condition: string,
  limit: number,
  hint = '',
): string {
  const { outbox, search } = context
  const direction = directionOf(search)
  // The limit makes this one lookup for each event.
  const rowsOfEach = () => `CROSS JOIN LATERAL (
      SELECT /*+ INDEX(s ${table === 'queue' ? 'queue_event' : 'PRIMARY'}) */ s.destination
      FROM ${outbox}.${table} s
      WHERE s.event_id = e.id
        AND ${isMatch(table, context, parameters)}
      ORDER BY s.destination
      LIMIT ${limit}
    ) s`
  return `SELECT ${hint} e.id, ${table === 'events' ? 'NULL' : 's.destination'} AS destination
    FROM ${outbox}.events e
    ${table === 'events' ? '' : rowsOfEach()}
    WHERE ${condition}
    ORDER BY e.created_at ${direction}, e.id ${direction}
    LIMIT ${limit}`
}

/** Tests the columns of the row `s`, and then those conditions that need a lookup. */
function isMatch(
  table: ListedTable,
  { outbox, dialect, search }: ListContext,
  parameters: Parameters,
  lookups: readonly string[] = [],
): string {
  const { inQueue, inReceipts } = conditionsFor(search, parameters, dialect)
  if (table === 'queue') return `CASE WHEN ${all(inQueue())} THEN ${all(lookups)} END`

  // Only the latest state of the event at its destination counts.
  const isLatest = [
    dialect.notExists(`${outbox}.receipts l
      WHERE l.event_id = s.event_id
        AND l.destination = s.destination
        AND l.at > s.at
        AND l.outcome IN ('delivered', 'discarded')`),
    dialect.notExists(`${outbox}.queue q WHERE q.event_id = s.event_id AND q.destination = s.destination`),
  ]
  return `CASE WHEN ${all([hasOutcome(search), ...inReceipts()])} THEN ${all([...lookups, ...isLatest])} END`
}

function inPage({ dialect, search }: ListContext, range: IndexRange, page: RangePage, parameters: Parameters): string {
  const { condition, value, order } = range
  if (value !== undefined) parameters['value'] = value
  if (order === undefined) return condition

  const { position } = order
  const compare = (operator: string, bound: 'after' | 'through'): readonly string[] => {
    const limit = page[bound]
    if (limit === undefined) return []
    parameters[bound] = limit
    return [
      `${position} ${operator} ${position === 's.event_id' ? dialect.eventId(`:${bound}`) : dialect.timestamp(`:${bound}`)}`,
    ]
  }
  const [beyond, upTo] = search.order === 'oldest' ? ['>', '<='] : ['<', '>=']
  const { fromMs, untilMs, writtenFromMs, writtenUntilMs } = search
  const inPeriod =
    position === 'e.created_at'
      ? conditionsFor({ writtenFromMs, writtenUntilMs }, parameters, dialect).ofEvent
      : conditionsFor(position === 's.at' ? { fromMs, untilMs } : {}, parameters, dialect).inReceipts()
  return all([condition, ...inPeriod, ...compare(beyond, 'after'), ...compare(upTo, 'through')])
}

/** A range without an order is sorted by the time of writing. */
function orderOf({ outbox, search }: ListContext, { order }: IndexRange): string {
  const columns = order?.columns ?? [`(SELECT e.created_at FROM ${outbox}.events e WHERE e.id = s.event_id)`, 's.event_id']
  return columns.map((column) => `${column} ${directionOf(search)}`).join(', ')
}
