// Chooses the index that each search of `outbox list` follows, so that its cost depends on its limit and not on the history.
import type { SqlParameter, SqlRow, SqlStatement } from '../../core/ports/index.js'
import type { ReceiptRange, SqlDialect } from './dialect.js'
import type { EventFilter, EventSearch, PlannedSearch } from './engine-port.js'
import { boolean, single, text } from './row.js'
import { conditionsFor } from './search.js'

/** A search tries at least this many events in the order of writing, before it turns to an index of the receipts. */
const MIN_TRIED_EVENTS = 1000
/** A search for a type tries this many receipts for each of those events, before it returns to the events of the type. */
const TRIED_RECEIPTS_PER_EVENT = 10
/** One search for each destination of discards has a parameter that ends in one of these. With more, all discards are sorted. */
const LETTERS = 'abcdefghijklmnopqrstuvwxyz'

/** Decides how to search the receipts. If the filter does not settle that, it asks the database. */
export async function planSearch(
  outbox: string,
  search: EventSearch,
  dialect: SqlDialect,
  read: (statement: SqlStatement) => Promise<readonly SqlRow[]>,
): Promise<PlannedSearch> {
  const { status = 'delivered', ids, eventType, destination } = search
  if ((status !== 'delivered' && status !== 'discarded') || !narrowsReceipts(search) || ids !== undefined) return search
  // One key or aggregate has fewer events than a destination or a period has receipts.
  if (namesEvents(search) && !isUnusual(search)) return search

  const isSparse = async (statement: SqlStatement): Promise<boolean> => boolean(single(await read(statement)), 'is_sparse')
  const isPeriod = isTimed(search) && eventType === undefined && !namesEvents(search)
  if (!isPeriod && !(await isSparse(probeEvents(outbox, search, dialect)))) return search
  // A rare type has fewer events than a busy destination or period has receipts.
  if (eventType !== undefined && !isUnusual(search) && (await isSparse(probeReceipts(outbox, eventType, search, dialect))))
    return search
  if (status !== 'discarded' || destination !== undefined) return { ...search, isByReceipt: true }

  // Only constants let MySQL start in the middle of an index, so a join cannot take the place of this statement.
  const sql = `SELECT d.destination
    FROM (${dialect.discardDestinations(outbox)}) d
    WHERE d.destination IS NOT NULL
    LIMIT ${LETTERS.length + 1}`
  const destinations = (await read({ sql, repeatable: true })).map((row) => text(row, 'destination'))
  return { ...search, isByReceipt: true, destinations }
}

/**
 * Builds the searches of the queues, the receipts or the events that a filter needs. Each selects `id`, `created_at` and
 * `destination` of up to `limit` rows. `order` sorts their union `e`, joined with its statuses `s`.
 */
export function searchesFor(
  outbox: string,
  { limit, order, isByReceipt, destinations, ...filter }: PlannedSearch,
  parameters: Record<string, SqlParameter>,
  dialect: SqlDialect,
) {
  const searches = createSearches(outbox, { ...filter, limit, order }, parameters, dialect)
  const { status, orderingKey } = filter
  const way = wayOf(order)
  const finished = () => (isByReceipt === true ? searches.byReceipt(destinations) : [searches.byEvent()])
  const choose = () => {
    if (status === 'delivered' || status === 'discarded') return finished()
    if (status !== undefined) return [searches.queued()]
    return narrowsReceipts(filter) ? [searches.queued(), ...finished()] : [searches.written()]
  }
  return {
    searches: choose(),
    order: `${orderingKey === undefined ? `e.created_at ${way}, e.id` : 's.seq'} ${way}, s.destination`,
  }
}

/**
 * Selects `is_sparse`, which is true if the first events in the order of writing have too few matching receipts to fill the list,
 * and more events follow.
 */
function probeEvents(outbox: string, search: EventSearch, dialect: SqlDialect): SqlStatement {
  const { limit } = search
  const parameters: Record<string, SqlParameter> = {}
  const { firstEvents, byEvent } = createSearches(outbox, search, parameters, dialect)
  const tried = triedEvents(limit)
  const count = (rows: string): string => `(SELECT COUNT(*) FROM ${rows} counted)`
  const sql = `SELECT ${count(firstEvents(tried))} = ${tried} AND ${count(byEvent(firstEvents(tried)))} < ${limit} AS is_sparse`
  return { sql, parameters, repeatable: true }
}

/**
 * Selects `is_sparse`, which is true if the first receipts of the destination or the period have too few of the type to fill the
 * list, and more receipts follow.
 */
function probeReceipts(outbox: string, eventType: string, search: EventSearch, dialect: SqlDialect): SqlStatement {
  const { limit, order, destination, fromMs, untilMs } = search
  const parameters: Record<string, SqlParameter> = { eventtype: eventType, ...(destination !== undefined && { destination }) }
  const inPeriod = conditionsFor({ fromMs, untilMs }, parameters, dialect).inReceipts()
  const { index, condition, columns } =
    destination === undefined ? allReceipts : dialect.receiptsWithOutcome('delivered', ':destination')
  const tried = TRIED_RECEIPTS_PER_EVENT * triedEvents(limit)
  const sql = `SELECT COUNT(*) = ${tried} AND COUNT(CASE WHEN tried.event_type = :eventtype THEN 1 END) < ${limit} AS is_sparse
    FROM (
      SELECT /*+ INDEX(s ${index}) */ s.event_type
      FROM ${outbox}.receipts s
      WHERE ${[condition, ...inPeriod].join(' AND ')}
      ORDER BY ${columns.map((column) => `${column} ${wayOf(order)}`).join(', ')}
      LIMIT ${tried}
    ) tried`
  return { sql, parameters, repeatable: true }
}

const allReceipts: ReceiptRange = { index: 'receipts_at', condition: 'true', columns: ['s.at'] }
const triedEvents = (limit: number): number => Math.max(MIN_TRIED_EVENTS, 10 * limit)
const wayOf = (order: EventSearch['order']): string => (order === 'oldest' ? 'ASC' : 'DESC')
const isTimed = ({ fromMs, untilMs }: EventFilter): boolean => (fromMs ?? untilMs) !== undefined
const isUnusual = ({ status, errorCode }: EventFilter): boolean => status === 'discarded' || errorCode !== undefined
const namesEvents = ({ ids, aggregateId, orderingKey }: EventFilter): boolean => (ids ?? aggregateId ?? orderingKey) !== undefined
const narrowsReceipts = (filter: EventFilter): boolean => isTimed(filter) || isUnusual(filter) || filter.destination !== undefined

/** The subqueries from which a list is put together. */
interface Searches {
  /** Finds events whatever their status is. */
  readonly written: () => string
  readonly queued: () => string
  readonly firstEvents: (count: number) => string
  /** Finds delivered or discarded events in the order of writing, among all events or among those of a subquery. */
  readonly byEvent: (events?: string) => string
  /** Finds delivered or discarded events in the order of their receipts. `destinations` are those that have discards. */
  readonly byReceipt: (destinations?: readonly string[]) => readonly string[]
}

function createSearches(
  outbox: string,
  { limit, order, ...filter }: EventSearch,
  parameters: Record<string, SqlParameter>,
  dialect: SqlDialect,
): Searches {
  const { status, destination, errorCode } = filter
  const { ofEvent, inQueue, ofQueue, inReceipts } = conditionsFor(filter, parameters, dialect)
  const way = wayOf(order)
  const byTime = `e.created_at ${way}, e.id ${way}`
  // Without a condition on events, no index is in the order of time. Ids are UUIDv7.
  const inWrittenOrder = ofEvent.length > 0 ? byTime : `e.id ${way}`
  const all = (conditions: readonly string[]): string => [...conditions, 'true'].join(' AND ')
  // To PostgreSQL, a hint is a comment.
  const search = (destination: string, tables: string, conditions: readonly string[], orderBy: string, hint = '') =>
    `(SELECT ${hint && `/*+ ${hint} */`} e.id, e.created_at, ${destination} AS destination
      FROM ${tables}
      WHERE ${all(conditions)}
      ORDER BY ${orderBy}
      LIMIT ${limit})`

  const outcomes = status === 'delivered' || status === 'discarded' ? ([status] as const) : (['delivered', 'discarded'] as const)
  const hasOutcome = `s.outcome IN (${outcomes.map((outcome) => `'${outcome}'`).join(', ')})`
  // Only the latest state of the event at its destination counts.
  const isLatest = [
    dialect.notExists(`${outbox}.queue q WHERE q.event_id = s.event_id AND q.destination = s.destination`),
    dialect.notExists(`${outbox}.receipts l
      WHERE l.event_id = s.event_id
        AND l.destination = s.destination
        AND l.at > s.at
        AND l.outcome IN ('delivered', 'discarded')`),
  ]
  const receipts = `${outbox}.receipts s JOIN ${outbox}.events e ON e.id = s.event_id`

  /** The range stands for the fields `replaced` of the filter, whose plain conditions would mislead the planner. */
  const along = ({ index, condition, columns }: ReceiptRange, replaced: EventFilter = {}): string =>
    search(
      's.destination',
      receipts,
      [condition, ...ofEvent, ...conditionsFor({ ...filter, ...replaced }, parameters, dialect).inReceipts(), ...isLatest],
      columns.map((column) => `${column} ${way}`).join(', '),
      `JOIN_ORDER(s, e) INDEX(s ${index})`,
    )

  return {
    written(): string {
      if (ofEvent.length > 0) return search('NULL', `${outbox}.events e`, ofEvent, byTime)
      // Services may bring ids that do not grow with time. The only index by time is that of each type, so these are merged.
      const firstOfEachType = `(${dialect.eventTypes(outbox)}) t
        CROSS JOIN LATERAL (
          SELECT e.id, e.created_at
          FROM ${outbox}.events e
          WHERE e.event_type = t.event_type
          ORDER BY e.event_type ${way}, ${byTime}
          LIMIT ${limit}
        ) e`
      return search('NULL', firstOfEachType, [], byTime)
    },

    queued(): string {
      const tables = `${outbox}.queue s JOIN ${outbox}.events e ON e.id = s.event_id`
      return namesEvents(filter)
        ? search('s.destination', tables, [...ofEvent, ...inQueue()], byTime)
        : search('s.destination', tables, [ofQueue(outbox)], `s.event_id ${way}`)
    },

    firstEvents: (count: number): string =>
      `(SELECT e.id, e.created_at FROM ${outbox}.events e WHERE ${all(ofEvent)} ORDER BY ${inWrittenOrder} LIMIT ${count})`,

    byEvent(events?: string): string {
      if (ofEvent.length === 0 && !narrowsReceipts(filter))
        return search('s.destination', receipts, [hasOutcome, ...isLatest], `s.event_id ${way}`, 'INDEX(s PRIMARY)')
      // The limit makes this one lookup for each event, and the CASE leaves it only the primary key.
      const ofEach = `LATERAL (
        SELECT s.destination
        FROM ${outbox}.receipts s
        WHERE s.event_id = e.id
          AND CASE WHEN ${all([hasOutcome, ...inReceipts()])} THEN ${all(isLatest)} END
        ORDER BY s.destination
        LIMIT ${limit}
      ) s`
      const tables = `${events ?? `${outbox}.events`} e CROSS JOIN ${ofEach}`
      return search('s.destination', tables, events === undefined ? ofEvent : [], inWrittenOrder)
    },

    byReceipt(destinations: readonly string[] = []): readonly string[] {
      const { receiptsWithOutcome, receiptsWithError } = dialect
      const sorted = (index: string, condition: string) => [along({ index, condition, columns: ['e.created_at', 'e.id'] })]
      const at = (name: string, nth: number): readonly string[] => {
        const parameter = `destination_${LETTERS.charAt(nth)}`
        parameters[parameter] = name
        return outcomes.map((outcome) => along(receiptsWithOutcome(outcome, `:${parameter}`), { destination: undefined }))
      }
      if (destination !== undefined && (status === 'discarded' || errorCode === undefined)) return at(destination, 0)
      if (status === 'discarded') {
        const areFew = destinations.length > 0 && destinations.length <= LETTERS.length
        return areFew ? destinations.flatMap(at) : sorted('receipts_outcome', "s.outcome = 'discarded'")
      }
      if (errorCode === undefined) return [along({ ...allReceipts, condition: hasOutcome })]
      // This stands for a part of several codes, so every receipt with an error is read.
      if (errorCode === 'TooLarge') return sorted('receipts_error', `s.error_code IS NOT NULL AND ${hasOutcome}`)
      parameters['errorcode'] = errorCode
      const range = receiptsWithError(':errorcode')
      return [along({ ...range, condition: `${range.condition} AND ${hasOutcome}` }, { errorCode: undefined })]
    },
  }
}
