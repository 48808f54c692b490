import { ConfigurationError } from '../../core/model/errors.js'
import type { RecordedDestination } from '../../core/model/former-name.js'
import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import type { PlannedAction } from '../shared/engine-port.js'
import { readAllRows } from '../paging/large-results.js'
import { boolean, integerOrNull, text, textOrNull } from '../shared/row.js'

/** Lists current and former destinations. A name that only appears in events is not included. */
export async function readDestinations(
  executor: SqlExecutor,
  schema: string,
  options?: SqlCallOptions,
): Promise<readonly RecordedDestination[]> {
  const { quoted } = await resolveEngine(executor, options)
  const sql = `SELECT d.name, d.configured, d.target
    FROM ${quoted(schema)}.destinations d
    WHERE d.name <> ''
    ORDER BY d.name`

  const rows = await readAllRows(executor, { sql, repeatable: true }, ['name'], options)
  return rows.map((row) => ({
    name: text(row, 'name'),
    configured: boolean(row, 'configured'),
    target: textOrNull(row, 'target'),
  }))
}

/** What relays recorded about how fast a destination accepts events. */
export interface DestinationCapacity {
  readonly destination: string
  readonly maxPerSecond: number | null
  /** True while relays are backing off from a destination that's reachable but rejected all recent requests. */
  readonly rejectsAll: boolean
}

export async function readPaces(executor: SqlExecutor, schema: string): Promise<readonly DestinationCapacity[]> {
  const { quoted, dialect } = await resolveEngine(executor)
  const sql = `SELECT d.name, d.max_per_second, ${dialect.rejectsAll(schema, 'd')} AS rejects_all
    FROM ${quoted(schema)}.destinations d
    WHERE d.configured
    ORDER BY d.name`

  const { rows } = await executor.execute({ sql, repeatable: true })
  return rows.map((row) => ({
    destination: text(row, 'name'),
    maxPerSecond: integerOrNull(row, 'max_per_second'),
    rejectsAll: boolean(row, 'rejects_all'),
  }))
}

/** @throws ConfigurationError if the action sends events to a destination that no relay delivers to */
export async function requireConfigured(
  executor: SqlExecutor,
  schema: string,
  { action, filter: { to } }: PlannedAction,
  options?: SqlCallOptions,
): Promise<void> {
  if (action !== 'reroute' && to === undefined) {
    return
  }

  const names = (await readDestinations(executor, schema, options)).flatMap(({ name, configured }) =>
    configured ? [name] : [],
  )
  if (to !== undefined && names.includes(to)) {
    return
  }

  const problem = to === undefined ? 'to is required.' : `to is "${to}", which is not configured.`
  throw new ConfigurationError('to', `${problem} It must be one of ${names.join(', ')}`)
}
