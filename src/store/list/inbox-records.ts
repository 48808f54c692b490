import { SqlError } from '../../core/model/errors.js'
import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { engineOf } from '../engine.js'
import { readAllRows } from '../paging/large-results.js'
import { isPermissionDenied } from '../shared/check-schema.js'
import { integer, text, textOrNull } from '../shared/row.js'

/** Says that a consumer has committed an event's effect. */
export interface Handling {
  /** This is null for the inbox without a name. */
  readonly consumer: string | null
  /** The consumer took this time before its effect, so it may be earlier than the relay's receipt. */
  readonly atMs: number
  /** This is set if a replay with `--again` has repeated the effect. */
  readonly replayId: string | null
}

/** What the inbox in the outbox's own schema knows of an event. Consumers may also keep their records elsewhere. */
export interface InboxView {
  readonly access: 'readable' | 'absent' | 'denied' | 'failed'
  /** The database's error, if the access was denied or has failed. */
  readonly error: string | null
  /** The oldest record comes first. */
  readonly handled: readonly Handling[]
}

/** A lookup returns at most this many records of one consumer, which has one for each replay with `--again`. */
const MAX_RECORDS = 1000

/** Reads an event's records. The inbox may belong to another user, so a database error is a part of the result. */
export async function readInbox(executor: SqlExecutor, schema: string, id: string, options?: SqlCallOptions): Promise<InboxView> {
  const { quoted, dialect, migration } = await engineOf(executor, options)
  const outbox = quoted(schema)
  const columns = `i.replay_id, ${dialect.milliseconds('i.handled_at', 'at_ms')}`
  const queries = {
    // The primary key begins with the consumer. The limit keeps this one lookup for each, where a join could read the whole table.
    inbox_events: `SELECT c.consumer, ${columns}
      FROM (${dialect.consumers(outbox)}) c
      CROSS JOIN LATERAL (
        SELECT /*+ INDEX(r PRIMARY) */ r.replay_id, r.handled_at
        FROM ${outbox}.inbox_events r
        WHERE r.consumer = c.consumer AND r.event_id = :id
        ORDER BY r.replay_id
        LIMIT ${MAX_RECORDS}
      ) i
      ORDER BY c.consumer, i.replay_id`,
    inbox: `SELECT NULL AS consumer, ${columns} FROM ${outbox}.inbox i WHERE i.event_id = :id ORDER BY i.replay_id`,
  }
  // A query of a missing table would put an error into the server's log at each refresh of the console.
  const tables = (await executor.execute(migration.tables(schema), options)).rows.map((row) => text(row, 'name'))
  const found = Object.entries(queries).filter(([table]) => tables.includes(table))
  const handled: Handling[] = []
  let outcome: Omit<InboxView, 'handled'> = { access: found.length === 0 ? 'absent' : 'readable', error: null }
  for (const [, sql] of found) {
    try {
      const statement = { sql, parameters: { id }, repeatable: true }
      for (const row of await readAllRows(executor, statement, ['consumer', 'replay_id'], options)) {
        const replayId = text(row, 'replay_id') || null
        handled.push({ consumer: textOrNull(row, 'consumer'), atMs: integer(row, 'at_ms'), replayId })
      }
    } catch (error) {
      if (!(error instanceof SqlError)) throw error
      outcome = { access: isPermissionDenied(error) ? 'denied' : 'failed', error: error.message }
    }
  }
  return { ...outcome, handled: handled.toSorted((a, b) => a.atMs - b.atMs) }
}
