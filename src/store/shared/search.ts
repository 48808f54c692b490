import type { SqlParameter } from '../../core/ports/index.js'
import type { EventFilter, EventSearch } from './engine-port.js'
import type { SqlDialect } from './dialect.js'

/** Expresses each status by stored columns, because a computed status could not use an index. */
const queueConditions = (now: string) => ({
  scheduled: `s.failed_at IS NULL AND s.due_at > ${now}`,
  pending: `s.failed_at IS NULL AND s.due_at <= ${now}`,
  failed: 's.failed_at IS NOT NULL',
  delivered: 'false',
  discarded: 'false',
})

/** Counts the later events of the same ordering key that wait for the event `id` at `s.destination`. */
export const behind = (outbox: string, id: string): string => `(
  SELECT COUNT(*)
  FROM ${outbox}.queue q
  JOIN ${outbox}.queue later
    ON later.destination = q.destination
    AND later.ordering_key = q.ordering_key
    AND later.seq > q.seq
  WHERE q.event_id = ${id}
    AND q.destination = s.destination
) AS behind`

const receiptConditions = { delivered: "s.outcome = 'delivered'", discarded: "s.outcome = 'discarded'" }

/**
 * Builds conditions for only the fields that a filter has, so that a search can follow an index, and adds their values to
 * `parameters`. In the conditions, `e` is a row of `events`, and `s` is a row of `queue` or `receipts`.
 */
export function conditionsFor(
  { ids, status, ...others }: EventFilter,
  parameters: Record<string, SqlParameter>,
  dialect: SqlDialect,
) {
  const values: Readonly<Record<string, SqlParameter | undefined>> = { ...others, ids: ids && JSON.stringify(ids) }
  const bindGiven = (conditions: Readonly<Record<string, string>>) =>
    Object.entries(conditions).flatMap(([name, condition]) => {
      const value = values[name]
      if (value === undefined) return []
      parameters[name.toLowerCase()] = value
      return [condition]
    })
  const atDestination = (since: string, errorCode: string) =>
    bindGiven({
      destination: 's.destination = :destination',
      errorCode: others.errorCode === 'TooLarge' ? `POSITION(:errorcode IN ${errorCode}) > 0` : `${errorCode} = :errorcode`,
      fromMs: `${since} >= ${dialect.timestamp(':fromms')}`,
      untilMs: `${since} < ${dialect.timestamp(':untilms')}`,
    })
  const inQueue = () => [
    ...atDestination(status === 'failed' ? 's.failed_at' : 'COALESCE(s.failed_at, s.due_at)', 's.last_error_code'),
    ...(status === undefined ? [] : [queueConditions(dialect.now)[status]]),
  ]
  const inReceipts = () => atDestination('s.at', 's.error_code')
  const ofRow = (outbox: string) => {
    const event = (condition: string) => `s.event_id IN (SELECT e.id FROM ${outbox}.events e WHERE ${condition})`
    return bindGiven({
      ids: dialect.isListed('s.event_id', ':ids'),
      aggregateId: event('e.aggregate_id = :aggregateid'),
      orderingKey: event('e.ordering_key = :orderingkey'),
      eventType: 's.event_type = :eventtype',
    })
  }
  return {
    ofEvent: bindGiven({
      ids: dialect.isListed('e.id', ':ids'),
      aggregateId: 'e.aggregate_id = :aggregateid',
      orderingKey: 'e.ordering_key = :orderingkey',
      eventType: 'e.event_type = :eventtype',
    }),
    inQueue,
    /** These two apply the whole filter to `s`, without a join with `events`. */
    ofQueue: (outbox: string) => [...ofRow(outbox), ...inQueue(), 'true'].join(' AND '),
    ofReceipts: (outbox: string) => [...ofRow(outbox), ...inReceipts(), 'true'].join(' AND '),
    inReceipts,
  }
}

/**
 * Builds the searches of the queues, the receipts or the events that a filter needs. Each selects `id`, `created_at` and
 * `destination` of up to `limit` rows. `order` sorts their union `e`, joined with its statuses `s`.
 */
export function searchesFor(
  outbox: string,
  { limit, order, ...filter }: EventSearch,
  parameters: Record<string, SqlParameter>,
  dialect: SqlDialect,
) {
  const { ofEvent, inQueue, ofQueue, inReceipts } = conditionsFor(filter, parameters, dialect)
  const { status, fromMs, untilMs, ...others } = filter
  const way = order === 'oldest' ? 'ASC' : 'DESC'
  // Each search follows an index, and ids are UUIDv7.
  const byEvent = `e.created_at ${way}, e.id ${way}`
  const search = (destination: string, tables: string, conditions: readonly string[], orderBy: string, hint = '') =>
    `(SELECT ${hint} e.id, e.created_at, ${destination} AS destination
      FROM ${tables}
      WHERE ${[...conditions, 'true'].join(' AND ')}
      ORDER BY ${orderBy}
      LIMIT ${limit})`
  const queued = () => {
    const tables = `${outbox}.queue s JOIN ${outbox}.events e ON e.id = s.event_id`
    return (others.aggregateId ?? others.orderingKey ?? others.ids) === undefined
      ? search('s.destination', tables, [ofQueue(outbox)], `s.event_id ${way}`)
      : search('s.destination', tables, [...ofEvent, ...inQueue()], byEvent)
  }
  const finished = (condition: string) => {
    const isTimed = fromMs !== undefined || untilMs !== undefined
    return search(
      's.destination',
      `${outbox}.receipts s JOIN ${outbox}.events e ON e.id = s.event_id`,
      [
        ...ofEvent,
        ...inReceipts(),
        condition,
        // Only the latest state of the event at this destination counts.
        dialect.notExists(`${outbox}.queue q WHERE q.event_id = s.event_id AND q.destination = s.destination`),
        dialect.notExists(`${outbox}.receipts l
          WHERE l.event_id = s.event_id
            AND l.destination = s.destination
            AND l.at > s.at
            AND l.outcome IN ('delivered', 'discarded')`),
      ],
      ofEvent.length > 0 ? byEvent : `${isTimed ? 's.at' : 's.event_id'} ${way}`,
      // MySQL would begin with all receipts and sort them. To PostgreSQL, the hint is a comment.
      ofEvent.length > 0 && !isTimed ? '/*+ JOIN_ORDER(e, s) */' : '',
    )
  }
  const searches = () => {
    if (status === 'delivered' || status === 'discarded') return [finished(receiptConditions[status])]
    if (status !== undefined) return [queued()]
    if (inReceipts().length > 0) return [queued(), finished("s.outcome IN ('delivered', 'discarded')")]
    if (ofEvent.length > 0) return [search('NULL', `${outbox}.events e`, ofEvent, byEvent)]
    // Services may bring ids that do not grow with time. The only index by time is that of each type, so these are merged.
    const firstOfEachType = `(${dialect.eventTypes(outbox)}) t
      CROSS JOIN LATERAL (
        SELECT e.id, e.created_at
        FROM ${outbox}.events e
        WHERE e.event_type = t.event_type
        ORDER BY e.event_type ${way}, ${byEvent}
        LIMIT ${limit}
      ) e`
    return [search('NULL', firstOfEachType, [], byEvent)]
  }
  return {
    searches: searches(),
    order: `${filter.orderingKey === undefined ? `e.created_at ${way}, e.id` : 's.seq'} ${way}, s.destination`,
  }
}
