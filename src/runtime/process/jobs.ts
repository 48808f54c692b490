import { longestRequestTimeoutMs } from '../../config/destinations.js'
import type { ProcessSettings } from '../../config/file/process-config.js'
import type { Backlog } from '../../core/model/backlog.js'
import { toExpectedConsumers } from '../../core/model/consumer-declaration.js'
import { databaseRoles } from '../../core/model/database-user.js'
import { SqlError } from '../../core/model/errors.js'
import type { DatabaseOptions } from '../../db/open-database.js'
import { preflightDestinations } from '../../destinations/publishers.js'
import { type Deadline, deadlineAfter, unlessStopped } from '../../platform/deadline.js'
import { systemClock, systemRandom } from '../../platform/system-clock.js'
import { explainMissingRoles } from '../../store/meta/privilege-advice.js'
import { readRecordedRouting, readSettingDigests, type RecordedRouting } from '../../store/routing/recorded-routing.js'
import { isPermissionDenied } from '../../store/shared/check-schema.js'
import { RelayTracing } from '../../telemetry/tracing/relay-tracing.js'
import { createCleanup } from '../cleanup.js'
import type { JobRun } from '../job.js'
import { createMonitor } from '../monitor.js'
import { openOutbox, type OutboxHandle } from '../outbox.js'
import { createRelay, END_OF_PASS_MS } from '../relay.js'
import { findConsumerDrift, findDrift, findRoutingDrift, findSettingDrift, type RoutingDifference } from './drift.js'
import { Health } from './health.js'
import { countWaiting, findObstacles, isWorthWaiting, type Leftovers } from './leftovers.js'
import type { ProcessTelemetry } from './telemetry.js'

const CLEANUP_TIMEOUT_MS = 300_000
/** A long-running relay reports an unreachable database after this time and retries. */
const CONNECT_TIMEOUT_MS = 10_000
/** With `once`, how often to check for events that another relay was holding. */
const RECHECK_MS = 1000

export interface ProcessSignals {
  /** No work starts after this signal. */
  readonly stop: AbortSignal
  /** No database call is sent or retried after this signal. */
  readonly closed: AbortSignal
}

/**
 * Runs the jobs on one shared connection pool. As in Lambda, each run checks the schema and has an ID and a deadline.
 */
export class ProcessJobs {
  readonly health: Health
  /** The relay run in progress, if any. The process only has claimed events while this is set. */
  passInFlight: Promise<unknown> | undefined
  readonly #outbox: OutboxHandle
  readonly #relay: ReturnType<typeof createRelay>
  readonly #tracing: RelayTracing
  readonly #timeoutMs: number
  /** The start time, if running with `once`. */
  #drainStartedMs: number | undefined
  #leftovers: Leftovers = { backlogs: [], runSeconds: Infinity }
  #obstacles: readonly string[] = []
  #drift: ReadonlySet<string> = new Set()

  constructor(
    connection: DatabaseOptions,
    private readonly settings: ProcessSettings,
    private readonly telemetry: ProcessTelemetry,
    private readonly signals: ProcessSignals,
  ) {
    this.health = new Health(systemClock, longestRequestTimeoutMs(settings), signals.stop)
    this.#outbox = openOutbox(connection, settings, telemetry)
    this.#tracing = new RelayTracing(settings, telemetry, systemClock)
    const store = this.health.watch(this.#outbox.store)
    this.#relay = createRelay({ ...this.#outbox, store, settings, telemetry }, this.#tracing)
    this.#timeoutMs = connection.defaultDeadlineMs ?? 60_000
  }

  /** Counts the undelivered events at the monitor's last measurement. */
  get waiting(): number {
    return countWaiting(this.#leftovers)
  }

  /** Delivery problems that the backlog doesn't show, as of the monitor's last measurement. */
  get obstacles(): readonly string[] {
    return this.#obstacles
  }

  /** Throws if a destination cannot work in this process. It does not use the network. */
  preflight(): Promise<void> {
    const { settings } = this
    return preflightDestinations({
      ...settings,
      source: settings.source ?? settings.installation,
      store: this.#outbox.store,
    })
  }

  /**
   * Runs the relay once. Runs must not overlap, or a crash caused by a poison event would implicate the other run's
   * events.
   */
  async relay(): Promise<void> {
    await this.#checkSchema(Math.min(CONNECT_TIMEOUT_MS, this.#timeoutMs))
    await this.#runPass({ drain: false })
  }

  /** Delivers due events. Waits up to the timeout for events held by another relay, which might have crashed. */
  async drain(): Promise<void> {
    this.#drainStartedMs = systemClock.nowMs()
    await this.#passUntilIdle()

    const waitDeadline = deadlineAfter(systemClock, this.#timeoutMs)
    while (waitDeadline.remainingMs() > 0) {
      const runSeconds = this.#runSeconds()
      const backlogs = this.#filterServedBacklogs(await this.#outbox.store.backlog(this.#createRun(this.#timeoutMs)))
      if (!isWorthWaiting({ backlogs, runSeconds })) {
        return
      }
      await systemClock.sleep(RECHECK_MS, this.signals.stop)
      await this.#passUntilIdle()
    }
  }

  /** Runs cleanup passes until no event is past retention. */
  async cleanup(): Promise<void> {
    for (let isBehind = true; isBehind;) {
      isBehind = await this.telemetry.replaceGauges('cleanup', async (telemetry) => {
        await this.#checkSchema()
        const cleanup = createCleanup({ ...this.#outbox, settings: this.settings, telemetry })
        return (await cleanup(this.#createRun(CLEANUP_TIMEOUT_MS))).behind
      })
    }
  }

  /** Measures the backlog and logs each new difference between the configuration and the database. */
  async monitor(): Promise<void> {
    const { settings } = this
    const runSeconds = this.#runSeconds()
    const watchedConsumers = Object.keys(settings.expectedConsumers?.consumers ?? {})
    const backlogs = await this.telemetry.replaceGauges('monitor', async (telemetry) => {
      await this.#checkSchema()
      const monitor = createMonitor({ ...this.#outbox, settings: { ...settings, watchedConsumers }, telemetry })
      return monitor(this.#createRun(this.#timeoutMs))
    })

    const names = Object.keys(settings.destinations)
    const unmigrated = names.filter(
      (name) => !backlogs.some((backlog) => backlog.configured && backlog.destination === name),
    )
    // If any destination isn't migrated yet, count all backlogs. It may have been renamed, leaving its events under the
    // old name.
    this.#leftovers = { runSeconds, backlogs: unmigrated.length > 0 ? backlogs : this.#filterServedBacklogs(backlogs) }

    const isSlotDown = this.telemetry.measured('ReplicationSlotDown') > 0
    const slot = isSlotDown ? await this.#outbox.store.replicationSlot(this.#createRun(this.#timeoutMs)) : null
    this.#obstacles = findObstacles(unmigrated.length === names.length, (name) => this.telemetry.measured(name), slot)

    const digests = await readSettingDigests(this.#outbox.database, settings.schema, this.#createRun(this.#timeoutMs))
    const differences = [
      ...[...findDrift(settings.destinations, backlogs)].map(([destination, problem]) => ({ destination, problem })),
      ...findRoutingDrift(settings, await this.#readRouting()),
      ...findSettingDrift(settings, digests),
      ...(await this.#findConsumerDrift()),
    ]

    this.#logNewDrift(differences)
  }

  /** Compares only declared consumers because a stack's monitor may check those that this file omits. */
  async #findConsumerDrift(): Promise<readonly RoutingDifference[]> {
    const { expectedConsumers } = this.settings
    if (expectedConsumers === null) {
      return []
    }

    const declaration = await this.#outbox.store.readConsumerDeclaration(this.#createRun(this.#timeoutMs))
    return findConsumerDrift(expectedConsumers, toExpectedConsumers(declaration))
  }

  #logNewDrift(differences: readonly RoutingDifference[]): void {
    for (const difference of differences) {
      if (!this.#drift.has(JSON.stringify(difference))) {
        this.telemetry.log('configuration-drift', { ...difference })
      }
    }
    this.#drift = new Set(differences.map((difference) => JSON.stringify(difference)))
  }

  /** Rethrows a job's error, adding the GRANT statement for any missing roles. */
  explain(error: unknown): Promise<never> {
    const { deadline } = this.#createRun(CONNECT_TIMEOUT_MS)
    const roles = [databaseRoles.relay, databaseRoles.cleanup, databaseRoles.monitor]
    return explainMissingRoles(
      error,
      { database: this.#outbox.database, schema: this.settings.schema, deadline },
      roles,
    )
  }

  /** Exports the remaining spans, waiting up to one second. */
  closeTracing(): Promise<void> {
    return this.#tracing.close()
  }

  close(): Promise<void> {
    return this.#outbox.database.close()
  }

  /** Repeats until a run finishes early, which means that nothing is due. */
  async #passUntilIdle(): Promise<void> {
    let passDeadline: Deadline
    do {
      await this.#checkSchema()
      passDeadline = deadlineAfter(systemClock, this.settings.passSeconds * 1000)
      await this.#runPass({ drain: true })
    } while (passDeadline.remainingMs() <= 0)
  }

  #runSeconds(): number {
    return (systemClock.nowMs() - (this.#drainStartedMs ?? -Infinity)) / 1000
  }

  /** Excludes destinations served by other relays. */
  #filterServedBacklogs(backlogs: readonly Backlog[]): readonly Backlog[] {
    return backlogs.filter(
      ({ configured, destination }) => !configured || Object.hasOwn(this.settings.destinations, destination),
    )
  }

  /** Returns null if the user has a custom role that can't read the routes. */
  async #readRouting(): Promise<RecordedRouting | null> {
    try {
      return await readRecordedRouting(this.#outbox.database, this.settings.schema, this.#createRun(this.#timeoutMs))
    } catch (error) {
      if (error instanceof SqlError && isPermissionDenied(error)) {
        return null
      }
      throw error
    }
  }

  async #runPass({ drain }: { readonly drain: boolean }): Promise<void> {
    const { passSeconds, leaseSeconds } = this.settings
    const lastRequestMs = Math.max(leaseSeconds * 1000, longestRequestTimeoutMs(this.settings))
    const run = this.#createRun(passSeconds * 1000 + lastRequestMs + END_OF_PASS_MS)

    // Reset the gauge because a run emits it only when destinations are missing.
    this.telemetry.metric('DestinationsMissing', 0)
    this.health.passDeadline = run.deadline
    this.passInFlight = this.#relay({ ...run, drain, account: undefined })

    try {
      await this.passInFlight
    } finally {
      this.health.passDeadline = undefined
      this.passInFlight = undefined
    }
  }

  /** Checks the schema. Also throws during shutdown to prevent new runs from starting. */
  async #checkSchema(timeoutMs = this.#timeoutMs): Promise<void> {
    await this.#outbox.requireSchema(unlessStopped(deadlineAfter(systemClock, timeoutMs), this.signals.stop))
    this.signals.stop.throwIfAborted()
  }

  #createRun(timeoutMs: number): JobRun {
    const { stop, closed } = this.signals
    return { id: systemRandom.uuid(), deadline: unlessStopped(deadlineAfter(systemClock, timeoutMs), closed), stop }
  }
}
