import type { SqlDatabase } from '../../core/ports/index.js'
import { deadlineAfter } from '../../platform/deadline.js'
import { systemClock } from '../../platform/system-clock.js'
import { resolveEngine } from '../../store/engine.js'
import { readMeta } from '../../store/meta/meta.js'
import { explainMissingRoles } from '../../store/meta/privilege-advice.js'
import { readRoleNames } from '../../store/migrate/users.js'
import { readDatabaseNowMs, readLogin, readQueueHealth } from '../../store/monitor/doctor.js'
import { schemaVersion } from '../../store/shared/check-schema.js'
import { countLostEvents } from '../actions/lost-events.js'
import { type DeliveryState, readDeliveryState } from './delivery-state.js'
import { diagnoseSchema, type SchemaDiagnosis } from './schema.js'

export interface HealthRequest {
  readonly schema: string
  readonly timeoutMs: number
  /** The installation that should serve the outbox. If absent, any installation passes. */
  readonly installation?: string | undefined
  /** Queues lost events and returns how many. Runs just before the `lost` check. */
  readonly repair?: (() => Promise<number>) | undefined
}

/** The measurements and outcome of one check. The names appear in `outbox doctor --json` output. */
export type HealthResult = { readonly ok: boolean } & (
  | { readonly name: 'database'; readonly latencyMs: number }
  | ({ readonly name: 'schema' } & SchemaDiagnosis)
  | { readonly name: 'installation'; readonly actual: string | null; readonly expected: string | null }
  | { readonly name: 'rights'; readonly user: string; readonly roles: readonly string[]; readonly grantSql: string }
  | { readonly name: 'clock'; readonly skewMs: number }
  | { readonly name: 'trigger'; readonly fix: string }
  /** `events` is null if row-level security hides events from the user. */
  | { readonly name: 'orphans'; readonly events: number | null }
  | { readonly name: 'vacuum'; readonly oldestTransactionSeconds: number; readonly deadRows: number }
  /** `events` is null if a MySQL outbox is missing this release's routine for counting and queuing lost events. */
  | { readonly name: 'lost'; readonly events: number | null; readonly repaired: number }
)

/** Holds the completed checks, and either the state of deliveries or the error that stopped the remaining checks. */
export type HealthReport = { readonly results: readonly HealthResult[] } & (
  | { readonly deliveries: DeliveryState }
  | { readonly stoppedAt: HealthResult['name'] | 'deliveries'; readonly error: unknown }
)

const MAX_TRANSACTION_SECONDS = 600
/** The maximum clock skew between this machine and the database. A smaller difference could just be a slow response. */
const MAX_SKEW_MS = 10_000
/** `runChecks` yields its results in this order, so an error belongs to the first check without a result. */
const checkOrder = [
  'database',
  'schema',
  'installation',
  'rights',
  'clock',
  'trigger',
  'orphans',
  'vacuum',
  'lost',
] as const

/** Runs the `outbox doctor` checks. Errors are included in the report to preserve earlier results. */
export async function checkHealth(database: SqlDatabase, request: HealthRequest): Promise<HealthReport> {
  const results: HealthResult[] = []
  try {
    for await (const result of runChecks(database, request)) {
      results.push(result)
    }
    return { results, deliveries: await readDeliveryState(database, request.schema) }
  } catch (cause) {
    const error = await explainMissingRoles(cause, { database, schema: request.schema }, ['outbox_operator']).catch(
      () => cause,
    )
    const isLastCheckDone = results.at(-1)?.name === checkOrder.at(-1)
    const unfinishedCheck = isLastCheckDone ? undefined : checkOrder[results.length]
    return { results, stoppedAt: unfinishedCheck ?? 'deliveries', error }
  }
}

async function* runChecks(database: SqlDatabase, request: HealthRequest): AsyncGenerator<HealthResult> {
  const { schema } = request
  yield { name: 'database', ok: true, latencyMs: (await ping(database)).latencyMs }

  const context = { database, schema, clock: systemClock, deadline: deadlineAfter(systemClock, request.timeoutMs) }
  const meta = await readMeta(database, schema)
  yield { name: 'schema', ...(await diagnoseSchema(context, meta)) }

  const actual = meta.installation
  const expected = request.installation ?? actual
  yield { name: 'installation', ok: actual !== null && actual === expected, actual, expected }

  const { reports, migration } = await resolveEngine(database)
  const { user, host, roles, mayOperate } = await readLogin(database, schema)
  const grantSql = migration.grantRole((await readRoleNames(context)).operator, user, host)
  yield { name: 'rights', ok: mayOperate, user, roles, grantSql }

  // Ping again because the first ping may have waited for the cluster to resume, which would look like clock skew.
  const { skewMs } = await ping(database)
  yield { name: 'clock', ok: Math.abs(skewMs) <= MAX_SKEW_MS, skewMs }

  // The remaining checks and the repair need this release's routines.
  if (meta.schemaVersion < schemaVersion) {
    yield { name: 'lost', ok: request.repair === undefined, events: null, repaired: 0 }
    return
  }

  const { triggerOn, orphans, oldestTransactionSeconds, deadRows } = await readQueueHealth(database, schema)
  yield { name: 'trigger', ok: triggerOn, fix: reports.getFixes(schema).trigger }
  yield { name: 'orphans', ok: orphans === null || orphans === 0, events: orphans }
  yield { name: 'vacuum', ok: oldestTransactionSeconds <= MAX_TRANSACTION_SECONDS, oldestTransactionSeconds, deadRows }

  const repaired = (await request.repair?.()) ?? 0
  const lost = await countLostEvents(database, schema)
  yield { name: 'lost', ok: lost === 0, events: lost, repaired }
}

/** Measures one round trip, and how far the database's clock is ahead of this machine's. */
async function ping(database: SqlDatabase): Promise<{ readonly latencyMs: number; readonly skewMs: number }> {
  const sentMs = Date.now()
  const databaseMs = await readDatabaseNowMs(database)
  const receivedMs = Date.now()
  return { latencyMs: receivedMs - sentMs, skewMs: Math.round(databaseMs - (sentMs + receivedMs) / 2) }
}
