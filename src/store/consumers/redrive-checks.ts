// The queries that decide whether it's safe to redrive a consumer's dead letters. Any open failure might be a dead
// letter because a last attempt that crashes doesn't set `gave_up`.
import type { SqlExecutor } from '../../core/ports/index.js'
import { SKIP_PREFIX } from '../shared/inbox-port.js'
import { bigint, integer, single, text } from '../shared/row.js'
import type { KnownConsumer } from './known-consumers.js'
import { buildHasEntrySql, buildIsOpenSql } from './outcome-sql.js'
import { buildListedRowsSql, createQuery, type Query } from './query.js'
import { searchConsumerEvents } from './search.js'

const KEYS_PER_STATEMENT = 500
/** The columns of an event that determine its position among the events with its key. */
const POSITION_COLUMNS = 'id, ordering_key, available_at'
/** Markers contain a colon, and replay IDs don't. */
const ANY_MARKER = '%:%'

/** The destinations whose events can reach a consumer's queue. */
export interface ConsumerSources {
  /** The destinations that send to the queue itself. */
  readonly directDestinations: readonly string[]
  /** The destinations that the queue might subscribe to, such as topics. */
  readonly sharedDestinations: readonly string[]
}

export interface RedriveSearch extends ConsumerSources {
  readonly consumer: KnownConsumer
  /** The maximum length of each list. */
  readonly limit: number
}

export interface OvertakenEvents {
  /** The ordering keys in which a later event is ahead of one of the events. */
  readonly keys: readonly string[]
  /** The events that are no longer in the outbox, so their keys are unknown. */
  readonly expiredIds: readonly string[]
  /** The number of events that are known to be dead letters. */
  readonly gaveUpEvents: number
}

/** Returns the queue of a consumer's latest failure, whether that's open or closed. */
export async function findLatestQueueArn(
  executor: SqlExecutor,
  schema: string,
  consumer: string,
): Promise<string | null> {
  const { outbox, bind, read } = await createQuery(executor, schema)
  const [row] = await read(`SELECT f.queue_arn
    FROM ${outbox}.consumer_failures f
    WHERE f.consumer = ${bind(consumer)} AND f.queue_arn IS NOT NULL
    ORDER BY f.last_at DESC
    LIMIT 1`)
  return row === undefined ? null : text(row, 'queue_arn')
}

/** Counts a consumer's open and closed failures, up to a limit. */
export async function countFailures(
  executor: SqlExecutor,
  schema: string,
  consumer: string,
  limit: number,
): Promise<number> {
  const { outbox, bind, read } = await createQuery(executor, schema)
  const rows = await read(`SELECT COUNT(*) AS failures
    FROM (SELECT 1 AS found FROM ${outbox}.consumer_failures f WHERE f.consumer = ${bind(consumer)} LIMIT ${limit}) counted`)
  return integer(single(rows), 'failures')
}

/**
 * Returns the events whose `--again` replay has an open failure although a later replay succeeded. Each replay has its
 * own inbox record, so the inbox wouldn't skip the failed one.
 */
export async function findSupersededReplays(
  executor: SqlExecutor,
  schema: string,
  consumer: string,
  limit: number,
): Promise<string[]> {
  const { outbox, bind, read } = await createQuery(executor, schema)
  const hasLaterReplay = `(
    SELECT /*+ INDEX(later PRIMARY) */ 1
    FROM ${outbox}.inbox_events later
    WHERE later.consumer = f.consumer
      AND later.event_id = CONCAT(f.event_id, '')
      AND (
        later.replay_id NOT IN ('', f.replay_id)
        AND later.replay_id NOT LIKE ${bind(ANY_MARKER)}
        AND later.handled_at > f.first_at
        AND ${buildIsAppliedSql(outbox, 'later')}
      ) IS TRUE
    ORDER BY later.replay_id
    LIMIT 1
  ) IS NOT NULL`

  const rows = await read(`SELECT DISTINCT CONCAT(f.event_id, '') AS id
    FROM ${outbox}.consumer_failures f
    WHERE f.consumer = ${bind(consumer)} AND f.replay_id <> '' AND ${buildIsOpenSql(outbox, 'f')} AND ${hasLaterReplay}
    ORDER BY 1
    LIMIT ${limit}`)
  return rows.map((row) => text(row, 'id'))
}

/**
 * Returns the events whose `--again` replay failed while another delivery can still be applied too. That's the original
 * or another replay, and each has its own inbox record.
 *
 * @param deadLetters If there are more than the failures that gave up, an original can be one without having a failure.
 */
export async function findDuplicateDeliveries(
  executor: SqlExecutor,
  schema: string,
  search: RedriveSearch,
  deadLetters: number,
): Promise<string[]> {
  const query = await createQuery(executor, schema)
  const { outbox, bind, read } = query
  const consumer = bind(search.consumer.name)
  // Unlike an open failure, this excludes a partly handled delivery, whose handler doesn't run again.
  const buildCanRunSql = (replayId: string): string => `NOT ${buildHasEntrySql(outbox, 'f', replayId)}`

  const hasOtherFailure = `(
    SELECT /*+ INDEX(other PRIMARY) */ COUNT(*)
    FROM ${outbox}.consumer_failures other
    WHERE other.event_id = f.event_id
      AND (other.consumer = f.consumer AND other.replay_id <> f.replay_id AND ${buildCanRunSql('other.replay_id')}) IS TRUE
  ) > 0`
  const hasUnknownDeadLetters = `(
    SELECT COUNT(*)
    FROM ${outbox}.consumer_failures dead
    WHERE dead.consumer = ${consumer} AND dead.gave_up AND ${buildIsOpenSql(outbox, 'dead')}
  ) < ${deadLetters}`
  const isOriginalDelivered = buildIsDeliveredSql(query, search, 'f.event_id', 'd.replay_id IS NULL')

  const rows = await read(`SELECT DISTINCT CONCAT(f.event_id, '') AS id
    FROM ${outbox}.consumer_failures f
    WHERE f.consumer = ${consumer} AND f.replay_id <> '' AND ${buildCanRunSql('f.replay_id')}
      AND (${hasOtherFailure} OR ${buildCanRunSql("''")} AND ${isOriginalDelivered} AND ${hasUnknownDeadLetters})
    ORDER BY 1
    LIMIT ${search.limit}`)
  return rows.map((row) => text(row, 'id'))
}

/** Finds the open failures that a redrive would put behind a later event, which is either handled or in the queue. */
export function findOvertakenFailures(
  executor: SqlExecutor,
  schema: string,
  search: RedriveSearch,
): Promise<OvertakenEvents> {
  return findOvertaken(executor, schema, search, 'open', (query) => {
    // A later event that gave up is in the dead-letter queue too, behind the earlier one.
    const deadLetters = `SELECT /*+ INDEX(f PRIMARY) */ COUNT(*)
      FROM ${query.outbox}.consumer_failures f
      WHERE f.event_id = later.id
        AND (f.consumer = ${query.bind(search.consumer.name)} AND f.gave_up AND ${buildIsOpenSql(query.outbox, 'f')}) IS TRUE`
    const isDelivered = buildIsDeliveredSql(query, search, 'later.id')
    return `(${deadLetters}) = 0 AND COALESCE(${selectIsApplied(query, search)}, ${isDelivered})`
  })
}

/**
 * Finds the unhandled events that a redrive would put behind a later event that's handled. A later event that's only
 * delivered doesn't count because an ordinary backlog looks the same.
 */
export function findOvertakenUnhandled(
  executor: SqlExecutor,
  schema: string,
  search: RedriveSearch,
): Promise<OvertakenEvents> {
  return findOvertaken(executor, schema, search, 'unhandled', (query) => selectIsApplied(query, search))
}

/** @param buildIsAheadSql Tests whether the event `later` is applied before the dead letters would be. */
async function findOvertaken(
  executor: SqlExecutor,
  schema: string,
  { consumer, limit }: RedriveSearch,
  state: 'open' | 'unhandled',
  buildIsAheadSql: (query: Query) => string,
): Promise<OvertakenEvents> {
  const { firstIds, expiredIds, gaveUpEvents } = await findFirstEvents(executor, schema, consumer, state)

  const keys: string[] = []
  for (let start = 0; start < firstIds.length && keys.length < limit; start += KEYS_PER_STATEMENT) {
    const query = await createQuery(executor, schema)
    const { outbox, read } = query
    const ids = firstIds.slice(start, start + KEYS_PER_STATEMENT)

    // created_at doesn't follow commit order, so it can't bound the search, but the newest event usually ends it.
    const rows = await read(`SELECT s.ordering_key
      FROM ${buildListedRowsSql(query, 'events', POSITION_COLUMNS, ids)}
      WHERE (
        SELECT /*+ INDEX(later events_key) */ 1
        FROM ${outbox}.events later
        WHERE later.ordering_key = s.ordering_key
          AND CASE WHEN ${selectPosition(outbox, 'later')} > ${selectPosition(outbox, 's')} THEN ${buildIsAheadSql(query)} END
        ORDER BY later.ordering_key DESC, later.created_at DESC
        LIMIT 1
      ) IS NOT NULL
      LIMIT ${limit}`)
    keys.push(...rows.map((row) => text(row, 'ordering_key')))
  }

  return { keys: keys.sort().slice(0, limit), expiredIds: expiredIds.slice(0, limit), gaveUpEvents }
}

/** Reduces the events in a state to the first one with each ordering key so that each key is searched only once. */
async function findFirstEvents(
  executor: SqlExecutor,
  schema: string,
  consumer: KnownConsumer,
  state: 'open' | 'unhandled',
): Promise<Omit<OvertakenEvents, 'keys'> & { readonly firstIds: readonly string[] }> {
  const firstByKey = new Map<string, { readonly id: string; readonly seq: bigint }>()
  const expiredIds: string[] = []
  let gaveUpEvents = 0

  const filter = { consumer: consumer.name, state }
  for await (const matches of searchConsumerEvents(executor, schema, { consumer, filter, order: 'oldest' })) {
    const ids = matches.map(({ id }) => id)
    const query = await createQuery(executor, schema)
    const { outbox, read } = query
    const rows = await read(`SELECT CONCAT(s.id, '') AS id, s.ordering_key, ${selectPosition(outbox, 's')} AS seq
      FROM ${buildListedRowsSql(query, 'events', POSITION_COLUMNS, ids)}`)

    gaveUpEvents += matches.filter(({ outcome }) => outcome?.state === 'gave-up').length
    expiredIds.push(...new Set(ids).difference(new Set(rows.map((row) => text(row, 'id')))))
    for (const row of rows.filter(({ seq, ordering_key }) => seq !== null && ordering_key !== null)) {
      const key = text(row, 'ordering_key')
      const seq = bigint(row, 'seq')
      const first = firstByKey.get(key)
      if (first === undefined || seq < first.seq) {
        firstByKey.set(key, { id: text(row, 'id'), seq })
      }
    }
  }

  return { firstIds: [...firstByKey.values()].map(({ id }) => id), expiredIds, gaveUpEvents }
}

/**
 * Selects an event's position among the events with its key, or null if it was scheduled and therefore has none. The
 * position is the same at every destination, and a replay gets a later one.
 */
function selectPosition(outbox: string, event: string): string {
  return `(
    SELECT /*+ INDEX(r PRIMARY) */ MIN(CASE WHEN r.ordering_key IS NOT NULL OR ${event}.available_at IS NULL THEN r.seq END)
    FROM ${outbox}.receipts r
    WHERE r.event_id = ${event}.id
  )`
}

/**
 * Tests whether an event was delivered to a destination that passes it to the consumer's queue.
 *
 * @param condition Restricts the event's receipts `d`.
 */
function buildIsDeliveredSql(
  { outbox, bind }: Query,
  { consumer, ...sources }: RedriveSearch,
  eventId: string,
  condition = 'TRUE',
): string {
  const isOneOf = (column: string, values: readonly string[]): string =>
    values.length === 0 ? 'FALSE' : `${column} IN (${values.map(bind).join(', ')})`

  const eventTypes = consumer.types.map(({ eventType }) => eventType)
  const isSubscribed = eventTypes.length === 0 ? 'TRUE' : isOneOf('d.event_type', eventTypes)
  const isDirect = isOneOf('d.destination', sources.directDestinations)
  const isShared = isOneOf('d.destination', sources.sharedDestinations)
  return `(
    SELECT /*+ INDEX(d PRIMARY) */ COUNT(*)
    FROM ${outbox}.receipts d
    WHERE d.event_id = ${eventId}
      AND (d.outcome = 'delivered' AND ${condition} AND (${isDirect} OR ${isShared} AND ${isSubscribed})) IS TRUE
  ) > 0`
}

/** Selects true if the consumer has applied the event `later`, false if it skips it, and otherwise null. */
function selectIsApplied({ outbox, bind }: Query, { consumer }: RedriveSearch): string {
  const buildHasRecordSql = (condition: string): string => `(
    SELECT /*+ INDEX(own PRIMARY) */ 1
    FROM ${outbox}.inbox_events own
    WHERE own.consumer = (SELECT ${bind(consumer.name)})
      AND own.event_id = CONCAT(later.id, '')
      AND (own.replay_id NOT LIKE ${bind(ANY_MARKER)} AND ${condition}) IS TRUE
    ORDER BY own.replay_id
    LIMIT 1
  ) IS NOT NULL`

  // Examine every record because a replay with --again can apply an event whose original is skipped.
  const isApplied = buildHasRecordSql(buildIsAppliedSql(outbox, 'own'))
  return `CASE WHEN ${isApplied} THEN TRUE WHEN ${buildHasRecordSql('TRUE')} THEN FALSE END`
}

/** Tests whether an inbox record came from a handler instead of a discard. */
function buildIsAppliedSql(outbox: string, record: string): string {
  return `COALESCE((
    SELECT /*+ INDEX(marker PRIMARY) */ marker.handled_at <> ${record}.handled_at
    FROM ${outbox}.inbox_events marker
    WHERE marker.consumer = ${record}.consumer
      AND marker.event_id = ${record}.event_id
      AND (marker.replay_id = CONCAT('${SKIP_PREFIX}', ${record}.replay_id)) IS TRUE
    ORDER BY marker.replay_id
    LIMIT 1
  ), TRUE)`
}
