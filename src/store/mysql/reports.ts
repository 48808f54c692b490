import { mysqlRoutines } from '../shared/generated.js'
import type { Engine } from '../shared/engine-port.js'
import { buildEventReports } from '../shared/event-reports.js'
import { buildBlockedCountSql } from '../shared/search.js'
import { quotedSchema, routine } from './sql-name.js'
import { dialect } from './dialect.js'

const { milliseconds } = dialect

/**
 * Selects the first queued event with the same key as `s`, if it's an earlier event. Forcing the index avoids a sort.
 */
const selectBlockingEvent = (outbox: string): string => `(
  SELECT (
    SELECT IF(b.seq < q.seq, b.event_id, NULL)
    FROM ${outbox}.queue b FORCE INDEX (queue_key)
    WHERE b.destination = q.destination
      AND b.ordering_key = q.ordering_key
    ORDER BY b.destination, b.ordering_key, b.seq
    LIMIT 1
  )
  FROM ${outbox}.queue q
  WHERE q.event_id = e.id
    AND q.destination = s.destination
) AS blocked_by`

/**
 * Selects the status for each `id` and `destination` returned by `selectionSql`. A null destination means all
 * destinations. This duplicates the `status` view because MySQL would materialize the whole view for a join.
 *
 * STRAIGHT_JOIN starts from the events found. COUNT(*) = 0 always uses a lookup, whereas NOT EXISTS could scan a whole
 * table. FORCE INDEX prevents a queue scan per event if statistics were collected while the queue was empty.
 */
const selectStatuses = (outbox: string, selectionSql: string, moreColumns = ''): string => `SELECT
    e.id,
    o.event_type,
    o.aggregate_id,
    o.ordering_key,
    s.destination,
    s.status,
    IF(s.due_at IS NULL, NULL, ${outbox}.${mysqlRoutines.waits_for}(s.seq, s.destination)) AS waits_for,
    s.attempts,
    ${milliseconds('s.since', 'since_ms')},
    ${milliseconds('o.created_at', 'created_at_ms')},
    ${milliseconds('s.next_at', 'next_at_ms')},
    ${milliseconds('s.tried_at', 'tried_at_ms')},
    s.broker_message_id,
    s.last_error_code,
    s.last_error,
    ${selectBlockingEvent(outbox)}${moreColumns}
  FROM (${selectionSql}) e
  STRAIGHT_JOIN ${outbox}.events o ON o.id = e.id
  JOIN LATERAL (
    SELECT
      q.destination,
      q.seq,
      q.tries AS attempts,
      q.due_at,
      q.next_at,
      q.tried_at,
      COALESCE(q.failed_at, q.due_at) AS since,
      NULL AS broker_message_id,
      q.last_error_code,
      q.last_error,
      CASE
        WHEN q.failed_at IS NOT NULL THEN 'failed'
        WHEN q.due_at > UTC_TIMESTAMP(3) THEN 'scheduled'
        ELSE 'pending'
      END AS status
    FROM ${outbox}.queue q FORCE INDEX (queue_event)
    WHERE q.event_id = e.id
      AND q.destination = COALESCE(e.destination, q.destination)
    UNION ALL
    SELECT
      r.destination,
      r.seq,
      r.attempts,
      NULL AS due_at,
      NULL AS next_at,
      NULL AS tried_at,
      r.at AS since,
      r.broker_message_id,
      IF(r.outcome = 'discarded', r.error_code, NULL) AS last_error_code,
      IF(r.outcome = 'discarded', r.error, NULL) AS last_error,
      r.outcome AS status
    FROM ${outbox}.receipts r
    WHERE r.event_id = e.id
      AND r.destination = COALESCE(e.destination, r.destination)
      AND r.outcome IN ('delivered', 'discarded')
      AND (
        SELECT COUNT(*)
        FROM ${outbox}.queue q
        WHERE q.event_id = r.event_id
          AND q.destination = r.destination
      ) = 0
      AND (
        SELECT COUNT(*)
        FROM ${outbox}.receipts later
        WHERE later.event_id = r.event_id
          AND later.destination = r.destination
          AND later.at > r.at
          AND later.outcome IN ('delivered', 'discarded')
      ) = 0
  ) s`

export const reports: Engine['reports'] = {
  statuses: (schema, id) => ({
    sql: `${selectStatuses(
      quotedSchema(schema),
      'SELECT :id AS id, NULL AS destination',
      `, ${buildBlockedCountSql(quotedSchema(schema), 'e.id')}`,
    )} ORDER BY s.destination`,
    parameters: { id },
    repeatable: true,
  }),

  list: (schema, selectionSql) =>
    selectStatuses(
      quotedSchema(schema),
      selectionSql,
      `, s.seq, TIMESTAMPDIFF(MICROSECOND, '1970-01-01', o.created_at) AS created_at_us`,
    ),

  ...buildEventReports(dialect, quotedSchema),

  health: (schema) => ({
    sql: `SELECT d.*
      FROM JSON_TABLE(${routine(schema, 'table_health')}(), '$' COLUMNS (
        trigger_on INT PATH '$.trigger_on',
        oldest_transaction_ms BIGINT PATH '$.oldest_transaction_ms',
        dead_rows BIGINT PATH '$.dead_rows'
      )) d`,
    repeatable: true,
  }),

  getFixes: () => ({ trigger: 'as the master user, run outbox migrate' }),

  now: () => ({ sql: `SELECT ${milliseconds('UTC_TIMESTAMP(3)', 'now_ms')}`, repeatable: true }),
}
