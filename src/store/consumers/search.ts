// Finds a consumer's events by their state. Each page's SQL narrows the candidates, and `readOutcomes` decides.
import type { SqlExecutor } from '../../core/ports/index.js'
import type { Deadline } from '../../platform/deadline.js'
import { readAuditedEventIds } from '../actions/audit-log.js'
import type { ConsumerStateName, EventFilter } from '../shared/engine-port.js'
import { integer, text } from '../shared/row.js'
import { buildFilterConditions } from '../shared/search.js'
import type { KnownConsumer } from './known-consumers.js'
import { type ConsumerOutcome, hasOpenFailure } from './outcome.js'
import { buildHasFailedSql, buildIsOpenSql, buildIsRecordedSql, buildIsUnhandledSql } from './outcome-sql.js'
import { findMarkedEvents } from './partly-handled.js'
import { createQuery, type Query } from './query.js'
import { type EventOutcomes, readOutcomes } from './read-outcomes.js'
import { buildFailureRange, readTimePages, type TimeRange } from './time-pages.js'

const PAGE_ROWS = 5000
/** An action changes one batch per transaction, so an audit entry has no more events than this. */
const EVENTS_PER_BATCH = 500
/** A partly handled event without a failure is found only among this many of the newest inbox entries. */
const MAX_INBOX_ENTRIES = 10_000

/** Selects events at one consumer. `fromMs` and `untilMs` apply to the time of a delivery. */
export interface ConsumerFilter extends Omit<EventFilter, 'destination' | 'status' | 'unacknowledged'> {
  readonly consumer: string
  /** `open` matches both `failing` and `gave-up`. */
  readonly state?: ConsumerStateName | 'open' | undefined
  /** Where the error was thrown. The empty string selects failures without a location. */
  readonly location?: string | undefined
  /** Selects events that first failed at or before this time. */
  readonly failedUntilMs?: number | undefined
}

export interface ConsumerSearch {
  readonly consumer: KnownConsumer
  readonly filter: ConsumerFilter
  readonly order: 'newest' | 'oldest'
  /** If specified, omits events that are still queued or have a later receipt. */
  readonly leftBeforeMs?: number | undefined
  /** The search ends without reading another page once this has passed, so later matches may be missing. */
  readonly deadline?: Deadline | undefined
}

export interface ConsumerMatch extends Omit<EventOutcomes, 'outcomes'> {
  readonly id: string
  /** Null only for an event that the filter names and the consumer has nothing to do with so far. */
  readonly outcome: ConsumerOutcome | null
}

/** Yields the matching events in batches, each of which is read just before it's yielded. */
export async function* searchConsumerEvents(
  executor: SqlExecutor,
  schema: string,
  search: ConsumerSearch,
): AsyncGenerator<readonly ConsumerMatch[]> {
  const { consumer, filter, deadline } = search
  const seenIds = new Set<string>()

  for await (const candidates of findCandidates(executor, schema, search)) {
    const ids = [...new Set(candidates).difference(seenIds)]
    ids.forEach((id) => seenIds.add(id))

    for (let start = 0; start < ids.length; start += EVENTS_PER_BATCH) {
      const batch = ids.slice(start, start + EVENTS_PER_BATCH)
      const results = await readOutcomes(executor, schema, [consumer], batch)
      const matches = [...results].map(([id, { outcomes, ...rest }]) => ({ id, outcome: outcomes[0] ?? null, ...rest }))
      yield matches.filter((match) => isMatch(match, filter))
    }
    if (deadline !== undefined && deadline.remainingMs() <= 0) {
      return
    }
  }
}

function findCandidates(
  executor: SqlExecutor,
  schema: string,
  search: ConsumerSearch,
): AsyncGenerator<readonly string[]> {
  const { ids, state, aggregateId, orderingKey } = search.filter
  if (ids !== undefined) {
    return findNamed(executor, schema, search, ids)
  }
  const isInAuditLog = state === 'discarded' && (aggregateId ?? orderingKey) === undefined
  return isInAuditLog ? findDiscarded(executor, schema, search) : findPaged(executor, schema, search)
}

function isMatch({ outcome, facts, destinations }: ConsumerMatch, filter: ConsumerFilter): boolean {
  const { consumer, ids, state, errorCode, location, failedUntilMs = Infinity } = filter
  if (outcome === null) {
    return ids !== undefined && destinations.length > 0 && (state ?? errorCode ?? location) === undefined
  }

  const { failures = [] } = facts.get(consumer) ?? {}
  const hasFailedLater = failures.length > 0 && failures.every(({ firstAtMs }) => firstAtMs > failedUntilMs)
  const hasState = state === 'open' ? hasOpenFailure(outcome) : outcome.state === (state ?? outcome.state)
  const hasError = errorCode === undefined || outcome.errorCode === errorCode
  const hasLocation = location === undefined || (outcome.location ?? '') === location
  return hasState && hasError && hasLocation && !hasFailedLater
}

async function* findNamed(
  executor: SqlExecutor,
  schema: string,
  search: ConsumerSearch,
  ids: readonly string[],
): AsyncGenerator<readonly string[]> {
  for (let start = 0; start < ids.length; start += PAGE_ROWS) {
    const query = await createQuery(executor, schema)
    const { dialect, bind, read } = query
    const rows = await read(`SELECT s.item AS id
      FROM ${dialect.textList(bind(JSON.stringify(ids.slice(start, start + PAGE_ROWS))), 's')}
      WHERE ${buildEventCondition(query, dialect.eventId('s.item'), search)}`)
    yield rows.map((row) => text(row, 'id'))
  }
}

/** Reads the audit log because the inbox has no index on its markers. */
async function* findDiscarded(
  executor: SqlExecutor,
  schema: string,
  search: ConsumerSearch,
): AsyncGenerator<readonly string[]> {
  const { outbox, dialect, bind, read } = await createQuery(executor, schema)
  const sql = `SELECT a.id
    FROM ${outbox}.audit a
    WHERE a.action = 'consumer-discard' AND ${dialect.jsonText('a.filter', 'consumer')} = ${bind(search.consumer.name)}
    ORDER BY a.id ${search.order === 'oldest' ? 'ASC' : 'DESC'}`

  for (const entry of await read(sql, ['id'])) {
    const ids = await readAuditedEventIds(executor, schema, {
      auditIds: [integer(entry, 'id')],
      limit: EVENTS_PER_BATCH,
    })
    yield* findNamed(executor, schema, search, ids)
  }
}

async function* findPaged(
  executor: SqlExecutor,
  schema: string,
  search: ConsumerSearch,
): AsyncGenerator<readonly string[]> {
  const { id, range, buildCondition } = chooseSource(search)
  const { consumer, order } = search

  // A partly handled event is failing even if no failure was recorded.
  if (range.table === 'consumer_failures') {
    const markedIds = [...(await findMarkedEvents(executor, schema, consumer.name, MAX_INBOX_ENTRIES)).keys()]
    yield* findNamed(executor, schema, search, order === 'oldest' ? markedIds : markedIds.toReversed())
  }

  for await (const { select } of readTimePages(executor, schema, range, { order, pageRows: PAGE_ROWS })) {
    const query = await createQuery(executor, schema)
    const condition = `${buildCondition(query)} AND ${buildEventCondition(query, id, search)}`
    const sql = `${select(query, `CONCAT(${id}, '') AS id`, condition)}
      ORDER BY ${range.time} ${order === 'oldest' ? 'ASC' : 'DESC'}, 1`
    yield (await query.read(sql, ['id'])).map((row) => text(row, 'id'))
  }
}

/** The index that a search reads, and the test that each of its rows `s` must pass. */
interface Source {
  readonly id: string
  readonly range: TimeRange
  readonly buildCondition: (query: Query) => string
}

function chooseSource({ consumer, filter }: ConsumerSearch): Source {
  const { aggregateId, orderingKey, state, errorCode, location } = filter
  if (aggregateId !== undefined) {
    return buildEventSource('events_aggregate', 'aggregate_id', aggregateId)
  }
  if (orderingKey !== undefined) {
    return buildEventSource('events_key', 'ordering_key', orderingKey)
  }

  if (state === 'open' || state === 'failing' || state === 'gave-up' || (errorCode ?? location) !== undefined) {
    const range = buildFailureRange(consumer.name)
    return { id: 's.event_id', range, buildCondition: (query) => buildFailureCondition(query, filter) }
  }

  const buildBounds = (query: Query): string => buildPeriodCondition(query, 's.at', filter)
  return {
    id: 's.event_id',
    range: { table: 'receipts', index: 'receipts_at', time: 's.at', buildBounds },
    buildCondition: (query) => buildReceiptCondition(query, consumer, state),
  }
}

function buildEventSource(index: string, column: string, value: string): Source {
  const buildBounds = ({ bind }: Query): string => `s.${column} = ${bind(value)}`
  return {
    id: 's.id',
    range: { table: 'events', index, time: 's.created_at', buildBounds },
    buildCondition: () => 'TRUE',
  }
}

function buildFailureCondition({ outbox, bind }: Query, { state, errorCode, location }: ConsumerFilter): string {
  const conditions = [buildIsOpenSql(outbox, 's')]
  if (state === 'failing' || state === 'gave-up') {
    conditions.unshift(state === 'gave-up' ? 's.gave_up' : 'NOT s.gave_up')
  }
  if (errorCode !== undefined) {
    conditions.unshift(`s.error_code = ${bind(errorCode)}`)
  }
  if (location !== undefined) {
    conditions.unshift(`COALESCE(s.location, '') = ${bind(location)}`)
  }
  return conditions.join(' AND ')
}

function buildReceiptCondition(query: Query, consumer: KnownConsumer, state: ConsumerFilter['state']): string {
  if (state === 'unhandled') {
    return buildIsUnhandledSql(query, consumer)
  }
  const isRecorded = buildIsRecordedSql(query, consumer)
  if (state === 'handled') {
    return isRecorded
  }
  return `(${isRecorded} OR ${buildHasFailedSql(query, consumer)} OR ${buildIsUnhandledSql(query, consumer)})`
}

/** Applies the fields that describe the event itself. An event that has been deleted matches only if there are none. */
function buildEventCondition(query: Query, id: string, { filter, leftBeforeMs }: ConsumerSearch): string {
  const { outbox, dialect, parameters, bind } = query
  const { ofEvent } = buildFilterConditions({ ...filter, ids: undefined }, parameters, dialect)
  const selectReceipts = (condition: string): string =>
    `${outbox}.receipts r WHERE r.event_id = ${id} AND (${condition}) IS TRUE`

  const conditions = ['TRUE']
  if (ofEvent.length > 0) {
    conditions.push(`(SELECT ${ofEvent.join(' AND ')} FROM ${outbox}.events e WHERE e.id = ${id})`)
  }
  if ((filter.fromMs ?? filter.untilMs) !== undefined) {
    const deliveries = selectReceipts(`r.outcome = 'delivered' AND ${buildPeriodCondition(query, 'r.at', filter)}`)
    conditions.push(`NOT (${dialect.notExists(deliveries)})`)
  }
  if (leftBeforeMs !== undefined) {
    conditions.push(dialect.notExists(selectReceipts(`r.at >= ${dialect.timestamp(bind(leftBeforeMs))}`)))
    conditions.push(dialect.notExists(`${outbox}.queue q WHERE q.event_id = ${id}`))
  }
  return conditions.join(' AND ')
}

function buildPeriodCondition({ dialect, bind }: Query, time: string, { fromMs, untilMs }: ConsumerFilter): string {
  const start = fromMs === undefined ? 'TRUE' : `${time} >= ${dialect.timestamp(bind(fromMs))}`
  const end = untilMs === undefined ? 'TRUE' : `${time} < ${dialect.timestamp(bind(untilMs))}`
  return `${start} AND ${end}`
}
