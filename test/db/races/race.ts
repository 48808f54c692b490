import { EventEmitter } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import type { SqlError } from '../../../src/core/model/errors.js'
import type { SqlExecutor } from '../../../src/core/ports/index.js'
import { seededRandom } from '../../../src/local/faults/faults.js'
import type { QueueRig } from '../../support/queue-rig.js'
import { DESTINATIONS, LATE_ROUTE, RaceLedger, ROUTES } from './race-ledger.js'
import { idsOf, operate, sendAll } from './race-operators.js'
import { relay } from './race-relays.js'
import { write } from './race-services.js'

export interface RaceOptions {
  readonly rig: QueueRig
  /** The database's server; needed for `restarts`. */
  readonly server?: { crash(): Promise<void>; restart(): Promise<void> } | undefined
  readonly seed: number
  /** Of writing and of trouble; what is left is delivered after them. */
  readonly seconds: number
  readonly relays: number
  /** Events that end every relay that touches them. */
  readonly poison: number
  /** How often the database is killed, and recovers. */
  readonly restarts: number
}

interface Holder {
  readonly token: string
  /** By the relay's clock. */
  readonly untilMs: number
  /** Of the event, as the claim said. */
  readonly tries: number
}

/** What all parts of a race share. */
export class Race {
  /** Writers write and things break. */
  isWild = true
  readonly end = new AbortController()
  readonly ledger = new RaceLedger()
  readonly poison = new Set<string>()
  readonly downUntilMs = new Map<string, number>()
  /** Place -> claim that holds it. */
  readonly holders = new Map<string, Holder>()
  /** Emits the place of each event that is claimed. */
  readonly claims = new EventEmitter()
  /** The race waits for these calls at its end, because one of them could deadlock with the next reset of the schema. */
  readonly lateRepeats: Promise<unknown>[] = []
  readonly counts: Record<string, number> = {}
  /** What must never be, as soon as it is seen. */
  readonly wrong = new Set<string>()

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

  strikes(probability: number): boolean {
    return this.isWild && this.random() < probability
  }

  count(what: string, by = 1): void {
    this.counts[what] = (this.counts[what] ?? 0) + by
  }

  /** The server is down, or going down; anything else is a fault of the SQL. */
  isExpected(error: unknown): boolean {
    const { code = '' } = ((error as SqlError).cause ?? error) as { readonly code?: string }
    return /^(57P0|08|E(?!R_)|ER_SERVER_SHUTDOWN|PROTOCOL_)/.test(code) || /terminated|ended|connection/i.test(String(error))
  }
}

/** Services, relays, operators and deployments at once, with all that can go wrong. Returns what must not be. */
export async function runRace(options: RaceOptions): Promise<{ readonly wrong: readonly string[]; readonly counts: object }> {
  const { rig, server, seconds } = options
  await rig.reset(DESTINATIONS, ROUTES)
  const race = new Race(rig, seededRandom(options.seed))
  for (const id of await rig.write('One', null, options.poison)) race.poison.add(id)

  const relays = Array.from({ length: options.relays }, () => relay(race))
  const writers = Array.from({ length: 8 }, () => write(race))
  const endMs = performance.now() + seconds * 1000
  let restarts = options.restarts
  while (race.wrong.size === 0 && (performance.now() < endMs || restarts > 0)) {
    if (restarts > 0 && race.random() < 0.1) {
      restarts -= 1
      await server?.crash()
      await pause(race.random() * 1000)
      await server?.restart()
    }
    await operate(race)
    await look(race)
    await pause(100)
  }
  race.isWild = false
  await Promise.all(writers)
  await race.rig.configure(DESTINATIONS, [...ROUTES, LATE_ROUTE])
  if (race.wrong.size === 0) await drain(race)
  race.end.abort()
  await Promise.all([...relays, ...race.lateRepeats])
  const wrong = race.wrong.size > 0 ? [...race.wrong] : await race.ledger.judge(rig)
  return { wrong, counts: { committed: race.ledger.committed.size, messages: race.ledger.messages.size, ...race.counts } }
}

/** The queues must be empty in the end; nothing may leave them for so long. */
const STUCK_MS = 15_000

async function drain(race: Race): Promise<void> {
  let least = Infinity
  let atMs = performance.now()
  while (race.wrong.size === 0) {
    await sendAll(race)
    await look(race)
    const [row] = await race.rig.query<{ events: unknown }>('SELECT count(*) AS events FROM outbox.queue')
    const left = Number(row?.events ?? 0)
    if (left === 0) return
    if (left < least) atMs = performance.now()
    least = Math.min(left, least)
    if (performance.now() - atMs > STUCK_MS)
      race.wrong.add(`nothing left the queues for ${STUCK_MS} ms, and ${left} events are there`)
    await pause(100)
  }
}

/** What must never be between any two transactions. */
const unsound = ({ held }: QueueRig['words']) => ({
  'sleeps, though it is the first of its key': `SELECT q.event_id AS id FROM outbox.queue q
    WHERE q.next_at IS NULL AND q.failed_at IS NULL AND q.destination <> ''
      AND NOT EXISTS (SELECT 1 FROM outbox.queue b WHERE b.destination = q.destination AND b.ordering_key = q.ordering_key AND b.seq < q.seq)`,
  'is leased twice': `SELECT h.id FROM (${held}) h GROUP BY h.id, h.destination HAVING count(*) > 1`,
  'is in no queue, and was not delivered': `SELECT e.id FROM outbox.events e
    WHERE NOT EXISTS (SELECT 1 FROM outbox.queue q WHERE q.event_id = e.id) AND NOT EXISTS (SELECT 1 FROM outbox.receipts r WHERE r.event_id = e.id)`,
})

async function look(race: Race): Promise<void> {
  for (const [what, sql] of Object.entries(unsound(race.rig.words)))
    for (const id of await idsOf(race, sql)) race.wrong.add(`${what}: ${id}`)
}
