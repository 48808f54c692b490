// The orders in which a relay may send the events of a claim, apart from that of the claim itself, which is by `seq`.
import type { ClaimedEvent } from '../model/event.js'

/**
 * A slow destination gets only the first probes before the lease ends, so the most promising ones go first: the newest of each
 * type, and then the newest of the rest. Probes are all of different keys, so they may go in any order.
 */
export function inProbeOrder(events: readonly ClaimedEvent[]): readonly ClaimedEvent[] {
  const newestOfType = new Set(new Map(events.map((event) => [event.eventType, event])).values())
  return [...events].reverse().sort((a, b) => Number(newestOfType.has(b)) - Number(newestOfType.has(a)))
}

/** Reverses the order of the keys, and keeps that within each key. An event without a key counts as a key of its own. */
export function newestFirst(events: readonly ClaimedEvent[]): readonly ClaimedEvent[] {
  const runs = new Map(events.map((event) => [event.orderingKey ?? event, [] as ClaimedEvent[]]))
  for (const event of events) runs.get(event.orderingKey ?? event)?.push(event)
  return [...runs.values()].reverse().flat()
}
