import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { destinationsOf, type Routing } from '../../core/model/route.js'
import { engineOf } from '../engine.js'
import { executeReadCommitted } from '../postgres/read-committed.js'
import { integer, text } from '../shared/row.js'

/** Counts the events at a destination that is not configured. No relay delivers them. */
export interface StrandedEvents {
  readonly destination: string
  readonly events: number
}

/**
 * Stores the destinations and routes of a deployment. Returns the unconfigured destinations that still hold events.
 *
 * @example
 * await configure(database, 'outbox', { destinations: ['bus'], routes: [{ eventType: '*', to: 'bus' }] })
 */
export async function configure(
  executor: SqlExecutor,
  schema: string,
  { destinations, routes, targets = {} }: Routing,
  options?: SqlCallOptions,
): Promise<readonly StrandedEvents[]> {
  const rows = routes.map((route) => ({
    eventType: likePattern(route.eventType),
    to: destinationsOf(route),
    skips: route.onFailure === 'skip',
  }))
  const { operations, quoted } = await engineOf(executor, options)
  const named = destinations.map((name) => ({ name, target: targets[name] }))
  await executeReadCommitted(executor, operations.configure(schema, JSON.stringify(named), JSON.stringify(rows)), options)
  const sql = `SELECT q.destination, COUNT(*) AS events
    FROM ${quoted(schema)}.queue q
    LEFT JOIN ${quoted(schema)}.destinations d ON d.name = q.destination
    WHERE d.configured IS NOT TRUE
      AND q.destination <> ''
    GROUP BY q.destination
    ORDER BY q.destination`
  const result = await executor.execute({ sql, repeatable: true }, options)
  return result.rows.map((row) => ({ destination: text(row, 'destination'), events: integer(row, 'events') }))
}

/** Gives a new destination its row, so that it can be paused before it is configured. */
export async function addDestinationRow(
  executor: SqlExecutor,
  schema: string,
  name: string,
  options?: SqlCallOptions,
): Promise<void> {
  const { quoted } = await engineOf(executor, options)
  const sql = `INSERT INTO ${quoted(schema)}.destinations (name, configured)
    SELECT :name, FALSE
    FROM ${quoted(schema)}.meta
    WHERE NOT EXISTS (SELECT 1 FROM ${quoted(schema)}.destinations d WHERE d.name = :existing)`
  await executor.execute({ sql, parameters: { name, existing: name }, repeatable: true }, options)
}

/** Converts a glob to a LIKE pattern. */
function likePattern(glob: string): string {
  return glob
    .replace(/[\\%_]/g, '\\$&')
    .replaceAll('*', '%')
    .replaceAll('?', '_')
}
