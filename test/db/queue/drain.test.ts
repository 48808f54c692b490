import { randomUUID } from 'node:crypto'
import { beforeEach, expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import type { OutboxStore } from '../../../src/core/ports/index.js'
import { relayPass } from '../../../src/core/relay/relay-pass.js'
import { systemClock, systemRandom } from '../../../src/platform/system-clock.js'
import { failed, startQueueRig } from '../../support/database/queue-rig.js'
import { quickSettings } from '../../support/relay/relay.js'
import { ScriptedPublisher } from '../../support/relay/scripted-publisher.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'

// A draining run must not end before it has examined all due events, and must end soon afterward.

const rig = await startQueueRig('drain')
const { write, claim, settle, query, dialect } = rig
const inAnHour = `${dialect.now} + ${dialect.ms(3_600_000)}`

beforeEach(async () => {
  await rig.clear(['q'], [{ eventType: '*', to: 'q' }])
  await write('A', 'blocked')
  await settle('q', await claim('q'), failed)
})

/** Queues events behind the failed event. They're never claimed, so they don't need rows in `events`. */
function addBlocked(count: number): Promise<unknown> {
  const values = `'q', 'blocked', ${dialect.now}, ${dialect.now}, false, 300`
  const rows =
    rig.engine === 'mysql'
      ? `UUID(), NULL, ${values} FROM JSON_TABLE(CONCAT('[0', REPEAT(',0', ${count - 1}), ']'), '$[*]' COLUMNS (i FOR ORDINALITY)) n`
      : `gen_random_uuid(), nextval('outbox.queue_seq'), ${values} FROM generate_series(1, ${count})`
  return query(
    `INSERT INTO outbox.queue (event_id, seq, destination, ordering_key, next_at, due_at, skips, bytes) SELECT ${rows}`,
  )
}

async function drain(store: OutboxStore = rig.store, maxPerSecond?: number) {
  const publisher = Object.assign(new ScriptedPublisher(), { pace: { maxPerSecond } })
  const { claims } = await relayPass({
    store,
    publishers: new Map([['q', publisher]]),
    settings: { ...quickSettings, claimRows: 20 },
    clock: systemClock,
    random: systemRandom,
    telemetry: new RecordingTelemetry(),
    relay: randomUUID(),
    deadline: deadlineAfter(systemClock, 60_000),
    hardDeadline: deadlineAfter(systemClock, 70_000),
  })
  return { claims, delivered: publisher.acceptedIds() }
}

test.each([
  ['new events', 12_500, 1100, null],
  ['retries', 400, 400, 'UPDATE outbox.queue SET priority = -1, tries = 2'],
  ['events prioritized by outbox send', 400, 400, 'UPDATE outbox.queue SET priority = 1'],
  ['events at a failing destination', 400, 400, `UPDATE outbox.destinations SET failures = 1 WHERE name = 'q'`],
])(
  'a relay in the drain profile delivers the only unblocked event among hundreds of blocked %s',
  async (_, before, after, change) => {
    await addBlocked(before)
    const healthy = await write('A', 'healthy')
    await addBlocked(after)
    if (change !== null) {
      await query(change)
    }

    const { claims, delivered } = await drain()

    expect(delivered).toEqual(healthy)
    expect(claims).toBeLessThan(15)
  },
)

test.each([
  [
    'nothing else is due',
    undefined,
    () => query(`UPDATE outbox.queue SET next_at = ${inAnHour} WHERE failed_at IS NULL`),
  ],
  ['another relay has claimed the other events', undefined, () => claim('q', { leaseMs: 600_000 })],
  ['the rate limit is reached', 1000, () => query(`UPDATE outbox.destinations SET rate_used_until = ${inAnHour}`)],
  [
    'another relay has claimed the retries',
    undefined,
    async () => {
      await query('UPDATE outbox.queue SET priority = -1, tries = 2')
      await claim('q', { leaseMs: 600_000 })
    },
  ],
  [
    'the retries are delayed',
    undefined,
    async () => {
      await query('UPDATE outbox.queue SET priority = -1, tries = 2')
      await query(`UPDATE outbox.destinations SET retries_paused_until = ${inAnHour}`)
    },
  ],
])(
  'a relay run in the drain profile ends despite continuous writes to a blocked key if %s',
  async (_, maxPerSecond, holdTheRest) => {
    await write('A', null, 3)
    await write('A', 'longer than a run', 110)
    await holdTheRest()
    const claimAfterWrites: OutboxStore['claim'] = async (request) => {
      await addBlocked(50)
      return rig.store.claim(request)
    }

    expect(await drain({ ...rig.store, claim: claimAfterWrites }, maxPerSecond)).toEqual({ claims: 2, delivered: [] })
  },
)

test('a claim that hits its scan limit lists the destination with no events only if wantsUnfinished is set', async () => {
  await addBlocked(500)
  await query('UPDATE outbox.queue SET priority = 1')
  const claimWithLimits = (limits: object) =>
    rig.store.claim({
      lease: { token: randomUUID(), sendBy: deadlineAfter(systemClock, 30_000) },
      leaseMs: 30_000,
      relay: 'test',
      limits: new Map([['q', limits]]),
      suspects: 'all',
      maxRows: 10,
      maxBytes: 700_000,
      waitMs: 0,
    })

  expect(await claimWithLimits({})).toEqual([])
  expect(await claimWithLimits({ wantsUnfinished: true })).toMatchObject([{ destination: 'q', events: [] }])
})
