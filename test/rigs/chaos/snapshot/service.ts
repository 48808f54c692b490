import { setTimeout as pause } from 'node:timers/promises'
import { nextEventId } from '../../../../src/client/writer/event-id.js'
import type { SqlExecutor } from '../../../../src/core/ports/index.js'
import type { Arrivals } from '../../../support/deliveries/judge.js'
import type { ServiceConnection } from '../engine/sql.js'
import { operate } from '../operators.js'
import type { Random } from '../random.js'

/** All events end up at this destination. */
export const DESTINATION = 'orders'
/** This destination is not configured, so its events wait there until an operator reroutes them. */
const RETIRED = 'retired'
/** The payload of an event that will be moved to the destination has this text. */
export const MOVED_MARK = 'moved-later'
const KEYS = 10
const MEAN_GAP_MS = 100
const LATE_COMMIT_CHANCE = 0.03

/** An event that must arrive: a committed one, a rerouted one, or a replay. */
export interface ExpectedEvent {
  readonly id: string
  readonly key: string | null
  readonly type: string
  readonly kind: 'burst' | 'ordinary' | 'late-commit' | 'unrouted' | 'rerouted' | 'replay'
  /** When the commit or the operator's action was confirmed. */
  readonly committedMs: number
}

interface NewEvent extends Pick<ExpectedEvent, 'id' | 'key' | 'type'> {
  readonly destination: string | null
}

export interface ServiceOptions {
  readonly name: string
  readonly random: Random
  readonly connection: ServiceConnection
  /** Operators act through this. */
  readonly database: SqlExecutor
  readonly arrivals: Arrivals
  /** Returns an event type that has no route yet. */
  readonly unroutedType: () => string
}

/**
 * A service and its operator. Its keys aren't shared, so its long-running transactions don't block other services and
 * its commit order is known.
 */
export class Service {
  readonly expected: ExpectedEvent[] = []
  readonly #keys: readonly string[]
  readonly #replayed = new Set<string>()
  #retired: readonly NewEvent[] = []

  constructor(private readonly options: ServiceOptions) {
    this.#keys = Array.from({ length: KEYS }, (_, index) => `${options.name}-${index}`)
  }

  /** Writes a burst of events. Delivering them leaves dead rows in all of the service's keys. */
  async writeBurst(count: number): Promise<void> {
    const events = Array.from({ length: count }, () => this.#newEvent('direct'))
    await this.#insert(events)
    this.#expect(events, 'burst')
  }

  async run(stop: AbortSignal): Promise<void> {
    const { random } = this.options
    while (!stop.aborted) {
      await this.#runTransaction()
      if (random.chance(0.05)) {
        await this.#replay(random.pick(this.#keys))
      }
      if (random.chance(0.05)) {
        await this.reroute()
      }
      await pause(random.between(0, 2 * MEAN_GAP_MS))
    }
  }

  /**
   * Moves retired events to their old position at the destination, which is below their keys' floors. Skips keys with a
   * pending event because order relative to that event isn't guaranteed.
   */
  async reroute(): Promise<void> {
    const pending = this.expected.filter(({ id }) => !this.#hasArrived(id))
    const events = this.#retired.filter(({ key }) => key === null || !pending.some((event) => event.key === key))
    if (events.length === 0) {
      return
    }

    const filter = { ids: events.map(({ id }) => id), destination: RETIRED, to: DESTINATION }
    const result = await operate(this.options.database, { action: 'reroute', filter, maxRows: events.length })
    if (result.events !== events.length) {
      throw new Error(`a reroute of ${events.length} events gave ${JSON.stringify(result)}`)
    }

    this.#retired = this.#retired.filter((event) => !events.includes(event))
    this.#expect(events, 'rerouted')

    // If a floor hides a rejected rerouted event, the next event with the same key overtakes it.
    const followers = events.map(({ key }) => ({ ...this.#newEvent('direct'), key }))
    await this.#insert(followers)
    this.#expect(followers, 'ordinary')
  }

  async #runTransaction(): Promise<void> {
    const { random, connection } = this.options
    const isLate = random.chance(LATE_COMMIT_CHANCE)
    const events = Array.from({ length: random.integer(1, 5) }, () =>
      this.#newEvent(random.weighted({ direct: 92, retired: 3, unrouted: 5 })),
    )

    await connection.query('BEGIN')
    await this.#insert(events)
    const commit = async (): Promise<void> => {
      if (isLate) {
        await pause(random.between(1500, 8000))
      }
      await connection.query('COMMIT')
      this.#expectCommitted(events, isLate ? 'late-commit' : 'ordinary')
    }

    // A replay gets a later position than the open transaction's events, and is delivered before they are visible. On
    // MySQL it may wait for that transaction instead, so the commit must not wait for the replay.
    const replay = async (): Promise<void> => {
      for (const { key } of events) {
        if (isLate && key !== null) {
          await this.#replay(key)
        }
      }
    }
    await Promise.all([commit(), replay()])
  }

  #expectCommitted(events: readonly NewEvent[], kind: ExpectedEvent['kind']): void {
    for (const event of events) {
      if (event.destination === RETIRED) {
        this.#retired = [...this.#retired, event]
      } else if (event.destination === null) {
        this.#expect([event], 'unrouted')
      } else {
        this.#expect([event], kind)
      }
    }
  }

  async #replay(key: string): Promise<void> {
    const event = this.expected.findLast(
      (candidate) => candidate.key === key && this.#hasArrived(candidate.id) && !this.#replayed.has(candidate.id),
    )
    if (event === undefined) {
      return
    }

    const filter = { ids: [event.id], destination: DESTINATION, again: true }
    const result = await operate(this.options.database, { action: 'replay', filter, maxRows: 1 })
    if (result.events === null) {
      throw new Error(`a replay gave ${JSON.stringify(result)}`)
    }
    // An event can't be replayed until it's settled.
    if (result.events === 0) {
      return
    }

    this.#replayed.add(event.id)
    this.#expect([event], 'replay')
  }

  #newEvent(route: 'direct' | 'retired' | 'unrouted'): NewEvent {
    const { random, unroutedType } = this.options
    return {
      id: nextEventId(),
      key: random.chance(0.3) ? null : random.pick(this.#keys),
      type: route === 'unrouted' ? unroutedType() : 'OrderCreated',
      destination: { direct: DESTINATION, retired: RETIRED, unrouted: null }[route],
    }
  }

  async #insert(events: readonly NewEvent[]): Promise<void> {
    const literal = (text: string | null): string => (text === null ? 'NULL' : `'${text}'`)
    const rows = events.map(({ id, key, type, destination }) => {
      const payload = destination === DESTINATION ? '[]' : `["${MOVED_MARK}"]`
      return `(${[id, key, type, destination, payload].map(literal).join()})`
    })
    await this.options.connection.query(
      `INSERT INTO outbox.events (id, ordering_key, event_type, destination, payload) VALUES ${rows.join()}`,
    )
  }

  #expect(events: readonly Omit<NewEvent, 'destination'>[], kind: ExpectedEvent['kind']): void {
    for (const { id, key, type } of events) {
      this.expected.push({ id, key, type, kind, committedMs: Date.now() })
    }
  }

  #hasArrived(id: string): boolean {
    return this.options.arrivals.of(id, DESTINATION) !== undefined
  }
}
