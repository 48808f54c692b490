import type { SqlExecutor } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import { text } from '../shared/row.js'
import { listEvents } from './events.js'
import type { EventStatus } from './status.js'

const MAX_DELIVERED_EVENTS = 5
const MAX_QUEUED_EVENTS = 200

/** The events with one ordering key at one destination, in delivery order. */
export interface KeyEvents {
  /** The most recent deliveries. */
  readonly delivered: readonly EventStatus[]
  readonly queued: readonly EventStatus[]
  readonly hasMoreQueued: boolean
  /** The event that must be delivered next. Earlier events in `queued` were released or skipped. */
  readonly headId: string | null
}

export async function readKeyEvents(
  executor: SqlExecutor,
  schema: string,
  { destination, orderingKey }: { readonly destination: string; readonly orderingKey: string },
): Promise<KeyEvents> {
  const { quoted, dialect } = await resolveEngine(executor)
  const filter = { destination, orderingKey }
  const limit = MAX_QUEUED_EVENTS + 1

  // Lists select events by the start of their transactions, so use the queue's index to find the first ones in line.
  const firstInLine = `SELECT /*+ INDEX(q queue_key) */ q.event_id, q.seq
    FROM ${quoted(schema)}.queue q
    WHERE q.destination = :destination
      AND q.ordering_key = :key
    ORDER BY q.destination, q.ordering_key, q.seq`
  const sql = `SELECT CONCAT(k.event_id, '') AS id FROM ${dialect.firstRows(firstInLine, limit)} k ORDER BY k.seq`
  const [{ rows }, failed, pending, delivered] = await Promise.all([
    executor.execute({ sql, parameters: { destination, key: orderingKey }, repeatable: true }),
    // Released and skipped events aren't in that index.
    listEvents(executor, schema, { ...filter, status: 'failed', order: 'oldest', limit }),
    listEvents(executor, schema, { ...filter, status: 'pending', order: 'oldest', limit }),
    listEvents(executor, schema, { ...filter, status: 'delivered', order: 'newest', limit: MAX_DELIVERED_EVENTS }),
  ])

  const idsInLine = rows.map((row) => text(row, 'id'))
  const ids = [...new Set([...idsInLine, ...[...failed, ...pending].map(({ id }) => id)])]
  const statuses =
    ids.length === 0 ? [] : await listEvents(executor, schema, { ...filter, ids, order: 'oldest', limit: ids.length })
  const queued = statuses.filter(({ status }) => status !== 'delivered' && status !== 'discarded')

  return {
    delivered: delivered.toReversed().sort((a, b) => (a.sinceMs ?? 0) - (b.sinceMs ?? 0)),
    queued: queued.slice(0, MAX_QUEUED_EVENTS),
    hasMoreQueued: queued.length > MAX_QUEUED_EVENTS,
    headId: idsInLine[0] ?? null,
  }
}
