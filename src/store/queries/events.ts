import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { engineOf } from '../engine.js'
import type { EventSearch } from '../shared/engine-port.js'
import { readAllRows } from '../shared/large-results.js'
import { planSearch } from '../shared/list-searches.js'
import { text } from '../shared/row.js'
import { eventStatus, type EventStatus } from './status.js'

/**
 * Lists the matching events by the time of writing, with one row for each destination.
 *
 * @example
 * await listEvents(database, 'outbox', { status: 'failed', eventType: 'OrderCreated', limit: 20 })
 */
export async function listEvents(
  executor: SqlExecutor,
  schema: string,
  search: EventSearch,
  options?: SqlCallOptions,
): Promise<readonly EventStatus[]> {
  const { reports, quoted, dialect } = await engineOf(executor, options)
  const planned = await planSearch(
    quoted(schema),
    search,
    dialect,
    async (query) => (await executor.execute(query, options)).rows,
  )
  const statement = reports.list(schema, planned)
  return (await readAllRows(executor, statement, ['id', 'destination'], options)).map(eventStatus)
}

/** Returns those of the ids that the outbox knows. An event that was deleted by hand is still known while it is queued. */
export async function findEventIds(executor: SqlExecutor, schema: string, ids: readonly string[]): Promise<readonly string[]> {
  const { quoted, dialect } = await engineOf(executor)
  const sql = `SELECT CONCAT(e.id, '') AS id
    FROM ${quoted(schema)}.events e
    WHERE ${dialect.isListed('e.id', ':ids')}
    UNION
    SELECT CONCAT(q.event_id, '')
    FROM ${quoted(schema)}.queue q
    WHERE ${dialect.isListed('q.event_id', ':ids')}`
  const { rows } = await executor.execute({ sql, parameters: { ids: JSON.stringify(ids) }, repeatable: true })
  return rows.map((row) => text(row, 'id'))
}
