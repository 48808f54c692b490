import type { Random } from '../../../src/platform/clock.js'
import type { SqlExecutor } from '../../../src/core/ports/index.js'
import type { SimulatedClock } from './clock.js'
import { ONSET_MS, type EventGroup, type Scenario } from './scenario.js'

/** The service commits this often. */
export const WRITE_EVERY_MS = 500

/** The simulator's record of an event. */
export interface WrittenEvent {
  readonly id: string
  readonly isBad: boolean
  readonly writtenMs: number
  /** The previous event with the same ordering key. */
  readonly previous: WrittenEvent | undefined
  /** When the destination first accepted it, or infinity. */
  acceptedMs: number
  /** The number of arrivals, including requests that hung. */
  copies: number
}

/** Writes a scenario's events. It uses a separate random generator, so every release and fault gets the same events. */
export class SimulatedService {
  readonly events = new Map<string, WrittenEvent>()
  /** Called after each commit, like a doorbell. */
  onCommit: () => void = () => undefined
  readonly #lastOfKey = new Map<string, WrittenEvent>()

  constructor(
    private readonly scenario: Scenario,
    private readonly executor: SqlExecutor,
    private readonly clock: SimulatedClock,
    private readonly random: Random,
  ) {}

  /** Writes for the scenario's duration, or until the backlog from an outage is cleared. */
  async run(): Promise<void> {
    const { seconds, rate, atOnset, backlog, every } = this.scenario
    const countDueEvents = (ms: number): number => Math.floor((rate * ms) / 1000)
    for (let atMs = 0; atMs < ONSET_MS + seconds * 1000; atMs += WRITE_EVERY_MS) {
      await this.clock.sleep(atMs - this.clock.nowMs())
      if (this.#hasRecovered()) {
        break
      }
      if (atMs === ONSET_MS) {
        await this.write([...atOnset, ...this.#draw(backlog)])
      }
      if (atMs > ONSET_MS && (atMs - ONSET_MS) % (every * 1000) === 0) {
        await this.write([{ count: 1, isBad: true }])
      }
      await this.write(this.#draw(countDueEvents(atMs + WRITE_EVERY_MS) - countDueEvents(atMs)))
    }
    await this.clock.sleep(WRITE_EVERY_MS)
  }

  /** Writes events in one transaction. */
  async write(groups: readonly EventGroup[]): Promise<void> {
    const rows = groups.flatMap(({ count, isBad }) => Array.from({ length: count }, () => this.#newRow(isBad)))
    if (rows.length === 0) {
      return
    }
    const sql = `INSERT INTO outbox.events (id, event_type, event_version, ordering_key, payload) VALUES ${rows.join(', ')}`
    await this.executor.execute({ sql, repeatable: false })
    this.onCommit()
  }

  #draw(count: number): readonly EventGroup[] {
    const badShare = this.clock.nowMs() < ONSET_MS ? 0 : this.scenario.badShare
    return Array.from({ length: count }, () => ({ count: 1, isBad: this.random.next() < badShare }))
  }

  #newRow(isBad: boolean): string {
    const { keys, othertype, otherversion } = this.scenario
    const id = this.random.uuid()
    const key = isBad
      ? `bad${Math.floor(this.random.next() * 2 * keys)}`
      : `key${Math.floor(this.random.next() * keys)}`

    const previous = keys === 0 ? undefined : this.#lastOfKey.get(key)
    const event = { id, isBad, writtenMs: this.clock.nowMs(), previous, acceptedMs: Infinity, copies: 0 }
    this.events.set(id, event)
    this.#lastOfKey.set(key, event)

    const version = isBad && otherversion === 1 ? 2 : 1
    return `('${id}', '${isBad && othertype === 1 ? 'Other' : 'Usual'}', ${version}, ${keys === 0 ? 'NULL' : `'${key}'`}, '{}')`
  }

  #hasRecovered(): boolean {
    const { outageSeconds } = this.scenario
    if (outageSeconds === 0 || this.clock.nowMs() <= ONSET_MS + outageSeconds * 1000) {
      return false
    }
    return [...this.events.values()].every(({ acceptedMs }) => acceptedMs < Infinity)
  }
}
