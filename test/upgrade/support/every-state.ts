// Uses a release's own store, CLI and library to put data in every state that the release could store.
import { randomUUID } from 'node:crypto'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import type { Outcome } from '../../../src/core/model/outcome.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { delivered, failed, retryAfter } from '../../support/database/queue-rig.js'
import type { ConvergenceRig } from './convergence-rig.js'
import type { Release } from './released.js'

/** The first schema versions with these features. */
export const FIRST_SCHEMA = { pause: 8, namedConsumers: 8, adoption: 19, erasure: 19, failures: 32 } as const

/** The spacing, the number's format and the non-ASCII characters must all survive. */
export const PAYLOAD = '{"text":  "größer € 🚀", "price": 1.10}'

const HOUR_MS = 3_600_000

const routing = {
  destinations: ['main', 'second', 'down', 'paused'],
  routes: [{ eventType: 'FannedOut', to: ['main', 'second'] }],
}

/** An outbox in the rig's database and the release that installed it. */
export interface OldOutbox {
  readonly rig: ConvergenceRig
  readonly release: Release
  readonly schema: string
}

interface EventOptions {
  /** Defaults to the event's type. */
  readonly key?: string
  /** Defaults to `main`. With `null`, the routes decide. */
  readonly destination?: string | null
  readonly availableAt?: string
}

export async function writeEvent({ rig, schema }: OldOutbox, type: string, options: EventOptions = {}): Promise<void> {
  const { key = type, destination = 'main', availableAt = null } = options
  const values = [type, 'Order', `order-${type}`, key, type, destination, availableAt, '{"tenant": "ü"}', PAYLOAD]
  await rig.query(`INSERT INTO ${schema}.events
    (event_type, aggregate_type, aggregate_id, ordering_key, idempotency_key, destination, available_at, headers, payload)
    VALUES (${values.map((value) => (value === null ? 'NULL' : `'${value}'`)).join()})`)
}

/** Stores one event per state. Each event's type names its state. */
export async function storeEventsInEveryState(outbox: OldOutbox): Promise<void> {
  const { rig, release, schema } = outbox
  const operate = (command: string) => rig.runCli(release.cli, schema, [...command.split(' '), '--reason', 'stored'])
  await release.configure(rig.database, schema, routing)

  // A claim takes any event that's due, so these come before the events that must stay untouched.
  await attempt(outbox, 'Delivered', delivered)
  await attempt(outbox, 'Replayed', delivered)
  for (const type of ['Failed', 'Acknowledged', 'Released', 'Rerouted', 'Discarded']) {
    await attempt(outbox, type, failed)
  }
  await attempt(outbox, 'Retrying', retryAfter(HOUR_MS))
  await storeBackoff(outbox)
  await storeLeases(outbox)

  await writeEvent(outbox, 'Pending')
  await writeEvent(outbox, 'Scheduled', { availableAt: '2999-01-01 00:00:00' })
  await writeEvent(outbox, 'FannedOut', { destination: null })
  await writeEvent(outbox, 'Unrouted', { destination: null })
  await writeEvent(outbox, 'Stranded', { destination: 'removed' })
  for (const key of ['Failed', 'Released', 'Retrying', 'Leased']) {
    await writeEvent(outbox, `Behind${key}`, { key })
  }

  await operate('acknowledge --type Acknowledged')
  await operate('release --type Released')
  await operate('reroute --type Rerouted --to second')
  await operate('discard --type Discarded')
  await operate('replay --type Replayed')

  if (release.schemaVersion >= FIRST_SCHEMA.pause) {
    await writeEvent(outbox, 'Paused', { destination: 'paused' })
    await operate('pause --destination paused')
  }
  if (release.schemaVersion >= FIRST_SCHEMA.erasure) {
    await writeEvent(outbox, 'Erased')
    await operate('erase --key Erased')
  }
  if (release.schemaVersion >= FIRST_SCHEMA.failures) {
    await storeConsumerFailures(outbox, 'stored')
  }
}

/** Stores a failing event and one that gave up. `record_failure` is public, so every release's is called alike. */
export async function storeConsumerFailures(
  { rig, schema }: OldOutbox,
  consumer: string,
  connection?: SqlDatabase,
): Promise<void> {
  const events = await rig.query(
    `SELECT id, event_type FROM ${schema}.events WHERE event_type IN ('Delivered', 'Replayed')`,
  )
  for (const { id, event_type: type } of events) {
    const failure = { eventId: id, consumer, isLast: type === 'Replayed', code: 'TypeError', message: 'größer' }
    const call = `${rig.engine === 'mysql' ? 'CALL' : 'SELECT'} ${schema}.record_failure(:failure)`
    const statement = { sql: call, parameters: { failure: JSON.stringify(failure) }, repeatable: true }
    await (connection ?? rig.dataApi).execute(statement)
  }
}

async function claim({ rig, release, schema }: OldOutbox, destination: string, leaseMs = HOUR_MS) {
  const request = {
    lease: { token: randomUUID(), sendBy: deadlineAfter(systemClock, leaseMs) },
    leaseMs,
    relay: 'dead',
    limits: new Map([[destination, {}]]),
    maxRows: 1,
    maxBytes: 100_000,
    waitMs: 0,
    suspects: 'all',
  } as const
  // The stores before 0.3.0 have other names for these.
  const oldFields: object = release.schemaVersion < 17 ? { destinations: [destination], suspects: 'welcome' } : {}

  const claims = await release.createOutboxStore(rig.database, { schema }).claim({ ...request, ...oldFields })
  return claims.flatMap(({ events }) => events)
}

/** Writes an event and records the outcome of one attempt to send it. */
async function attempt(outbox: OldOutbox, type: string, outcome: Outcome, report: object = {}): Promise<void> {
  const { rig, release, schema } = outbox
  // Earlier releases call the backoff a pause.
  const defaults = { destination: 'main', backoff: null, pause: null }
  const settlement = { ...defaults, ...report }

  await writeEvent(outbox, type, { destination: settlement.destination })
  const [event] = await claim(outbox, settlement.destination)
  await release.createOutboxStore(rig.database, { schema }).settle([{ ...settlement, outcomes: [[event!, outcome]] }])
}

async function storeBackoff(outbox: OldOutbox): Promise<void> {
  const oldFields = { failures: 0, pauseMs: HOUR_MS, code: 'Down', reason: 'down' }
  const backoff = { openings: 0, durationMs: HOUR_MS, cause: 'unavailable', errorCode: 'Down', error: 'down' }
  const fields = { ...oldFields, ...backoff }

  await attempt(outbox, 'BackingOff', retryAfter(0, false), { destination: 'down', backoff: fields, pause: fields })
}

/** Stores the leases of relays that died. */
async function storeLeases(outbox: OldOutbox): Promise<void> {
  await writeEvent(outbox, 'Leased')
  await claim(outbox, 'main')

  // The second claim finds an expired lease and counts a crash. Its own lease also expires.
  await writeEvent(outbox, 'Crashed')
  for (let claims = 0; claims < 2;) {
    claims += (await claim(outbox, 'main', 1)).length
  }
}
