import { requestLatencyPrefix } from '../../core/relay/request-latency.js'
import type { Cause } from '../../store/queries/causes.js'
import type { DeliveryState } from './delivery-state.js'
import type { Bottleneck } from './diagnostic.js'
import { hotKey, type Throughput } from './throughput.js'

/** From this request latency on, the destination limits the rate, and not the relay's CPU. */
const slowRequestMs = 500
/** The gaps between relay passes keep the rate below `maxPerSecond`, so this share of it counts as reaching it. */
const shareOfRateLimit = 0.5

/** Finds out what limits the rate at which the events of a cause are delivered. */
export function findBottleneck(cause: Cause, throughput: Throughput, { traffic, life, paces }: DeliveryState): Bottleneck {
  const { destination, oldestMs, events, behind } = cause
  const maxPerSecond = paces.find((one) => one.destination === destination)?.maxPerSecond ?? null
  const rateLimit = maxPerSecond === null ? null : ({ kind: 'rate-limit', maxPerSecond } as const)
  const maxPerMinute = 60 * (maxPerSecond ?? Infinity)
  const isAtLimit = throughput.delivered >= shareOfRateLimit * maxPerMinute || throughput.written > maxPerMinute
  if (rateLimit !== null && isAtLimit) return rateLimit

  // Recent traffic counts all destinations, so it can hide a backlog that waits behind a single event.
  const orderingKey = events === 1 && behind > 0 ? cause.orderingKey : hotKey(traffic)
  if (orderingKey !== null) return { kind: 'hot-key', orderingKey }

  const { ended } = life.relay
  // A pass that ended before the backlog began says nothing about its cause.
  const requestMs = ended !== null && ended.atMs > oldestMs ? ended.totals[requestLatencyPrefix + destination] : undefined
  if (typeof requestMs !== 'number') return rateLimit ?? { kind: 'unknown' }
  return { kind: requestMs >= slowRequestMs ? 'destination' : 'relay', requestMs }
}
