// Builds the queries that select the rows to list. Each returns `id` and `destination`, where null means all
// destinations.
import type { SqlParameter, SqlStatement } from '../../core/ports/index.js'
import type { EventSearch } from '../shared/engine-port.js'
import {
  ALL_ROWS,
  countIndexedFields,
  type IndexRange,
  type ListContext,
  listReceiptOutcomes,
  type ListedTable,
  selectListedTables,
} from './list-searches.js'
import { buildRenameSql } from '../shared/renames.js'
import { buildFilterConditions } from '../shared/search.js'

type Parameters = Record<string, SqlParameter>

/**
 * A keyset page of an ordered range, in list order. Each optional bound is an ID or a Unix timestamp in milliseconds.
 */
export interface RangePage {
  readonly after?: string | number | undefined
  readonly through?: string | number | undefined
  readonly slice?: PageSlice
}

/** The events in a page with IDs from `first` through `last`. */
export interface PageSlice {
  readonly first: string
  readonly last: string
  /** True if scanning this ID range in the primary key reads no more entries than scanning the whole page. */
  readonly isDense?: boolean
}

export const getSortDirection = ({ order }: EventSearch): string => (order === 'oldest' ? 'ASC' : 'DESC')

export const joinConditions = (conditions: readonly string[]): string => [...conditions, 'true'].join(' AND ')

const hasOutcome = (search: EventSearch): string => `s.outcome IN ('${listReceiptOutcomes(search).join("', '")}')`

export const getAlias = ({ table }: IndexRange): string => (table === 'events' ? 'e' : 's')

// Returns the MySQL hint that forces a range's index. PostgreSQL treats it as a comment.
export const buildIndexHint = (range: IndexRange): string => `/*+ INDEX(${getAlias(range)} ${range.index}) */`

/**
 * Returns a single query if its cost is bounded by the limit or a list of IDs. Returns undefined if paging is required.
 */
export function buildUnpagedQuery(context: ListContext, parameters: Parameters): string | undefined {
  const { outbox, dialect, search } = context
  const { limit, ids, eventVersion } = search
  const { ofEvent } = buildFilterConditions(search, parameters, dialect)
  const tables = selectListedTables(search)
  const fitsIndex =
    tables.includes('events') && countIndexedFields(search) <= 1 && eventVersion === undefined && limit !== ALL_ROWS

  if (ids !== undefined || (fitsIndex && countIndexedFields(search) === 1)) {
    return tables
      .map((table) => `(${buildEventMatchesQuery(table, context, parameters, joinConditions(ofEvent), limit)})`)
      .join(' UNION ALL ')
  }
  if (!fitsIndex) {
    return undefined
  }

  const direction = getSortDirection(search)
  const byTime = `e.created_at ${direction}, e.id ${direction}`
  // Services can supply IDs that aren't time-ordered. There's no index on time alone, so merge the per-type index
  // ranges.
  return `SELECT e.id, NULL AS destination
    FROM (${dialect.eventTypes(outbox)}) t
    CROSS JOIN LATERAL (
      SELECT e.id, e.created_at
      FROM ${outbox}.events e
      WHERE e.event_type = t.event_type
        AND ${joinConditions(ofEvent)}
      ORDER BY e.event_type ${direction}, ${byTime}
      LIMIT ${limit}
    ) e
    ORDER BY ${byTime}
    LIMIT ${limit}`
}

/** Selects `through`, the position `rows` entries further into a range. The result is empty if fewer entries remain. */
export function buildPageEndQuery(
  context: ListContext,
  range: IndexRange,
  after: RangePage['after'],
  rows: number,
): SqlStatement {
  const { outbox, dialect } = context
  const parameters: Parameters = {}
  const position = range.order?.position ?? 's.event_id'
  const through =
    position === 's.event_id' ? `${dialect.asText('b.bound')} AS through` : dialect.milliseconds('b.bound', 'through')

  const sql = `SELECT ${through}
    FROM (
      SELECT ${buildIndexHint(range)} ${position} AS bound
      FROM ${outbox}.${range.table} ${getAlias(range)}
      WHERE ${buildPageCondition(context, range, { after }, parameters)}
      ${range.order === undefined ? '' : `ORDER BY ${buildOrderBy(context, range)}`}
      LIMIT 1 ${dialect.offset(rows - 1)}
    ) b`
  return { sql, parameters, repeatable: true }
}

/**
 * Splits a page into slices of `rows` events and selects each boundary `id` and the `total`. Empty for two slices or
 * fewer.
 */
export function buildSliceEndsQuery(
  context: ListContext,
  range: IndexRange,
  page: RangePage,
  rows: number,
): SqlStatement {
  const parameters: Parameters = {}
  const sql = `SELECT ${context.dialect.asText('n.id')} AS id, n.total
    FROM (
      SELECT ${buildIndexHint(range)} e.id, ROW_NUMBER() OVER (ORDER BY e.id) AS nth, COUNT(*) OVER () AS total
      FROM ${context.outbox}.events e
      WHERE ${buildPageCondition(context, range, page, parameters)}
    ) n
    WHERE n.total > ${2 * rows}
      AND (MOD(n.nth - 1, ${rows}) = 0 OR n.nth = n.total)
    ORDER BY n.nth`
  return { sql, parameters, repeatable: true }
}

/** Returns a row if a slice's ID range contains more than `rows` events, including events outside the current page. */
export function buildSliceSizeQuery(context: ListContext, slice: PageSlice, rows: number): SqlStatement {
  const parameters: Parameters = {}
  const sql = `SELECT 1 AS found
    FROM ${context.outbox}.events e
    WHERE ${buildSliceCondition(context, slice, parameters)}
    ORDER BY e.id
    LIMIT 1 ${context.dialect.offset(rows)}`
  return { sql, parameters, repeatable: true }
}

function buildSliceCondition({ dialect }: ListContext, slice: PageSlice | undefined, parameters: Parameters): string {
  if (slice === undefined) {
    return 'true'
  }
  Object.assign(parameters, { first_id: slice.first, last_id: slice.last })
  return `e.id BETWEEN ${dialect.eventId(':first_id')} AND ${dialect.eventId(':last_id')}`
}

/** Returns the query for the first matches in one page of a range. */
export function buildPageMatchesQuery(
  table: ListedTable,
  context: ListContext,
  parameters: Parameters,
  { range, page, limit }: { readonly range: IndexRange; readonly page: RangePage; readonly limit: number },
): string {
  const { outbox, dialect, search } = context
  const { ofEvent } = buildFilterConditions(search, parameters, dialect)
  const isInPage = buildPageCondition(context, range, page, parameters)

  // Wrapping conditions in CASE stops the planner from choosing another index, where the page bounds wouldn't limit the
  // scan.
  if (range.table === 'events') {
    // Exclude lost events because they aren't listed. If they counted toward the limit, the rest of the page would be
    // skipped.
    const lacksReceipt = dialect.notExists(`${outbox}.receipts s WHERE s.event_id = e.id AND ${hasOutcome(search)}`)
    const isNotQueued = dialect.notExists(`${outbox}.queue q WHERE q.event_id = e.id`)
    const hasRow = table === 'events' ? `NOT (${lacksReceipt} AND ${isNotQueued})` : 'true'

    const isInSlice = buildSliceCondition(context, page.slice, parameters)
    const [index, indexed, other] = page.slice?.isDense
      ? ['PRIMARY', isInSlice, isInPage]
      : [range.index, isInPage, isInSlice]
    const condition = `${indexed} AND CASE WHEN ${joinConditions([other, ...ofEvent])} THEN ${hasRow} END`
    return buildEventMatchesQuery(table, context, parameters, condition, limit, buildIndexHint({ ...range, index }))
  }

  // Checking the denormalized event type first avoids most lookups in `events`.
  const ofType = search.eventType === undefined ? [] : ['COALESCE(s.event_type = :eventtype, true)']
  const eventMatches = `(SELECT ${joinConditions(ofEvent)} FROM ${outbox}.events e WHERE e.id = s.event_id)`
  return `SELECT ${buildIndexHint(range)} s.event_id AS id, s.destination
    FROM ${outbox}.${table} s
    WHERE ${isInPage}
      AND CASE WHEN ${joinConditions(ofType)} THEN ${buildMatchCondition(table, context, parameters, [eventMatches])} END
    ORDER BY ${buildOrderBy(context, range)}
    LIMIT ${limit}`
}

/** Selects the first matches among the events that meet a condition, sorted by creation time. */
function buildEventMatchesQuery(
  table: ListedTable,
  context: ListContext,
  parameters: Parameters,
  condition: string,
  limit: number,
  hint = '',
): string {
  const { outbox, search } = context
  const direction = getSortDirection(search)
  // LIMIT forces one index lookup per event instead of a join that could scan the whole table.
  const joinStatusRows = () => `CROSS JOIN LATERAL (
      SELECT /*+ INDEX(s ${table === 'queue' ? 'queue_event' : 'PRIMARY'}) */ s.destination
      FROM ${outbox}.${table} s
      WHERE s.event_id = e.id
        AND ${buildMatchCondition(table, context, parameters)}
      ORDER BY s.destination
      LIMIT ${limit}
    ) s`

  return `SELECT ${hint} e.id, ${table === 'events' ? 'NULL' : 's.destination'} AS destination
    FROM ${outbox}.events e
    ${table === 'events' ? '' : joinStatusRows()}
    WHERE ${condition}
    ORDER BY e.created_at ${direction}, e.id ${direction}
    LIMIT ${limit}`
}

/** Checks the columns of row `s` first, followed by the conditions that require a lookup. */
export function buildMatchCondition(
  table: ListedTable,
  { outbox, dialect, search, matchesAnyDelivery, renames }: ListContext,
  parameters: Parameters,
  lookups: readonly string[] = [],
): string {
  if (table === 'queue') {
    const { inQueue } = buildFilterConditions(search, parameters, dialect)
    return `CASE WHEN ${joinConditions(inQueue())} THEN ${joinConditions(lookups)} END`
  }

  const { currentName, isAtDestination } = buildRenameSql(
    { destination: search.destination, renames },
    parameters,
    dialect,
  )
  const { inReceipts } = buildFilterConditions({ ...search, destination: undefined }, parameters, dialect)
  const ofLaterReceipt = (sql: string): string => sql.replaceAll(/\bs\./g, 'l.')

  // A receipt only gives the event's current status if there's no later receipt and the event hasn't been queued again.
  // If any delivery can match, an event is represented by its last matching receipt instead.
  const isMatch = joinConditions([hasOutcome(search), isAtDestination, ...inReceipts()])
  const isSuperseding =
    matchesAnyDelivery === true && search.status === 'delivered'
      ? ofLaterReceipt(isMatch)
      : "l.outcome IN ('delivered', 'discarded')"
  const isLatest = [
    dialect.notExists(`${outbox}.receipts l
      WHERE l.event_id = s.event_id
        AND ${ofLaterReceipt(currentName)} = ${currentName}
        AND l.at > s.at
        AND ${isSuperseding}`),
    dialect.notExists(`${outbox}.queue q WHERE q.event_id = s.event_id AND q.destination = ${currentName}`),
  ]
  return `CASE WHEN ${isMatch} THEN ${joinConditions([...lookups, ...isLatest])} END`
}

export function buildPageCondition(
  { dialect, search }: ListContext,
  range: IndexRange,
  page: RangePage,
  parameters: Parameters,
): string {
  const { condition, value, order } = range
  if (value !== undefined) {
    parameters['value'] = value
  }
  if (order === undefined) {
    return condition
  }

  const { position } = order
  const compare = (operator: string, bound: 'after' | 'through'): readonly string[] => {
    const limit = page[bound]
    if (limit === undefined) {
      return []
    }

    parameters[bound] = limit
    return [
      `${position} ${operator} ${position === 's.event_id' ? dialect.eventId(`:${bound}`) : dialect.timestamp(`:${bound}`)}`,
    ]
  }

  const [beyond, upTo] = search.order === 'oldest' ? ['>', '<='] : ['<', '>=']
  const { fromMs, untilMs, writtenFromMs, writtenUntilMs } = search
  const inPeriod =
    position === 'e.created_at'
      ? buildFilterConditions({ writtenFromMs, writtenUntilMs }, parameters, dialect).ofEvent
      : buildFilterConditions(position === 's.at' ? { fromMs, untilMs } : {}, parameters, dialect).inReceipts()
  return joinConditions([condition, ...inPeriod, ...compare(beyond, 'after'), ...compare(upTo, 'through')])
}

/** Returns the ORDER BY columns for a range. If the range has no index order, sorts by the event's creation time. */
function buildOrderBy({ outbox, search }: ListContext, { order }: IndexRange): string {
  const columns = order?.columns ?? [
    `(SELECT e.created_at FROM ${outbox}.events e WHERE e.id = s.event_id)`,
    's.event_id',
  ]
  return columns.map((column) => `${column} ${getSortDirection(search)}`).join(', ')
}
