import type { ClaimedEvent } from '../model/event.js'

/**
 * Buffers the unsent events of one destination and keeps each ordering key in order. Only the first undelivered event of a key
 * is ready. The others are blocked until it is delivered, unless they follow it in the same request.
 */
export class KeyedBuffer {
  #ready: ClaimedEvent[] = []
  /** Maps each ordering key that has an event ready or in flight to its later events. */
  readonly #blocked = new Map<string, ClaimedEvent[]>()

  get hasReady(): boolean {
    return this.#ready.length > 0
  }

  get hasSmallReady(): boolean {
    return this.#ready.some(isSmall)
  }

  /** The next event, if its payload was too large for the claim. */
  get largeHead(): ClaimedEvent | undefined {
    const head = this.#ready[0]
    return head === undefined || isSmall(head) ? undefined : head
  }

  add(event: ClaimedEvent): void {
    const blocked = event.orderingKey === null ? undefined : this.#blocked.get(event.orderingKey)
    if (blocked !== undefined) {
      blocked.push(event)
      return
    }
    if (event.orderingKey !== null) this.#blocked.set(event.orderingKey, [])
    // Suspects come in small groups, which must not each wait behind a whole claim.
    const firstOrdinary = event.crashes > 0 ? this.#ready.findIndex(({ crashes }) => crashes === 0) : -1
    if (firstOrdinary < 0) this.#ready.push(event)
    else this.#ready.splice(firstOrdinary, 0, event)
  }

  /** Removes up to `limit` events for the next request, each of which is the first of its key. */
  next(limit: number): readonly ClaimedEvent[] {
    const end = this.#ready.findIndex((event, index) => index === limit || goesAlone(event))
    return this.#ready.splice(0, end < 0 ? limit : Math.max(1, end))
  }

  /** Works like `next`, but skips the large events at the front. Requires `hasSmallReady`. */
  nextSmall(limit: number): readonly ClaimedEvent[] {
    const skipped = this.#ready.splice(0, this.#ready.findIndex(isSmall))
    const events = this.next(limit)
    this.putBack(skipped)
    return events
  }

  /** Removes the next event of this event's key, if the two may share a request. */
  nextFollower(previous: ClaimedEvent): ClaimedEvent | undefined {
    const blocked = previous.orderingKey === null ? undefined : this.#blocked.get(previous.orderingKey)
    const follower = blocked?.[0]
    return follower === undefined || goesAlone(previous) || goesAlone(follower) ? undefined : blocked?.shift()
  }

  /** Undoes `nextFollower`. */
  putBackFollower(follower: ClaimedEvent): void {
    if (follower.orderingKey !== null) this.#blocked.get(follower.orderingKey)?.unshift(follower)
  }

  /** Returns events that did not fit into a request to the front of the buffer. */
  putBack(events: readonly ClaimedEvent[]): void {
    this.#ready.unshift(...events)
  }

  /** Makes the next event of a key ready, after all its events in flight were delivered. Younger claims wait for it. */
  advanceKey({ orderingKey: key }: ClaimedEvent): void {
    if (key === null) return
    const next = this.#blocked.get(key)?.shift()
    if (next === undefined) this.#blocked.delete(key)
    else this.#ready.unshift(next)
  }

  /** Removes and returns the later events of a key, which must not overtake this undelivered one. */
  evictKey({ orderingKey: key }: ClaimedEvent): readonly ClaimedEvent[] {
    if (key === null) return []
    const blocked = this.#blocked.get(key) ?? []
    this.#blocked.delete(key)
    return blocked
  }

  /** Removes and returns the matching events that are not in flight, and all that are blocked in the same keys. */
  clear(matches: (event: ClaimedEvent) => boolean = () => true): readonly ClaimedEvent[] {
    const ready = this.#ready.filter(matches)
    this.#ready = this.#ready.filter((event) => !matches(event))
    return [
      ...ready,
      ...ready.flatMap((event) => this.evictKey(event)),
      ...[...this.#blocked.values()].flatMap((blocked) => (blocked.some(matches) ? blocked.splice(0) : [])),
    ]
  }
}

function isSmall({ payload }: ClaimedEvent): boolean {
  return payload !== null
}

/**
 * A retried event goes alone, because it could fail the request for others. So does an event whose payload must be fetched,
 * which limits the large payloads in memory.
 */
function goesAlone({ attempts, payload }: ClaimedEvent): boolean {
  return attempts > 0 || payload === null
}
