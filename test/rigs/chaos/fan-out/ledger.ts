/** The payload of event number `n`. Events are committed in the order of their numbers, and the key of one is `n % keys`. */
export const payloadOf = (n: number): string => `{"n": ${n}}`

/** Reads the number of the event in a message. */
export const numberOf = (body: string): number => (JSON.parse(body) as { readonly data: { readonly n: number } }).data.n

export interface Tally {
  readonly lost: number
  /** First arrivals that came after that of a later event of their key. */
  readonly outOfOrder: number
  readonly duplicates: number
}

/** Compares the numbers that a destination received, in the order of their arrival, with the events 0 to `events - 1`. */
export function tally(arrivals: readonly number[], { events, keys }: { readonly events: number; readonly keys: number }): Tally {
  const firstArrivals = new Set(arrivals)
  const latestByKey = new Map<number, number>()
  let outOfOrder = 0
  for (const n of firstArrivals) {
    if (n < (latestByKey.get(n % keys) ?? 0)) outOfOrder += 1
    else latestByKey.set(n % keys, n)
  }
  const lost = Array.from({ length: events }, (_, n) => n).filter((n) => !firstArrivals.has(n)).length
  return { lost, outOfOrder, duplicates: arrivals.length - firstArrivals.size }
}
