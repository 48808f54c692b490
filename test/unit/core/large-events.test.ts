import { describe, expect, it } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { SqlError } from '../../../src/core/model/errors.js'
import type { ClaimedEvent } from '../../../src/core/model/event.js'
import type { OutboxStore } from '../../../src/core/ports/index.js'
import { relayPass } from '../../../src/core/relay/relay-pass.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'
import { acceptAll, ScriptedPublisher } from '../../support/relay/scripted-publisher.js'
import { SteadyClock } from '../../support/relay/test-clock.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'

const READ_MS = 40
const HANG_MS = 60_000

const times = <Item>(count: number, item: (index: number) => Item): Item[] =>
  Array.from({ length: count }, (_, i) => item(i))
const buildSmallEvents = (count: number, changes: Partial<ClaimedEvent> = {}): ClaimedEvent[] =>
  times(count, (index) => ({ ...outboundEvent({ id: `small-${index}` }), ...changes }))
const buildLargeEvents = (name: string, count: number, changes: Partial<ClaimedEvent> = {}): ClaimedEvent[] =>
  times(count, (index) => ({
    ...outboundEvent({ id: `${name}-${index}`, seq: BigInt(index), payloadBytes: 900_000 }),
    payload: null,
    ...changes,
  }))

interface Queue {
  readonly events: readonly ClaimedEvent[]
  readonly requestMs?: number
  readonly dueAtMs?: number
  readonly isOftenSlow?: boolean
}

/**
 * Starts a relay with the default settings. Each payload is its event's ID. The first read of `lost-0` gets no
 * response, and `erased-0` has no payload.
 */
function start(host: 'Lambda' | 'process', queues: readonly Queue[]) {
  const [clock, stop] = [new SteadyClock(), new AbortController()]
  const peak = { reads: 0, sends: 0 }
  const reads: string[] = []
  const settled: string[] = []
  let activeReads = 0

  const due = queues.map(({ events }) => [...events])
  const publishers: ScriptedPublisher[] = queues.map(({ requestMs = 40, isOftenSlow = false }) => {
    const publisher = Object.assign(new ScriptedPublisher(), { isOftenSlow })
    publisher.script = async (events, request) => {
      const activeSends = publishers.reduce((sum, { inFlight }) => sum + inFlight, 0)
      peak.sends = Math.max(peak.sends, activeSends)
      await clock.sleep(requestMs)
      return acceptAll(events, request)
    }
    return publisher
  })

  const store: Partial<OutboxStore> = {
    recordPass: () => Promise.resolve(),
    claim({ lease }) {
      const claims = queues.map(({ dueAtMs = 0 }, index) => {
        const events = dueAtMs <= clock.nowMs() ? due[index]!.splice(0) : []
        return { destination: String(index), openings: 0, events: events.map((event) => ({ ...event, lease })) }
      })
      return Promise.resolve(claims.filter(({ events }) => events.length > 0))
    },
    settle(reports) {
      for (const { destination, outcomes } of reports) {
        settled.push(...outcomes.map(([, { kind }]) => kind))
        due[Number(destination)]!.push(...outcomes.flatMap(([event, { kind }]) => (kind === 'unsent' ? [event] : [])))
      }
      return Promise.resolve({ lost: new Set(), modes: new Map() })
    },
    async readPayload(id) {
      const isLost = id === 'lost-0' && !reads.includes(id)
      reads.push(id)

      peak.reads = Math.max(peak.reads, ++activeReads)
      await clock.sleep(isLost ? 5000 : READ_MS)
      activeReads -= 1

      if (isLost) {
        throw new SqlError('not-executed', 'timed out', { errorName: 'TimeoutError' })
      }
      return id === 'erased-0' ? null : id
    },
  }

  void relayPass({
    store: store as OutboxStore,
    settings: {
      profile: 'continuous',
      leaseSeconds: 15,
      claimRows: 500,
      claimBytes: 700_000,
      requestTimeoutMs: 5000,
      requestsInFlight: 8,
      policy: { maxAttempts: 10, baseMs: 500, capMs: 60_000 },
    },
    limitsLargeSends: host === 'Lambda',
    publishers: new Map(Object.entries(publishers)),
    clock,
    random: { next: () => 0.5, uuid: () => '' },
    telemetry: new RecordingTelemetry(),
    relay: 'test',
    deadline: deadlineAfter(clock, 75_000),
    hardDeadline: deadlineAfter(clock, 90_000),
    stop: stop.signal,
  })

  /** Advances the clock and returns the number of events that each destination has accepted. */
  const acceptedAt = async (atMs: number): Promise<number[]> => {
    await clock.passUntil(atMs)
    return publishers.map(({ accepted }) => accepted.length)
  }

  return { acceptedAt, publishers, peak, reads, settled, stop }
}

describe.each(['Lambda', 'process'] as const)('large events in a relay (%s)', (host) => {
  it.each([
    ['ten queues', 10, 1, {}],
    ['ten queues with an ordering key', 10, 1, { orderingKey: 'key' }],
    ['thirty queues with 100 kB payloads', 30, 1, { payloadBytes: 100_000 }],
    ['eight pairs of queues', 16, 8, {}],
  ])('are read once for %s', async (_, count, groups, changes) => {
    const queues = times(count, (index) => ({ events: buildLargeEvents(`group${index % groups}`, 10, changes) }))
    const { acceptedAt, reads, publishers } = start(host, queues)

    await acceptedAt(6000)

    expect(reads).toHaveLength(10 * groups)
    expect(publishers.map(({ accepted }) => accepted.map(({ payload }) => payload).sort())).toEqual(
      queues.map(({ events }) => events.map(({ id }) => id)),
    )
    expect(publishers.flatMap(({ order }) => order.violations)).toEqual([])
  })

  it('are read about 2 MB at a time, taking turns, if 48 queues have different events', async () => {
    const queues = times(48, (index) => ({ events: buildLargeEvents(`queue${index}`, 5) }))
    const { acceptedAt, peak } = start(host, queues)

    expect(Math.min(...(await acceptedAt(1500)))).toBeGreaterThan(0)
    expect(await acceptedAt(7000)).toEqual(times(48, () => 5))
    // The third 900 kB payload crosses the 2 MB limit.
    expect(peak.reads).toBe(3)
  })

  it('delay only their own destinations if a payload read times out', async () => {
    const { acceptedAt } = start(host, [
      ...times(4, () => ({ events: buildLargeEvents('lost', 1) })),
      { events: buildLargeEvents('other', 10) },
    ])

    expect(await acceptedAt(1000)).toEqual([0, 0, 0, 0, 10])
    expect(await acceptedAt(6000)).toEqual([1, 1, 1, 1, 10])
  })

  it('are released immediately if the relay stops while they wait', async () => {
    const { acceptedAt, stop, settled, reads } = start(host, [{ events: buildLargeEvents('a', 20) }])

    await acceptedAt(READ_MS / 2)
    stop.abort()
    await acceptedAt(400)

    expect(reads).toHaveLength(3)
    expect(settled).toEqual(times(20, () => 'unsent'))
  })
})

describe('the payload cache', () => {
  it.each([
    ['newer payloads have replaced it', { events: buildLargeEvents('a', 8), requestMs: HANG_MS }, {}],
    ['no large event is in flight', { events: buildLargeEvents('a', 1) }, {}],
    ['a new event has the same ID', { events: buildLargeEvents('a', 1), requestMs: HANG_MS }, { createdAtMs: 1 }],
  ])("doesn't return a payload once %s", async (_, first, changes) => {
    const { acceptedAt, reads } = start('process', [first, { events: buildLargeEvents('a', 1, changes), dueAtMs: 500 }])

    await acceptedAt(2000)

    expect(reads.filter((id) => id === 'a-0')).toHaveLength(2)
  })
})

describe('the concurrency limit for large events', () => {
  it.each([
    { host: 'Lambda', type: 'queues', sends: 10 },
    // Webhooks are limited only by size: 2 MB / 100 kB.
    { host: 'Lambda', type: 'webhooks', sends: 20 },
    { host: 'process', type: 'queues', sends: 30 },
  ] as const)('allows $sends concurrent 100 kB requests to $type ($host)', async ({ host, type, sends }) => {
    const events = buildLargeEvents('a', 1, { payloadBytes: 100_000 })
    const queues = times(30, () => ({ events, requestMs: 250, isOftenSlow: type === 'webhooks' }))
    const { acceptedAt, peak } = start(host, queues)

    const acceptedCounts = await acceptedAt(1000)

    expect(acceptedCounts).toEqual(times(30, () => 1))
    expect(peak.sends).toBe(sends)
  })

  it.each([
    ['Lambda', 3],
    ['process', 80],
  ] as const)('applies only on Lambda (%s has %i requests in flight)', async (host, sends) => {
    const queues = times(10, () => ({ events: buildLargeEvents('a', 10), requestMs: 1000 }))
    const { acceptedAt, peak } = start(host, queues)

    await acceptedAt(3000)

    expect(peak.sends).toBe(sends)
  })

  it('keeps a quick queue at its full rate while slow queues fill the request limit', async () => {
    const size = { payloadBytes: 50_000 }
    const slowQueues = times(12, () => ({ events: buildLargeEvents('slow', 20, size), requestMs: 1500 }))
    const { acceptedAt } = start('Lambda', [{ events: buildLargeEvents('quick', 80, size) }, ...slowQueues])

    // Ten rounds of eight events take 80 ms each, including the read.
    const [acceptedByQuickQueue] = await acceptedAt(1000)

    expect(acceptedByQuickQueue).toBe(80)
  })

  it("doesn't treat a queue as quick because it skipped an erased event", async () => {
    const size = { payloadBytes: 100_000 }
    const events = [...buildLargeEvents('erased', 1, size), ...buildLargeEvents('a', 1, size)]
    const queues = times(30, () => ({ events, requestMs: 1000 }))
    const { acceptedAt, peak } = start('Lambda', queues)

    const acceptedCounts = await acceptedAt(5000)

    expect(acceptedCounts).toEqual(times(30, () => 1))
    expect(peak.sends).toBe(10)
  })

  it('keeps sending to a slower queue while quick queues have more than ten requests in flight', async () => {
    const size = { payloadBytes: 50_000 }
    const slowerQueue = { events: buildLargeEvents('slower', 8, size), requestMs: 300, dueAtMs: 200 }
    const quickQueues = times(3, (index) => ({ events: buildLargeEvents(`quick${index}`, 200, size) }))
    const { acceptedAt } = start('Lambda', [slowerQueue, ...quickQueues])

    const [acceptedBySlowerQueue] = await acceptedAt(1500)

    expect(acceptedBySlowerQueue).toBe(8)
  })

  it('lets a hanging destination delay a healthy one only once, by two seconds', async () => {
    const { acceptedAt, publishers } = start('Lambda', [
      { events: buildLargeEvents('a', 20), requestMs: HANG_MS },
      { events: buildLargeEvents('b', 20, { payloadBytes: 200_000 }), requestMs: 1000 },
    ])

    await acceptedAt(2200)

    expect(publishers[1]!.inFlight).toBe(8)
    expect(await acceptedAt(5400)).toEqual([0, 20])
    expect(publishers[0]!.inFlight).toBe(8)
  })

  it('remembers slow destinations between their requests', async () => {
    const slow = times(9, () => ({ events: buildLargeEvents('a', 20, { orderingKey: 'key' }), requestMs: 2500 }))
    const { acceptedAt } = start('Lambda', [{ events: buildLargeEvents('b', 30), dueAtMs: 7000 }, ...slow])

    expect((await acceptedAt(8500))[0]).toBe(30)
  })

  it('gives a fast destination its share while another is just below the slow threshold', async () => {
    const { acceptedAt } = start('Lambda', [
      { events: buildLargeEvents('a', 20), requestMs: 1500 },
      { events: buildLargeEvents('b', 10) },
    ])

    expect((await acceptedAt(2500))[1]).toBe(10)
  })

  it("doesn't delay small events, even behind waiting large events", async () => {
    const { acceptedAt } = start('Lambda', [
      { events: buildLargeEvents('a', 8), requestMs: HANG_MS },
      { events: [...buildLargeEvents('b', 20), ...buildSmallEvents(30)] },
    ])

    expect(await acceptedAt(100)).toEqual([0, 30])
  })

  it("doesn't let a small event overtake a large event with the same key", async () => {
    const events = [...buildLargeEvents('b', 1, { orderingKey: 'key' }), ...buildSmallEvents(1, { orderingKey: 'key' })]
    const { acceptedAt, publishers } = start('Lambda', [
      { events: buildLargeEvents('a', 8), requestMs: HANG_MS },
      { events },
    ])

    await acceptedAt(2500)

    expect(publishers[1]!.acceptedIds()).toEqual(['b-0', 'small-0'])
  })

  it("doesn't let small events starve a large one", async () => {
    const { acceptedAt, publishers } = start('Lambda', [
      { events: buildLargeEvents('a', 100) },
      { events: [...buildLargeEvents('b', 1), ...buildSmallEvents(400)], requestMs: 300 },
    ])

    await acceptedAt(500)

    expect(publishers[1]!.acceptedIds()).toContain('b-0')
  })
})

describe('the concurrency limit for large events with webhooks', () => {
  const buildWebhook = (requestMs: number): Queue => ({
    events: buildLargeEvents('hook', 20),
    requestMs,
    isOftenSlow: true,
  })

  it.each([
    ['respond in 1.5 seconds', 1500],
    ['hang', HANG_MS],
  ])('leaves a bus its full rate when webhooks %s', async (_, requestMs) => {
    const bus = { events: buildLargeEvents('bus', 30), requestMs: 160, dueAtMs: 500 }
    const { acceptedAt } = start('Lambda', [bus, ...times(9, () => buildWebhook(requestMs))])

    // Ten rounds of three events take 200 ms each, including the read. The rest allows for polling.
    const [acceptedByBus] = await acceptedAt(3200)

    expect(acceptedByBus).toBe(30)
  })

  it('keeps sending to a healthy webhook while queues use the whole limit', async () => {
    const queues = times(6, () => ({ events: buildLargeEvents('queue', 20), requestMs: 1500 }))
    const { acceptedAt, peak } = start('Lambda', [{ ...buildWebhook(40), dueAtMs: 500 }, ...queues])

    const [acceptedByWebhook] = await acceptedAt(3000)

    expect(acceptedByWebhook).toBe(20)
    // The queues have three requests, and the webhook adds only one.
    expect(peak.sends).toBe(4)
  })

  it('gives webhooks the whole limit when no other destination needs it', async () => {
    const { acceptedAt, peak } = start('Lambda', [buildWebhook(1000), buildWebhook(1000)])

    await acceptedAt(3000)

    expect(peak.sends).toBe(3)
  })
})
