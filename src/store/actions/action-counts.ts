/** Event counts per destination. */
export type DestinationCounts = readonly { readonly destination: string; readonly events: number }[]

/** The number of events that an action changed, or would change in a preview. */
export interface ActionCounts {
  readonly events: number
  /** The number of events per destination. For a reroute or replay, these are the target destinations. */
  readonly destinations?: DestinationCounts
  /** For a reroute, the destinations that the events are moved from. */
  readonly sources?: DestinationCounts
  /** After a reroute or replay, the number of events that aren't due yet, if any. */
  readonly scheduled?: number
}

/** Sums two sets of counts. Per-destination counts are omitted unless both sets include them. */
export function addCounts(first: ActionCounts, second: ActionCounts): ActionCounts {
  const scheduled = (first.scheduled ?? 0) + (second.scheduled ?? 0)
  return {
    events: first.events + second.events,
    ...(scheduled > 0 && { scheduled }),
    ...(first.destinations &&
      second.destinations && { destinations: addByDestination(first.destinations, second.destinations) }),
    ...(first.sources && second.sources && { sources: addByDestination(first.sources, second.sources) }),
  }
}

export function addByDestination(...lists: readonly DestinationCounts[]): DestinationCounts {
  const counts = new Map<string, number>()
  for (const { destination, events } of lists.flat()) {
    counts.set(destination, (counts.get(destination) ?? 0) + events)
  }
  return [...counts].map(([destination, events]) => ({ destination, events }))
}
