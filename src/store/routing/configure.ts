import { ConfigurationError } from '../../core/model/errors.js'
import type { SqlCallOptions, SqlDatabase, SqlExecutor, SqlStatement } from '../../core/ports/index.js'
import { listRouteDestinations, type Routing } from '../../core/model/route.js'
import { resolveEngine } from '../engine.js'
import { executeAllReadCommitted, executeReadCommitted } from '../shared/read-committed.js'
import { countInPages, type PagingOptions, paginateQueue } from '../paging/keyset-pages.js'
import { detectEngineName } from '../shared/engine-name.js'
import type { KeysetPage } from '../shared/dialect.js'

const WAKE_BATCH_EVENTS = 50_000
const MAX_MYSQL_PATTERN_CHARS = 255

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
  executor: SqlExecutor | SqlDatabase,
  schema: string,
  { destinations, routes, targets = {} }: Routing,
  options?: PagingOptions,
): Promise<readonly StrandedEvents[]> {
  const rows = routes.map((route) => ({
    eventType: toLikePattern(route.eventType),
    to: listRouteDestinations(route),
    skips: route.onFailure === 'skip',
  }))
  if ((await detectEngineName(executor, options)) === 'mysql') {
    checkPatternLengths(rows)
  }

  const { quoted } = await resolveEngine(executor, options)
  const destinationRows = destinations.map((name) => ({ name, target: targets[name] }))
  await storeAndWake(executor, schema, JSON.stringify(destinationRows), JSON.stringify(rows), options)

  const configuredSql = `SELECT d.name FROM ${quoted(schema)}.destinations d WHERE d.configured`
  const stranded = await countInPages(
    executor,
    schema,
    `q.destination <> '' AND q.destination NOT IN (${configuredSql})`,
    options,
  )
  return [...stranded].map(([destination, events]) => ({ destination, events }))
}

function checkPatternLengths(routes: readonly { readonly eventType: string }[]): void {
  for (const [index, { eventType }] of routes.entries()) {
    const chars = Array.from(eventType).length
    if (chars <= MAX_MYSQL_PATTERN_CHARS) {
      continue
    }

    const field = `routes[${index}].eventType`
    const allowed = `at most ${MAX_MYSQL_PATTERN_CHARS} characters long on MySQL, where _, % and \\ count twice`
    throw new ConfigurationError(field, `${field} must be ${allowed}, but its length is ${chars}`)
  }
}

/**
 * Stores the routes and wakes the unrouted events so that relays try routing them again. Uses batches if there are
 * many.
 */
async function storeAndWake(
  executor: SqlExecutor | SqlDatabase,
  schema: string,
  destinations: string,
  routes: string,
  options?: PagingOptions,
): Promise<void> {
  const { operations } = await resolveEngine(executor, options)
  if ('begin' in executor && operations.configureInPages !== undefined) {
    const pages: KeysetPage[] = []
    for await (const page of paginateQueue(executor, schema, { pageRows: WAKE_BATCH_EVENTS, ...options })) {
      if (page !== undefined) {
        pages.push(page)
      }
    }
    if (pages.length > 0) {
      await executeAllReadCommitted(executor, operations.configureInPages(schema, destinations, routes, pages), options)
      return
    }
  }

  if ('begin' in executor) {
    await wakeUnroutedAhead(executor, schema, options)
  }
  await executeReadCommitted(executor, operations.configure(schema, destinations, routes), options)
}

/**
 * Wakes unrouted events in full batches to reduce the work for the statement that stores the routes. That statement
 * wakes any remaining events, so ordering doesn't depend on this step.
 *
 * The batches share one transaction. Otherwise, a relay would put them back to sleep using the old routes.
 */
async function wakeUnroutedAhead(database: SqlDatabase, schema: string, options?: PagingOptions): Promise<void> {
  const { operations } = await resolveEngine(database, options)
  if (operations.wakeUnrouted === undefined) {
    return
  }

  const batchEvents = options?.pageRows ?? WAKE_BATCH_EVENTS
  const isParkedSql = `q.destination = '' AND q.next_at IS NULL AND q.failed_at IS NULL`
  const sleepingEvents = (await countInPages(database, schema, isParkedSql, options)).get('') ?? 0
  if (sleepingEvents < batchEvents) {
    return
  }

  const transaction = await database.begin(options)
  try {
    for (let remainingEvents = sleepingEvents; remainingEvents >= batchEvents; remainingEvents -= batchEvents) {
      await transaction.execute(operations.wakeUnrouted(schema, batchEvents), options)
    }
    await transaction.commit(options)
  } catch (error) {
    await transaction.rollback()
    throw error
  }
}

/** Inserts a row for a new destination so that it can be paused before it's configured. */
export async function addDestinationRow(
  executor: SqlExecutor,
  schema: string,
  name: string,
  options?: SqlCallOptions,
): Promise<void> {
  const { quoted } = await resolveEngine(executor, options)
  const sql = `INSERT INTO ${quoted(schema)}.destinations (name, configured)
    SELECT :name, FALSE
    FROM ${quoted(schema)}.meta
    WHERE NOT EXISTS (SELECT 1 FROM ${quoted(schema)}.destinations d WHERE d.name = :existing)`
  await executor.execute({ sql, parameters: { name, existing: name }, repeatable: true }, options)
}

/** Replaces the digests that a relay process uses to detect configuration drift. */
export async function recordSettingDigests(
  executor: SqlExecutor,
  schema: string,
  digests: Readonly<Record<string, string>>,
  options?: SqlCallOptions,
): Promise<void> {
  const { quoted } = await resolveEngine(executor, options)
  const sql = `UPDATE ${quoted(schema)}.meta SET setting_digests = :digests`
  await executor.execute({ sql, parameters: { digests: JSON.stringify(digests) }, repeatable: true }, options)
}

/** Returns whether this is the statement that `recordSettingDigests` runs. */
export function overwritesSettingDigests({ sql }: SqlStatement): boolean {
  return sql.includes('SET setting_digests')
}

/** Returns whether the statement calls a procedure, as the `configure` and `wakeUnrouted` operations do on MySQL. */
export function isProcedureCall({ sql }: SqlStatement): boolean {
  return sql.startsWith('CALL ')
}

/** Converts a glob to a LIKE pattern. */
function toLikePattern(glob: string): string {
  return glob
    .replace(/[\\%_]/g, '\\$&')
    .replaceAll('*', '%')
    .replaceAll('?', '_')
}
