// Finds the partly handled events of a consumer that doesn't record its failures, such as one on an earlier release.
import type { SqlExecutor } from '../../core/ports/index.js'
import { MARKER_PREFIX } from '../shared/inbox-port.js'
import { integer, text } from '../shared/row.js'
import { createQuery } from './query.js'

/** An inbox accepts any ID, but an outbox sends only these. */
const OUTBOX_EVENT_ID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/

/**
 * Returns when each event was marked as partly handled, by ID and oldest first.
 *
 * @param maxEntries How many of the consumer's newest inbox entries to examine. The inbox has no index on its markers.
 */
export async function findMarkedEvents(
  executor: SqlExecutor,
  schema: string,
  consumer: string,
  maxEntries: number,
): Promise<ReadonlyMap<string, number>> {
  const { outbox, dialect, bind, read } = await createQuery(executor, schema)
  // The subquery hides the name from PostgreSQL's planner, whose statistics may not have a new consumer yet.
  const newestEntries = `SELECT /*+ INDEX(i inbox_events_handled_at) */ i.event_id, i.replay_id, i.handled_at
    FROM ${outbox}.inbox_events i
    WHERE i.consumer = (SELECT ${bind(consumer)})
    ORDER BY i.consumer DESC, i.handled_at DESC`

  const sql = `SELECT m.event_id AS id, ${dialect.milliseconds('MIN(m.handled_at)', 'at_ms')}
    FROM ${dialect.firstRows(newestEntries, maxEntries)} m
    WHERE m.replay_id LIKE ${bind(`${MARKER_PREFIX}%`)}
    GROUP BY m.event_id
    ORDER BY 2, 1`
  const events = (await read(sql, ['id'])).map((row) => [text(row, 'id'), integer(row, 'at_ms')] as const)
  return new Map(events.filter(([id]) => OUTBOX_EVENT_ID.test(id)))
}
