import { EventEmitter } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import type { SqlError } from '../../../src/core/model/errors.js'
import type { SqlExecutor } from '../../../src/core/ports/index.js'
import { seededRandom } from '../../../src/local/faults/faults.js'
import type { QueueRig } from '../../support/database/queue-rig.js'
import { CONFIGURED, LATE_ROUTE, RaceRecord, ROUTES } from './race-record.js'
import { queryEventIds, operate, sendAll } from './race-operators.js'
import { relay } from './race-relays.js'
import { reroutedWorkload, rerouteKeys } from './race-reroutes.js'
import { write } from './race-services.js'

export interface RaceOptions {
  readonly rig: QueueRig
  /** The database's server; needed for `restarts`. */
  readonly server?: { crash(): Promise<void>; restart(): Promise<void> } | undefined
  readonly seed: number
  /** How long the load lasts. The backlog is drained afterwards. */
  readonly seconds: number
  readonly relays: number
  /** The number of events that crash every relay that claims them. */
  readonly poison: number
  /** The number of database crashes and restarts. */
  readonly restarts: number
  /** Only a violation that matches this ends the race early. By default, any does. */
  readonly stopAt?: RegExp
}

interface Holder {
  readonly token: string
  /** By the relay's clock. */
  readonly untilMs: number
  /** The event's attempt count when it was claimed. */
  readonly tries: number
}

/** The state shared by all participants in a race. */
export class Race {
  /** While this is true, services write and faults are injected. */
  isUnderLoad = true
  readonly end = new AbortController()
  readonly record = new RaceRecord()
  readonly poison = new Set<string>()
  readonly downUntilMs = new Map<string, number>()
  /** Maps an entry name to the claim that holds it. */
  readonly holders = new Map<string, Holder>()
  /** Emits each claimed event's entry name. */
  readonly claims = new EventEmitter()
  /** Awaited at the end of the race because these calls could deadlock with the next schema reset. */
  readonly lateRepeats: Promise<unknown>[] = []
  readonly counts: Record<string, number> = {}
  /** The broken invariants. */
  readonly violations = new Set<string>()
  /** Calls that failed although the server was up. They show faulty SQL, but no broken invariant. */
  readonly errors = new Set<string>()

  constructor(
    readonly rig: QueueRig,
    readonly random: () => number,
  ) {}

  get isOver(): boolean {
    return this.end.signal.aborted
  }

  get executor(): SqlExecutor {
    return this.rig.executor
  }

  injects(probability: number): boolean {
    return this.isUnderLoad && this.random() < probability
  }

  count(name: string, amount = 1): void {
    this.counts[name] = (this.counts[name] ?? 0) + amount
  }

  /** Returns whether an error means that the server is down or shutting down. */
  isOutage(error: unknown): boolean {
    const { code = '' } = ((error as SqlError).cause ?? error) as { readonly code?: string }
    return (
      /^(57P0|08|E(?!R_)|ER_SERVER_SHUTDOWN|PROTOCOL_)/.test(code) || /terminated|ended|connection/i.test(String(error))
    )
  }
}

export interface RaceResult {
  readonly violations: readonly string[]
  readonly errors: readonly string[]
  readonly counts: Readonly<Record<string, number>>
}

/** On a slow machine, the load lasts up to a minute longer, until this many events were committed and delivered. */
export const MIN_EVENTS = 100
const OVERTIME_MS = 60_000

/** Runs services, relays, operators and deployments concurrently, with injected faults, and checks the invariants. */
export async function runRace(options: RaceOptions): Promise<RaceResult> {
  const { rig, server, seconds, stopAt = /./ } = options
  await rig.reset(CONFIGURED, ROUTES)
  const race = new Race(rig, seededRandom(options.seed))
  for (const id of await rig.write('One', null, options.poison)) {
    race.poison.add(id)
  }

  const relays = Array.from({ length: options.relays }, () => relay(race))
  const writers = [...Array.from({ length: 8 }, () => write(race)), write(race, reroutedWorkload)]
  const rerouting = rerouteKeys(race)

  const endMs = performance.now() + seconds * 1000
  const { committed, messages } = race.record
  const isOver = () =>
    performance.now() > endMs + (Math.min(committed.size, messages.size) < MIN_EVENTS ? OVERTIME_MS : 0)
  const hasFailed = () => [...race.violations].some((violation) => stopAt.test(violation))
  let restarts = options.restarts

  while (!hasFailed() && (!isOver() || restarts > 0)) {
    if (restarts > 0 && (isOver() || race.random() < 0.1)) {
      restarts -= 1
      await server?.crash()
      await pause(race.random() * 1000)
      await server?.restart()
    }
    await operate(race)
    await checkInvariants(race)
    await pause(100)
  }

  race.isUnderLoad = false
  await Promise.all(writers)
  await race.rig.configure(CONFIGURED, [...ROUTES, LATE_ROUTE])
  const isDrained = await drain(race, hasFailed)
  race.end.abort()
  await Promise.all([...relays, rerouting, ...race.lateRepeats])

  const violations = [...race.violations, ...(isDrained ? await race.record.judge(rig) : [])]
  const counts = { committed: committed.size, messages: messages.size, ...race.counts }
  return { violations, errors: [...race.errors], counts }
}

/** The queues count as stuck if they do not shrink for this long. */
const STUCK_MS = 15_000

/** Returns whether the queues became empty. */
async function drain(race: Race, hasFailed: () => boolean): Promise<boolean> {
  let minRemaining = Infinity
  let lastProgressMs = performance.now()

  while (!hasFailed()) {
    await sendAll(race)
    await checkInvariants(race)
    const [row] = await race.rig.query<{ events: unknown }>('SELECT count(*) AS events FROM outbox.queue')
    const remaining = Number(row?.events ?? 0)
    if (remaining === 0) {
      return true
    }

    // Make the remaining poison events deliverable because they might always be leased when the discard runs.
    if (remaining <= race.poison.size) {
      race.poison.clear()
    }

    if (remaining < minRemaining) {
      lastProgressMs = performance.now()
    }
    minRemaining = Math.min(remaining, minRemaining)
    if (performance.now() - lastProgressMs > STUCK_MS) {
      race.violations.add(`nothing left the queues for ${STUCK_MS} ms, and ${remaining} events are there`)
      break
    }
    await pause(100)
  }
  return false
}

/** Each query finds the events that break an invariant which holds between any two transactions. */
const invariantQueries = ({ held }: QueueRig['dialect']) => ({
  'is parked, though it is the head of its key': `SELECT q.event_id AS id FROM outbox.queue q
    WHERE q.next_at IS NULL AND q.failed_at IS NULL AND q.destination <> ''
      AND NOT EXISTS (SELECT 1 FROM outbox.queue b WHERE b.destination = q.destination AND b.ordering_key = q.ordering_key AND b.seq < q.seq)`,
  'is leased twice': `SELECT h.id FROM (${held}) h GROUP BY h.id, h.destination HAVING count(*) > 1`,
  'is in no queue, and was not delivered': `SELECT e.id FROM outbox.events e
    WHERE NOT EXISTS (SELECT 1 FROM outbox.queue q WHERE q.event_id = e.id) AND NOT EXISTS (SELECT 1 FROM outbox.receipts r WHERE r.event_id = e.id)`,
})

async function checkInvariants(race: Race): Promise<void> {
  for (const [description, sql] of Object.entries(invariantQueries(race.rig.dialect))) {
    for (const id of await queryEventIds(race, sql)) {
      race.violations.add(`${description}: ${id}`)
    }
  }
}
