// Reads what one request of an action did, using its audit entry.
import type { SqlExecutor } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import { integer, single } from '../shared/row.js'

/** Returns the number of events that a request changed, or null if it changed none or hasn't committed yet. */
export async function findChangedCount(executor: SqlExecutor, schema: string, request: string): Promise<number | null> {
  const { quoted, dialect } = await resolveEngine(executor)
  const sql = `SELECT a.events FROM ${quoted(schema)}.audit a WHERE ${dialect.isListed('a.request', ':requests')}`

  const parameters = { requests: JSON.stringify([request]) }
  const [entry] = (await executor.execute({ sql, parameters, repeatable: true })).rows
  return entry === undefined ? null : integer(entry, 'events')
}

/** Counts the events that a request changed and that are queued for a future time. */
export async function countStillScheduled(executor: SqlExecutor, schema: string, request: string): Promise<number> {
  const { quoted, dialect } = await resolveEngine(executor)
  const outbox = quoted(schema)
  // A scalar subquery forces one lookup per event. With stale statistics, a join could read the whole queue.
  const sql = `SELECT COUNT(*) AS events
    FROM ${dialect.auditedEvents(outbox)}
    WHERE ${dialect.isListed('a.request', ':requests')}
      AND (
        SELECT /*+ INDEX(q queue_event) */ q.due_at
        FROM ${outbox}.queue q
        WHERE q.event_id = t.event_id
          AND (q.destination = t.destination) IS TRUE
        LIMIT 1
      ) > ${dialect.now}`

  const parameters = { requests: JSON.stringify([request]) }
  return integer(single((await executor.execute({ sql, parameters, repeatable: true })).rows), 'events')
}
