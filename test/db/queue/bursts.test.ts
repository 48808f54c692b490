import { randomUUID } from 'node:crypto'
import { beforeEach, describe, expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/core/model/deadline.js'
import type { OutboundEvent } from '../../../src/core/model/event.js'
import type { EntryAnswer } from '../../../src/core/model/outcome.js'
import type { Publisher } from '../../../src/core/ports/index.js'
import { relayPass } from '../../../src/core/relay/relay-pass.js'
import { systemClock, systemRandom } from '../../../src/db/shared/system-clock.js'
import { startQueueRig } from '../../support/queue-rig.js'
import { RecordingTelemetry } from '../../support/recording-telemetry.js'
import { acceptAll, fault, perEntry, ScriptedPublisher, type Script } from '../../support/scripted-publisher.js'

// Promise 20, with relays on a real database. A pause lasts until the test ends it, so pauses are counted and not timed.

const rig = await startQueueRig('bursts')
const { write, query, dialect } = rig

beforeEach(() => rig.clear(['a'], [{ eventType: '*', to: 'a' }]))

/** Runs a pass that returns when nothing is due. Pauses and retries are too far away for it. */
function drain(publisher: Publisher): Promise<unknown> {
  const policy = { maxAttempts: 10, baseMs: 3_600_000, capMs: 3_600_000 }
  return relayPass({
    store: {
      ...rig.store,
      settle: (reports) =>
        rig.store.settle(
          reports.map((report) => ({ ...report, pause: report.pause && { ...report.pause, pauseMs: 3_600_000 } })),
        ),
    },
    publishers: new Map([['a', publisher]]),
    settings: {
      profile: 'drain',
      leaseSeconds: 60,
      claimRows: 100,
      claimBytes: 700_000,
      requestTimeoutMs: 1000,
      requestsInFlight: 8,
      policy,
    },
    clock: systemClock,
    random: { ...systemRandom, next: () => 0.5 },
    telemetry: new RecordingTelemetry(),
    relay: randomUUID(),
    deadline: deadlineAfter(systemClock, 60_000),
    hardDeadline: deadlineAfter(systemClock, 90_000),
  })
}

/** Ends the pause, and the backoff of the events that have not been rejected on their own. */
async function endPause(): Promise<void> {
  await query(`UPDATE outbox.destinations SET paused_until = ${dialect.now}`)
  await query(`UPDATE outbox.queue SET next_at = ${dialect.now} WHERE tries > 0 AND priority = 0`)
}

type Accepts = (event: OutboundEvent) => boolean

const eachEntry =
  (refusal: EntryAnswer) =>
  (accepts: Accepts): Script =>
    perEntry((event) => (accepts(event) ? undefined : refusal))
const wholeRequest =
  (accepts: Accepts): Script =>
  (events, request) =>
    events.every(accepts) ? acceptAll(events, request) : fault('Internal')
const refusal = { kind: 'refused', code: 'X', reason: 'x' } as const

describe.each([
  ['answers 500, like a webhook', 1, wholeRequest],
  ['fails the whole batch', 10, wholeRequest],
  ['refuses entries, like SQS', 10, eachEntry({ ...refusal, fault: 'unclear' })],
  ['returns messages, like RabbitMQ', 1, eachEntry({ ...refusal, fault: 'unclear', destinationUp: true })],
  ['has lost a partition, like Kafka', 5, eachEntry({ ...refusal, fault: 'busy', destinationUp: true })],
])('a destination that %s', (_, maxEntries, script) => {
  const publisherOf = (accepts: Accepts) => Object.assign(new ScriptedPublisher({ maxEntries }), { script: script(accepts) })

  test('gets the acceptable events among and behind a burst after one backoff, from two relays', async () => {
    const all = await write('Made', null, 400)
    const acceptable = all.filter((_, index) => index > 300 && index % 33 === 3)
    const publisher = publisherOf(({ id }) => acceptable.includes(id))
    await drain(publisher)
    expect(publisher.accepted).toEqual([])
    await endPause()
    await Promise.all([drain(publisher), drain(publisher)])
    await query(`UPDATE outbox.queue SET next_at = ${dialect.now} WHERE tries > 0 AND priority = 0`)
    await drain(publisher)
    expect(publisher.acceptedIds().sort()).toEqual([...acceptable].sort())
    expect(await query('SELECT seq FROM outbox.queue WHERE tries = 0 OR failed_at IS NOT NULL')).toEqual([])
    expect(await query('SELECT name FROM outbox.destinations WHERE failures > 0')).toEqual([])
  })

  test('gets ten requests after each backoff while it accepts nothing, and no event is charged', async () => {
    await write('Made', null, 400)
    const publisher = publisherOf(() => false)
    await drain(publisher)
    expect(publisher.requests.length).toBeLessThanOrEqual(25)
    for (let pause = 0; pause < 3; pause++) {
      const before = publisher.requests.length
      await endPause()
      await drain(publisher)
      expect(publisher.requests.length - before).toBeLessThanOrEqual(10)
    }
    expect(await query('SELECT seq FROM outbox.queue WHERE attempts > 0')).toEqual([])
  })
})

test('a draining pass does not mistake an exhausted rate limit for an empty backlog', async () => {
  await write('Made', 'key', 4)
  const publisher = Object.assign(new ScriptedPublisher(), { pace: { maxPerSecond: 3 } })
  await drain(publisher)
  expect(publisher.accepted).toHaveLength(4)
})
