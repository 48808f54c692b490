import { randomOf, type Random } from '../random.js'

/** `rejecting-queue` is an SQS queue, and the others are webhooks. */
export const destinationNames = ['healthy', 'rejecting', 'rejecting-queue', 'slow', 'throttling'] as const

export type DestinationName = (typeof destinationNames)[number]

export interface PlannedEvent {
  readonly id: string
  readonly destination: DestinationName
  readonly type: string
  readonly key: string | null
  /** Its destination rejects it until the faults end. */
  readonly isRejected: boolean
}

/** The ways in which the destination `throttling` refuses events that it would otherwise accept. */
const outageKinds = ['429', 'retry-after', 'every-second-429', '503', '500'] as const

export type OutageKind = (typeof outageKinds)[number]

/** What happens in a run. Times are counted from its start. */
export interface WaitingPlan {
  /** Each entry is one transaction. They commit in this order. */
  readonly writes: readonly { readonly atMs: number; readonly events: readonly PlannedEvent[] }[]
  /** From each of these moments on, the destination `slow` takes this long to respond. */
  readonly latencies: readonly { readonly atMs: number; readonly latencyMs: number }[]
  readonly outages: readonly { readonly atMs: number; readonly forMs: number; readonly kind: OutageKind }[]
  readonly kills: readonly { readonly atMs: number; readonly relay: number | 'all' }[]
}

type Draft = Omit<PlannedEvent, 'id'>

const WRITE_INTERVAL_MS = 200
const SLOW_BACKLOG = 150
const LATENCIES_MS = [200, 1000, 3000, 3000]
export const LONGEST_LATENCY_MS = Math.max(...LATENCIES_MS)
const rejectingDestinations = ['rejecting', 'rejecting-queue'] as const

/** Plans a run. The same options give the same plan. */
export function planWaiting({ seed, seconds, relays }: Readonly<Record<'seed' | 'seconds' | 'relays', number>>): WaitingPlan {
  const endMs = seconds * 1000
  const [latency, outage, kill] = [randomOf(seed, 'latency'), randomOf(seed, 'outage'), randomOf(seed, 'kill')]
  return {
    writes: planWrites(seed, endMs),
    latencies: moments(latency, [0, 0], [4000, 8000], endMs).map((atMs) => ({ atMs, latencyMs: latency.pick(LATENCIES_MS) })),
    outages: moments(outage, [1000, 3000], [9000, 12_000], endMs - 3000).map((atMs) => ({
      atMs,
      forMs: outage.between(1500, 3000),
      kind: outage.pick(outageKinds),
    })),
    // The first kill hits all relays, so that the backlog of `slow` becomes suspect whichever of them holds it.
    kills: moments(kill, [2000, 4000], [24_000, 30_000], endMs).map((atMs, index) => ({
      atMs,
      relay: index === 0 ? 'all' : kill.integer(0, relays - 1),
    })),
  }
}

type Range = readonly [min: number, max: number]

function moments(random: Random, firstMs: Range, gapMs: Range, endMs: number): number[] {
  const times: number[] = []
  for (let atMs = random.between(...firstMs); atMs < endMs; atMs += random.between(...gapMs)) times.push(atMs)
  return times
}

function planWrites(seed: number, endMs: number): WaitingPlan['writes'] {
  const random = randomOf(seed, 'writes')
  const backlog = Array.from({ length: SLOW_BACKLOG }, () => acceptable('slow', null))
  const writes: { readonly atMs: number; readonly drafts: readonly Draft[] }[] = [{ atMs: 0, drafts: backlog }]
  for (let atMs = 0; atMs < endMs; atMs += WRITE_INTERVAL_MS) writes.push({ atMs, drafts: steadyTraffic(random, atMs) })
  for (const destination of rejectingDestinations) {
    const burstTimes = moments(random, [1000, 3000], [9000, 14_000], endMs)
    const firstKind = random.integer(0, 1)
    burstTimes.forEach((atMs, index) => {
      // The rejected events of every second burst differ from the acceptable ones only by their payload.
      const type = (firstKind + index) % 2 === 0 ? 'InvoiceImported' : 'OrderCreated'
      writes.push({ atMs, drafts: burst(random, destination, type, `burst-${index}`) })
    })
    writes.push({ atMs: endMs, drafts: [acceptable(destination, null)] })
  }
  let count = 0
  const identified = (draft: Draft): PlannedEvent => ({
    ...draft,
    id: `00000000-0000-4000-8000-${String(count++).padStart(12, '0')}`,
  })
  return writes.sort((a, b) => a.atMs - b.atMs).map(({ atMs, drafts }) => ({ atMs, events: drafts.map(identified) }))
}

function steadyTraffic(random: Random, atMs: number): Draft[] {
  const someKey = (): string | null => (random.chance(0.5) ? null : `customer-${random.integer(1, 10)}`)
  return [
    acceptable('healthy', null),
    acceptable('healthy', someKey()),
    acceptable('throttling', someKey()),
    // The second event of a key has to wait in the relay, while its lease runs.
    acceptable('slow', `order-${atMs}`),
    acceptable('slow', `order-${atMs}`),
    ...rejectingDestinations.filter(() => random.chance(0.2)).map((destination) => acceptable(destination, someKey())),
  ]
}

/** A few acceptable events are among the rejected ones, and a few are behind one of them in its key. */
function burst(random: Random, destination: DestinationName, type: string, name: string): Draft[] {
  return Array.from({ length: random.integer(30, 150) }, (_, index) => {
    const key = random.chance(0.5) ? null : `${name}-${index}`
    const rejected: Draft = { destination, type, key, isRejected: true }
    return random.chance(0.05) ? [rejected, acceptable(destination, random.chance(0.5) ? key : null)] : [rejected]
  }).flat()
}

function acceptable(destination: DestinationName, key: string | null): Draft {
  return { destination, type: 'OrderCreated', key, isRejected: false }
}
