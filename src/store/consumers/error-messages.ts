// Reads consumers' error messages. They're as private as a payload, so call this only after an audited payload read.
import type { SqlExecutor } from '../../core/ports/index.js'
import { text } from '../shared/row.js'
import { createQuery } from './query.js'

export interface ErrorMessage {
  readonly consumer: string
  readonly errorCode: string
  readonly message: string
}

/** Returns the stored message of each failure of an event, oldest first. */
export async function readErrorMessages(
  executor: SqlExecutor,
  schema: string,
  id: string,
): Promise<readonly ErrorMessage[]> {
  const { outbox, dialect, bind, read } = await createQuery(executor, schema)
  const sql = `SELECT f.consumer, f.replay_id, f.error_code, f.message
    FROM ${outbox}.consumer_failures f
    WHERE f.event_id = ${dialect.eventId(bind(id))} AND f.message IS NOT NULL
    ORDER BY f.last_at, f.consumer, f.replay_id`

  const rows = await read(sql, ['consumer', 'replay_id'])
  return rows.map((row) => ({
    consumer: text(row, 'consumer'),
    errorCode: text(row, 'error_code'),
    message: text(row, 'message'),
  }))
}
