// The SQL conditions on a consumer's state. Each forces one lookup per row because an anti-join could read the whole
// inbox. The index hints are for MySQL.
import { MARKER_PREFIX } from '../shared/inbox-port.js'
import type { KnownConsumer } from './known-consumers.js'
import type { Query } from './query.js'

/** Tests whether a row of `consumer_failures` is open: its inbox record is missing, or is marked as partly handled. */
export function buildIsOpenSql(outbox: string, failure: string): string {
  const hasRecord = buildHasEntrySql(outbox, failure, `${failure}.replay_id`)
  const hasMarker = buildHasEntrySql(outbox, failure, `CONCAT('${MARKER_PREFIX}', ${failure}.replay_id)`)
  return `(NOT ${hasRecord} OR ${hasMarker})`
}

/** Tests whether the inbox has an entry with a replay ID for the consumer and event of a row of `consumer_failures`. */
export function buildHasEntrySql(outbox: string, failure: string, replayId: string): string {
  // Without ORDER BY, PostgreSQL can choose the index on handled_at if its statistics describe an empty inbox.
  return `((
    SELECT /*+ INDEX(i PRIMARY) */ 1
    FROM ${outbox}.inbox_events i
    WHERE i.consumer = ${failure}.consumer
      AND i.event_id = CONCAT(${failure}.event_id, '')
      AND (i.replay_id = ${replayId}) IS TRUE
    ORDER BY i.replay_id
    LIMIT 1
  ) IS NOT NULL)`
}

/** Tests whether the consumer has an inbox entry for the event of receipt `s`. */
export function buildIsRecordedSql({ outbox, bind }: Query, { name }: KnownConsumer): string {
  // The subquery hides the name from PostgreSQL's planner, whose statistics may not have a new consumer yet.
  return `(
    SELECT /*+ INDEX(i PRIMARY) */ 1
    FROM ${outbox}.inbox_events i
    WHERE i.consumer = (SELECT ${bind(name)}) AND i.event_id = CONCAT(s.event_id, '')
    ORDER BY i.replay_id
    LIMIT 1
  ) IS NOT NULL`
}

/** Tests whether the consumer has a row in `consumer_failures` for the event of receipt `s`. */
export function buildHasFailedSql({ outbox, bind }: Query, { name }: KnownConsumer): string {
  return `(
    SELECT /*+ INDEX(f PRIMARY) */ 1
    FROM ${outbox}.consumer_failures f
    WHERE f.event_id = s.event_id AND (f.consumer = ${bind(name)}) IS TRUE
    LIMIT 1
  ) IS NOT NULL`
}

/**
 * Tests whether receipt `s` is a delivery that a declared consumer should handle, but has neither recorded nor failed
 * on. A delivery to the destination with the consumer's name always counts. Any other delivery counts as it does in
 * find_missed_events.sql.
 */
export function buildIsUnhandledSql(query: Query, consumer: KnownConsumer): string {
  const { outbox, dialect, bind } = query
  if (consumer.types.length === 0) {
    return 'FALSE'
  }

  const isOwn = `s.destination = ${bind(consumer.name)}`
  const starts = consumer.types.map(({ eventType, sinceMs }) => `WHEN ${bind(eventType)} THEN ${Math.trunc(sinceMs)}`)
  // A new consumer's check starts after a grace period, which its own destination doesn't need.
  const graceMs = `CASE WHEN ${isOwn} THEN ${consumer.missedAfterMs} ELSE 0 END`
  const isExpected = `s.outcome = 'delivered'
    AND s.at >= ${dialect.timestamp(`(CASE s.event_type ${starts.join(' ')} END - ${graceMs})`)}
    AND s.at >= ${dialect.timestamp(bind(consumer.prunedUntilMs))}`

  const queueRows = `${outbox}.queue q WHERE q.event_id = s.event_id AND (q.replay_id IS NULL) IS TRUE`
  const otherQueues = consumer.otherQueues.map(bind).join(', ')
  const addressedEvents = `${outbox}.events e WHERE e.id = s.event_id AND e.destination IN (${otherQueues})`
  const isForEveryone =
    otherQueues === '' ? 'TRUE' : `(s.destination NOT IN (${otherQueues}) OR ${dialect.notExists(addressedEvents)})`

  // CASE runs the cheapest test first, and stops at the inbox for most events.
  return `CASE
    WHEN (${isExpected}) IS NOT TRUE THEN FALSE
    WHEN ${buildIsRecordedSql(query, consumer)} THEN FALSE
    WHEN ${buildHasFailedSql(query, consumer)} THEN FALSE
    ELSE ${isOwn} OR (s.replay_id IS NULL AND ${dialect.notExists(queueRows)} AND ${isForEveryone})
  END`
}
