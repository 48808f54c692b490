/** Counts events for each destination. */
export type DestinationCounts = readonly { readonly destination: string; readonly events: number }[]

/** Counts the events of an action or of its preview. */
export interface ActionCounts {
  readonly events: number
  /** For a reroute or replay, these are the targets. */
  readonly destinations?: DestinationCounts
  /** These are the destinations that the events of a reroute leave. */
  readonly sources?: DestinationCounts
}

/** Adds up the counts of two sets of events. A count by destination is left out unless both have it. */
export function addCounts(first: ActionCounts, second: ActionCounts): ActionCounts {
  return {
    events: first.events + second.events,
    ...(first.destinations && second.destinations && { destinations: addByDestination(first.destinations, second.destinations) }),
    ...(first.sources && second.sources && { sources: addByDestination(first.sources, second.sources) }),
  }
}

export function addByDestination(...lists: readonly DestinationCounts[]): DestinationCounts {
  const counts = new Map<string, number>()
  for (const { destination, events } of lists.flat()) counts.set(destination, (counts.get(destination) ?? 0) + events)
  return [...counts].map(([destination, events]) => ({ destination, events }))
}
