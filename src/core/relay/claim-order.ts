// Alternative send orders for claimed events. By default, events are sent in `seq` order.
import type { ClaimedEvent } from '../model/event.js'

/** The ordered events for one key, or a single event without a key. */
type KeyGroup = readonly ClaimedEvent[]

/**
 * Puts the most promising probes first because the lease might expire before a slow destination receives them all. The
 * newest event of each type comes first, followed by the rest from newest to oldest.
 *
 * Probes always have distinct keys. However, an ordinary claim looks like a probe claim if it's retried after a backoff
 * starts, so this still preserves the order within each key.
 */
export function inProbeOrder(events: readonly ClaimedEvent[]): readonly ClaimedEvent[] {
  const newestOfType = new Set(new Map(events.map((event) => [event.eventType, event])).values())
  const getRank = (group: KeyGroup): number => (group.some((event) => newestOfType.has(event)) ? 0 : 1)
  return groupByKeyNewestFirst(events)
    .sort((a, b) => getRank(a) - getRank(b))
    .flat()
}

/** Reverses the order of the keys and keeps the order within each key. */
export function newestFirst(events: readonly ClaimedEvent[]): readonly ClaimedEvent[] {
  return groupByKeyNewestFirst(events).flat()
}

function groupByKeyNewestFirst(events: readonly ClaimedEvent[]): KeyGroup[] {
  const groups = new Map(events.map((event) => [event.orderingKey ?? event, [] as ClaimedEvent[]]))
  for (const event of events) {
    groups.get(event.orderingKey ?? event)?.push(event)
  }
  return [...groups.values()].reverse()
}
