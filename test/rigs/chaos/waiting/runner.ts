import { randomUUID } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import { until } from '../../../../bench/support/stack.js'
import type { Interval } from '../../ledger/ledger.js'
import type { EventResponse } from '../responses.js'
import type { Fleet } from '../fleet.js'
import type { ChaosDatabase } from '../evidence.js'
import type { TimedAction } from '../schedule.js'
import type { Kill, WaitEvidence, WrittenEvent } from './verdict.js'
import type { OutageKind, PlannedEvent, WaitingPlan } from './plan.js'
import { REJECTED_MARK, type Webhooks } from './webhooks.js'

/** The faults outlast the writes by this time, so that the last events can be late too. */
const TAIL_MS = 6000
const START_SECONDS = 180

export interface PlanRunnerOptions {
  readonly webhooks: Webhooks
  readonly fleet: Fleet
  readonly relays: number
  readonly plain: ChaosDatabase
  /** This list grows as the destinations respond. */
  readonly responses: readonly EventResponse[]
  readonly note: (line: string) => void
}

/** Carries out a plan one step after the other, and records when each write and each fault really happened. */
export class PlanRunner {
  readonly events: WrittenEvent[] = []
  readonly kills: Kill[] = []
  readonly outages: WaitEvidence['outages'][number][] = []
  /** No relay was running at these times. The plan waits meanwhile, so a slow start takes no fault out of the run. */
  readonly downtimes: Interval[] = []
  #outageFromMs = 0

  constructor(private readonly options: PlanRunnerOptions) {}

  async startRelays(): Promise<void> {
    this.options.fleet.start()
    await this.#awaitRelays(0)
  }

  async play({ writes, latencies, outages, kills }: WaitingPlan): Promise<void> {
    const actions: TimedAction[] = [
      ...writes.map(({ atMs, events }) => ({ atMs, act: () => this.#write(events) })),
      ...latencies.map(({ atMs, latencyMs }) => ({ atMs, act: () => this.#setLatency(latencyMs) })),
      ...outages.flatMap(({ atMs, forMs, kind }) => [
        { atMs, act: () => this.#setOutage(kind) },
        { atMs: atMs + forMs, act: () => this.#setOutage(null) },
      ]),
      ...kills.map(({ atMs, relay }) => ({ atMs, act: () => this.#kill(relay) })),
    ]
    const startMs = Date.now()
    for (const { atMs, act } of actions.sort((a, b) => a.atMs - b.atMs)) {
      const shiftMs = this.downtimes.reduce((sum, { fromMs, toMs }) => sum + toMs - fromMs, 0)
      await pause(Math.max(0, startMs + shiftMs + atMs - Date.now()))
      await act()
    }
    await pause(TAIL_MS)
  }

  /** A commit's time is taken when its response has arrived, so no wait seems longer than it was. */
  async #write(events: readonly PlannedEvent[]): Promise<void> {
    const rows = events.map(({ id, destination, type, key, isRejected }) => {
      const payload = JSON.stringify([isRejected ? REJECTED_MARK : 'fine'])
      return `('${id}', '${destination}', '${type}', ${key === null ? 'NULL' : `'${key}'`}, '${payload}')`
    })
    await this.options.plain.query(
      `INSERT INTO outbox.events (id, destination, event_type, ordering_key, payload) VALUES ${rows.join()}`,
    )
    const committedMs = Date.now()
    this.events.push(...events.map((event) => ({ ...event, committedMs })))
  }

  #setLatency(latencyMs: number): void {
    this.options.note(`latency ${latencyMs} ms`)
    this.options.webhooks.latencyMs = latencyMs
  }

  #setOutage(kind: OutageKind | null): void {
    this.options.note(`outage ${kind ?? 'over'}`)
    this.options.webhooks.outage = kind
    if (kind === null) this.outages.push({ destination: 'throttling', fromMs: this.#outageFromMs, toMs: Date.now() })
    else this.#outageFromMs = Date.now()
  }

  async #kill(victim: number | 'all'): Promise<void> {
    const { fleet, relays, plain, note } = this.options
    const passes = await this.#countPasses()
    const atMs = Date.now()
    // The fleet replaces all relays at once, while a single function waits for its next invocation.
    const isAll = victim === 'all' || relays === 1
    const isKilled = isAll ? (await fleet.killAll()) > 0 : fleet.kill(victim)
    if (!isKilled) return
    note(isAll ? 'killed all relays' : `killed relay ${victim + 1}`)
    const probed = await plain.query<{ name: string }>('SELECT name FROM outbox.destinations WHERE failures > 0')
    this.kills.push({ atMs, probed: probed.map(({ name }) => name) })
    if (!isAll) return
    await this.#awaitRelays(passes)
    this.downtimes.push({ fromMs: atMs, toMs: Date.now() })
  }

  /** Waits until each relay has begun a pass, and one of them has delivered an event. */
  async #awaitRelays(earlierPasses: number): Promise<void> {
    const { relays, responses, plain } = this.options
    await until('the start of the relays', START_SECONDS, async () => (await this.#countPasses()) >= earlierPasses + relays)
    const id = randomUUID()
    await plain.query(`INSERT INTO outbox.events (id, event_type, payload) VALUES ('${id}', 'RelaysStarted', '{}')`)
    await until('the first delivery of the relays', START_SECONDS, () => responses.some(({ eventId }) => eventId === id))
  }

  async #countPasses(): Promise<number> {
    return (await this.options.plain.query("SELECT 1 FROM outbox.passes WHERE kind = 'relay'")).length
  }
}
