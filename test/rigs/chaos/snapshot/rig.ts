import { setTimeout as pause } from 'node:timers/promises'
import type { RunTools } from '../../../../scripts/support/cleanup.js'
import { waitOrWarn, waitFor } from '../../../../scripts/support/poll.js'
import { startRigStack, type RigStack } from '../../../support/load/stack.js'
import { deadlineAfter } from '../../../../src/platform/deadline.js'
import { systemClock } from '../../../../src/platform/system-clock.js'
import { queueArn } from '../../../../src/local/config/resources.js'
import { migrate } from '../../../../src/store/migrate/migrator.js'
import { configure } from '../../../../src/store/routing/configure.js'
import {
  Arrivals,
  coveredMs,
  judgeDeliveries,
  type Interval,
  type Delivery,
} from '../../../support/deliveries/judge.js'
import { chaosSql, holdSnapshot, type ServiceConnection } from '../engine/sql.js'
import { type ChaosOptions, openLog } from '../options.js'
import type { Verdict } from '../oracles.js'
import { createChaosRandom } from '../random.js'
import { prepareRelays, type Relays } from '../relays.js'
import { readResponses, type EventResponse } from '../responses.js'
import { addDeadRows, dumpAndRestore, hasFloor, readQueued, stepClockBack } from './database.js'
import { DESTINATION, MOVED_MARK, Service, type ExpectedEvent } from './service.js'
import { watchStalls } from './stalls.js'

type Options = Omit<ChaosOptions, 'scenario'>

const relay = {
  maxAttempts: 50,
  leaseSeconds: 8,
  passSeconds: 20,
  requestTimeoutMs: 3000,
  retryBaseMs: 100,
  retryCapMs: 500,
} as const
const config = { relay, destinations: { [DESTINATION]: { type: 'sqs', queueArn: queueArn(DESTINATION) } } } as const
/** A floor delays an event by up to three seconds. The rest is for its delivery, and a margin. */
const ALLOWED_MS = 6000
/** The step is much longer than any wait that is allowed, so a floor that lasts for it is noticed. */
const CLOCK_STEP_SECONDS = 15
/** The events of a killed relay wait for its lease, and for a claim that notices this. */
const TAKEOVER_MS = relay.leaseSeconds * 1000 + 1000
const ROUTE_INTERVAL_MS = 7000
/**
 * Real deliveries leave dead rows in every key, and imitated ones make the queue slow enough for floors on both
 * engines.
 */
const BURST_EVENTS = 2000
const DEAD_ROWS = 60_000
const TIMEOUT_SECONDS = 120

/** An interval when events with these IDs or keys couldn't be delivered, regardless of floors. */
interface Delay extends Interval {
  readonly names: ReadonlySet<string>
}

const getEventName = ({ id, kind }: ExpectedEvent): string => (kind === 'replay' ? `${id} (replay)` : id)

/**
 * Runs the `snapshot` scenario, which tries every way to put an event below a floor while an old snapshot retains dead
 * rows.
 */
export async function runSnapshot(options: Options, tools: RunTools): Promise<Verdict> {
  const { seed, seconds, relays, engine, runtime } = options
  tools.say(`seed ${seed}, ${seconds} s, ${relays} relays (${runtime}), snapshot, ${engine}: starting a stack`)
  const run = new SnapshotRun(options, tools)
  await run.start()

  const stop = new AbortController()
  const startMs = Date.now()
  const [stalls] = await Promise.all([
    watchStalls(stop.signal, () => run.sample()),
    run.play().finally(() => stop.abort()),
  ])
  return run.judge({ fromMs: startMs, toMs: Date.now() }, stalls)
}

class SnapshotRun {
  readonly #arrivals = new Arrivals()
  readonly #rejectionsMs = new Map<string, number[]>()
  readonly #services: Service[] = []
  readonly #delays: Delay[] = []
  /** When each event type got its route. */
  readonly #routedMs = new Map<string, number>()
  /** Whether floors were in use, at each sample that was taken while the services wrote under the snapshot. */
  readonly #floorSamples: boolean[] = []
  readonly #log: (line: string) => void
  #isSampling = false
  #rigStack!: RigStack
  #relays!: Relays
  #admin!: ServiceConnection
  #sampler!: ServiceConnection

  constructor(
    private readonly options: Options,
    private readonly tools: RunTools,
  ) {
    this.#log = openLog(options.logFile)
  }

  async start(): Promise<void> {
    const { seed, engine, runtime, relays, writers } = this.options
    this.#rigStack = await startRigStack(this.tools, {
      relays: 0,
      engine,
      config: { ...config, routes: [{ eventType: 'OrderCreated', to: DESTINATION }] },
      // The stack's own monitor and cleanup must not run during the restore.
      periods: { monitor: 86_400, cleanup: 86_400 },
      onExchange: (exchange) => readResponses(exchange, Date.now()).forEach((response) => this.#record(response)),
    })

    const { stack, database } = this.#rigStack
    this.#admin = await this.#connect()
    this.#sampler = await this.#connect()

    const plain = { sql: chaosSql[engine], query: this.#admin.query }
    const clockShiftsMs = Array.from({ length: relays }, () => 0)
    this.#relays = await prepareRelays({ runtime, stack, plain, config, clockShiftsMs, log: this.#log }, this.tools)

    for (let number = 0; number < writers; number++) {
      const serviceOptions = {
        name: `service-${number}`,
        random: createChaosRandom(seed, 'service', number),
        connection: await this.#connect(),
      }
      this.#services.push(
        new Service({ ...serviceOptions, database, arrivals: this.#arrivals, unroutedType: () => this.#unroutedType }),
      )
    }
    await this.#startRelays()
  }

  async play(): Promise<void> {
    let release = await this.#writeUnderSnapshot()

    this.#reportProgress('killing the relays, and restoring a dump that has a backlog and floors')
    const killedMs = Date.now()
    await Promise.all([this.#write(2000), pause(500).then(() => this.#relays.fleet.stop())])
    await release()

    const names = await readQueued(this.#admin)
    await dumpAndRestore(this.options.engine, this.#rigStack.stack.description.databaseUrl)
    await migrate(this.#rigStack.database, {
      schema: 'outbox',
      clock: systemClock,
      deadline: deadlineAfter(systemClock, 180_000),
    })

    await this.#startRelays()
    this.#delays.push({ names, fromMs: killedMs, toMs: Date.now() + TAKEOVER_MS })
    await this.#write(3000)
    await this.#drain()

    release = await this.#writeUnderSnapshot()
    this.#reportProgress('releasing the snapshot')
    await Promise.all([this.#write(3000), pause(500).then(release)])
    await this.#drain()

    for (const service of this.#services) {
      await service.reroute()
    }
    await this.#drain()
  }

  async sample(): Promise<void> {
    if (this.#isSampling) {
      this.#floorSamples.push(await hasFloor(this.#sampler, DESTINATION))
    } else {
      await this.#sampler.query('SELECT 1')
    }
  }

  async judge(runInterval: Interval, stalls: readonly Interval[]): Promise<Verdict> {
    const events = this.#services.flatMap(({ expected }) => expected)
    const rejectionsMs = this.#rejectionsByKey(events)
    const entries = events.map((event) =>
      this.#toDelivery(event, rejectionsMs.get(event.key ?? getEventName(event)) ?? []),
    )
    const verdict = judgeDeliveries(entries, { uncounted: stalls, untilMs: runInterval.toMs })
    const { longestWaitMs: withStallsMs } = judgeDeliveries(entries, { untilMs: runInterval.toMs }).waits

    const count = (kind: ExpectedEvent['kind']): number => events.filter((event) => event.kind === kind).length
    const covered = {
      lateCommits: count('late-commit'),
      replays: count('replay'),
      rerouted: count('rerouted'),
      routedLater: count('unrouted'),
    }

    const stuck = (await this.#admin.query('SELECT 1 FROM outbox.queue')).length
    const floorsPercent = Math.round((100 * this.#floorSamples.filter(Boolean).length) / this.#floorSamples.length)
    const stalledPercent = Math.round((100 * coveredMs(runInterval, stalls)) / (runInterval.toMs - runInterval.fromMs))
    return {
      figures: { ...verdict.figures, stuck, ...verdict.waits, withStallsMs, ...covered, floorsPercent, stalledPercent },
      violations: [
        ...(floorsPercent < 50
          ? [`floors were in use for only ${floorsPercent} % of the time under the snapshot`]
          : []),
        ...Object.entries(covered).flatMap(([name, value]) =>
          value === 0 ? [`${name} is 0, so the run is too short`] : [],
        ),
        ...this.#relays.crashes,
        ...(stuck > 0 ? [`stuck: ${stuck} events`] : []),
        ...verdict.violations,
      ],
    }
  }

  /**
   * Takes a snapshot, piles up dead rows, and lets the services write for half of the run. Returns the snapshot's
   * release.
   */
  async #writeUnderSnapshot(): Promise<() => Promise<void>> {
    const { engine, seconds } = this.options
    const release = await holdSnapshot(engine, this.#rigStack.stack.description.databaseUrl, this.tools)
    this.#reportProgress('piling up dead rows under a snapshot')
    for (const service of this.#services) {
      await service.writeBurst(Math.ceil(BURST_EVENTS / this.#services.length))
    }
    await this.#drain()
    await addDeadRows(engine, this.#admin, DESTINATION, DEAD_ROWS)

    this.#reportProgress('writing, with a clock that steps back')
    const stepClock = async (): Promise<void> => {
      await pause((seconds * 1000) / 6)
      const fromMs = Date.now()
      const names = await stepClockBack(engine, this.#admin, CLOCK_STEP_SECONDS)
      this.#log(`the clock stepped back while these were queued: ${[...names].join(' ')}`)
      this.#delays.push({ names, fromMs, toMs: Date.now() + CLOCK_STEP_SECONDS * 1000 })
    }
    this.#isSampling = true
    await Promise.all([this.#write((seconds * 1000) / 2), stepClock()])
    this.#isSampling = false
    return release
  }

  /**
   * Lets the services write for this time, while deployments add routes. Some events are rejected, which parks their
   * keys.
   */
  async #write(ms: number): Promise<void> {
    const { faults } = this.#rigStack.stack
    const reject = { service: 'sqs', fault: { kind: 'entry-error', code: 'InternalError' } } as const
    const rules = [
      { ...reject, rate: 0.5, match: MOVED_MARK },
      { ...reject, rate: 0.02 },
    ]
    faults.set({ seed: this.options.seed, rules })

    const signal = AbortSignal.timeout(ms)
    const deploy = async (): Promise<void> => {
      while (await pause(ROUTE_INTERVAL_MS, true, { signal }).catch(() => false)) {
        await this.#addRoute()
      }
    }
    await Promise.all([deploy(), ...this.#services.map((service) => service.run(signal))])
    await this.#addRoute()
    faults.clear()
  }

  get #unroutedType(): string {
    return `Unrouted${this.#routedMs.size}`
  }

  async #addRoute(): Promise<void> {
    const type = this.#unroutedType
    const routes = [...this.#routedMs.keys(), type].map((eventType) => ({ eventType, to: DESTINATION }))
    await configure(this.#rigStack.database, 'outbox', { destinations: [DESTINATION], routes })
    this.#routedMs.set(type, Date.now())
  }

  /**
   * A rejected event delays its entire key, but the judge only tracks order within one type and ignores replays.
   * Rejections of an event without a key are stored under the event's name.
   */
  #rejectionsByKey(events: readonly ExpectedEvent[]): Map<string, number[]> {
    const byKey = new Map<string, number[]>()
    for (const event of events) {
      const key = event.key ?? getEventName(event)
      byKey.set(key, [...(byKey.get(key) ?? []), ...(this.#rejectionsMs.get(getEventName(event)) ?? [])])
    }
    return byKey
  }

  #toDelivery(event: ExpectedEvent, rejectionsMs: readonly number[]): Delivery {
    const { id, key, type, kind, committedMs } = event
    const name = getEventName(event)
    const excuses = [
      ...this.#delays.filter(({ names }) => names.has(id) || (key !== null && names.has(key))),
      ...rejectionsMs.map((atMs) => ({ fromMs: atMs, toMs: atMs + relay.retryCapMs })),
    ]
    // An event without a route is due when it gets one. It keeps its order only against events of its own type.
    const dueMs = Math.max(committedMs, this.#routedMs.get(type) ?? 0)
    return {
      id: name,
      destination: DESTINATION,
      key: key === null || kind === 'replay' ? null : `${key} (${type})`,
      arrival: this.#arrivals.of(name, DESTINATION),
      limit: kind === 'burst' ? undefined : { committedMs: dueMs, allowedMs: ALLOWED_MS, excuses },
    }
  }

  #record({ eventId, isReplay, kind, atMs }: EventResponse): void {
    const name = isReplay === true ? `${eventId} (replay)` : eventId
    this.#log(`${kind} ${name}`)
    if (kind === 'accepted') {
      this.#arrivals.record(name, DESTINATION, atMs)
    } else {
      this.#rejectionsMs.set(name, [...(this.#rejectionsMs.get(name) ?? []), atMs])
    }
  }

  /** Waits until the queues hold only the events that an operator has yet to reroute. */
  async #drain(): Promise<void> {
    const sql = `SELECT 1 FROM outbox.queue WHERE destination IN ('', '${DESTINATION}') LIMIT 1`
    await waitOrWarn('an empty queue', TIMEOUT_SECONDS, async () => (await this.#admin.query(sql)).length === 0)
  }

  async #startRelays(): Promise<void> {
    const countPasses = async (): Promise<number> =>
      (await this.#admin.query("SELECT 1 FROM outbox.passes WHERE kind = 'relay'")).length
    const passes = (await countPasses()) + this.options.relays
    this.#relays.fleet.start()
    await waitFor('the start of the relays', { seconds: TIMEOUT_SECONDS }, async () => (await countPasses()) >= passes)
  }

  async #connect(): Promise<ServiceConnection> {
    const connection = await chaosSql[this.options.engine].connect(this.#rigStack.stack.description.databaseUrl)
    this.tools.atEnd(() => connection.end())
    return connection
  }

  #reportProgress(line: string): void {
    this.#log(line)
    this.tools.say(line)
  }
}
