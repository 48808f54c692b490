// The orders in which a relay may send the events of a claim, apart from that of the claim itself, which is by `seq`.
import type { ClaimedEvent } from '../model/event.js'

/** Holds the events of one ordering key in their order, or one event without a key. */
type Run = readonly ClaimedEvent[]

/**
 * A slow destination gets only the first probes before the lease ends, so the most promising ones go first: the newest of each
 * type, and then the newest of the rest. Probes are all of different keys. But an ordinary claim looks like one of probes if it
 * is repeated after a backoff has begun, so each key keeps its order here too.
 */
export function inProbeOrder(events: readonly ClaimedEvent[]): readonly ClaimedEvent[] {
  const newestOfType = new Set(new Map(events.map((event) => [event.eventType, event])).values())
  const rankOf = (run: Run): number => (run.some((event) => newestOfType.has(event)) ? 0 : 1)
  return newestRunsFirst(events)
    .sort((a, b) => rankOf(a) - rankOf(b))
    .flat()
}

/** Reverses the order of the keys, and keeps the order within each key. */
export function newestFirst(events: readonly ClaimedEvent[]): readonly ClaimedEvent[] {
  return newestRunsFirst(events).flat()
}

function newestRunsFirst(events: readonly ClaimedEvent[]): Run[] {
  const runs = new Map(events.map((event) => [event.orderingKey ?? event, [] as ClaimedEvent[]]))
  for (const event of events) runs.get(event.orderingKey ?? event)?.push(event)
  return [...runs.values()].reverse()
}
