// These queries fetch a few rejected and a few accepted events for comparison. Each reads a bounded range of an index.

import type { SqlExecutor, SqlRow } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import { integer, integerOrNull, text, textOrNull } from '../shared/row.js'
import { selectOldestQueued } from '../shared/search.js'

/** Event properties that are likely to affect whether a destination accepts the event. */
export interface EventTraits {
  readonly eventType: string
  readonly eventVersion: number
  readonly aggregateType: string | null
  readonly aggregateId: string | null
  readonly orderingKey: string | null
}

export interface RejectedSample extends EventTraits {
  readonly dueMs: number
  /** The time of the last delivery attempt, or null if an operator has retried the event since then. */
  readonly triedMs: number | null
}

export interface AcceptedSample extends EventTraits {
  readonly acceptedMs: number
}

const SAMPLE_SIZE = 200
/** Relays try the oldest events first, so we only need to search the front of the queue for rejected events. */
const MAX_QUEUE_ROWS = 2000
const TRAITS = 'e.event_type, e.event_version, e.aggregate_type, e.aggregate_id, e.ordering_key'

/** Returns some of the failed and pending events whose last error at a destination had this code. */
export async function sampleRejected(
  executor: SqlExecutor,
  schema: string,
  { destination, errorCode }: { readonly destination: string; readonly errorCode: string },
): Promise<readonly RejectedSample[]> {
  const { quoted, dialect } = await resolveEngine(executor)
  const columns = 'q.event_id, q.due_at, q.tried_at, q.last_error_code'
  const sql = `SELECT ${TRAITS}, ${dialect.milliseconds('s.due_at', 'due_ms')}, ${dialect.milliseconds('s.tried_at', 'tried_ms')}
    FROM (
      SELECT o.event_id, o.due_at, o.tried_at
      FROM (${selectOldestQueued(quoted(schema), columns, MAX_QUEUE_ROWS, dialect)}) o
      WHERE o.last_error_code = :error_code
      ORDER BY o.tried_at IS NULL, o.tried_at DESC
      LIMIT ${SAMPLE_SIZE}
    ) s
    ${joinEvent(quoted(schema))}`

  const { rows } = await executor.execute({ sql, parameters: { destination, error_code: errorCode }, repeatable: true })
  return rows.map((row) => ({
    ...toEventTraits(row),
    dueMs: integerOrNull(row, 'due_ms') ?? 0,
    triedMs: integerOrNull(row, 'tried_ms'),
  }))
}

/** Returns the most recent events that a destination accepted in a time range. */
export async function sampleAccepted(
  executor: SqlExecutor,
  schema: string,
  { destination, fromMs, untilMs }: { readonly destination: string; readonly fromMs: number; readonly untilMs: number },
): Promise<readonly AcceptedSample[]> {
  const { quoted, dialect } = await resolveEngine(executor)
  const { index, condition, columns } = dialect.receiptsWithOutcome('delivered', ':destination')
  const sql = `SELECT ${TRAITS}, ${dialect.milliseconds('s.at', 'accepted_ms')}
    FROM (
      SELECT /*+ INDEX(s ${index}) */ s.event_id, s.at
      FROM ${quoted(schema)}.receipts s
      WHERE ${condition}
        AND s.at >= ${dialect.timestamp(':from_ms')}
        AND s.at <= ${dialect.timestamp(':until_ms')}
      ORDER BY ${columns.map((column) => `${column} DESC`).join(', ')}
      LIMIT ${SAMPLE_SIZE}
    ) s
    ${joinEvent(quoted(schema))}`

  const parameters = { destination, from_ms: fromMs, until_ms: untilMs }
  const { rows } = await executor.execute({ sql, parameters, repeatable: true })
  return rows.map((row) => ({ ...toEventTraits(row), acceptedMs: integer(row, 'accepted_ms') }))
}

/** Returns when a destination first accepted an event at or after the specified time, or null if it hasn't. */
export async function readFirstAcceptedMs(
  executor: SqlExecutor,
  schema: string,
  { destination, fromMs }: { readonly destination: string; readonly fromMs: number },
): Promise<number | null> {
  const { quoted, dialect } = await resolveEngine(executor)
  const { index, condition, columns } = dialect.receiptsWithOutcome('delivered', ':destination')
  const sql = `SELECT /*+ INDEX(s ${index}) */ ${dialect.milliseconds('s.at', 'accepted_ms')}
    FROM ${quoted(schema)}.receipts s
    WHERE ${condition}
      AND s.at >= ${dialect.timestamp(':from_ms')}
    ORDER BY ${columns.join(', ')}
    LIMIT 1`

  const [row] = (await executor.execute({ sql, parameters: { destination, from_ms: fromMs }, repeatable: true })).rows
  return row === undefined ? null : integer(row, 'accepted_ms')
}

/** LIMIT forces one primary key lookup per sampled row, regardless of table statistics. */
function joinEvent(outbox: string): string {
  return `CROSS JOIN LATERAL (
      SELECT ${TRAITS}
      FROM ${outbox}.events e
      WHERE e.id = s.event_id
      LIMIT 1
    ) e`
}

function toEventTraits(row: SqlRow): EventTraits {
  return {
    eventType: text(row, 'event_type'),
    eventVersion: integer(row, 'event_version'),
    aggregateType: textOrNull(row, 'aggregate_type'),
    aggregateId: textOrNull(row, 'aggregate_id'),
    orderingKey: textOrNull(row, 'ordering_key'),
  }
}
