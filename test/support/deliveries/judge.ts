// Checks for lost, reordered and delayed events. The chaos rig, the race tests and the benchmarks all collect
// entries and evaluate them here.

export interface Interval {
  readonly fromMs: number
  readonly toMs: number
}

/** The messages that a destination accepted for one event. */
export interface Arrival {
  /** The order of first arrival at a destination. Events with the same rank arrived together. */
  readonly rank: number
  readonly firstMs: number
  readonly lastMs: number
  readonly count: number
}

/** A committed event at one of its destinations. */
export interface Delivery {
  readonly id: string
  readonly destination: string
  /**
   * Entries with the same key and destination must arrive in the order of the list. It is null if no order is
   * promised.
   */
  readonly key: string | null
  readonly arrival: Arrival | undefined
  /** The event failed or an operator removed it, so it need not arrive. */
  readonly isRemoved?: boolean
  /** Without a limit, the event's wait is not judged. */
  readonly limit?: WaitLimit | undefined
}

/** An event's wait starts when it's both committed and first in line for its key, and lasts until it arrives. */
export interface WaitLimit {
  readonly committedMs: number
  readonly allowedMs: number
  /** The wait restarts after each interval unless the event was already late when the interval started. */
  readonly excuses?: readonly Interval[]
}

export interface JudgeOptions {
  /** Intervals to exclude from all waits, such as machine stalls. */
  readonly uncounted?: readonly Interval[]
  /** No wait counts beyond this time. */
  readonly untilMs?: number
}

export interface LateEvent {
  readonly id: string
  readonly destination: string
  readonly waitedMs: number
  readonly allowedMs: number
}

export interface DeliveryStats {
  /** The number of entries. An event with two destinations counts twice. */
  readonly committed: number
  readonly lost: number
  /** Events that overtook an earlier event with the same key. */
  readonly outOfOrder: number
  /** Messages beyond the first of each entry. */
  readonly duplicates: number
}

export interface DeliveryVerdict {
  readonly figures: DeliveryStats
  readonly waits: {
    /** The number of events whose wait was judged. */
    readonly judged: number
    readonly waitedTooLong: number
    /** The longest wait that counted, at each destination. */
    readonly longestWaitMs: Readonly<Record<string, number>>
  }
  readonly late: readonly LateEvent[]
  readonly violations: readonly string[]
}

/** Formats the name of an event or key at a destination. */
export const entryName = (id: string, destination: string): string => `${id} at ${destination}`

/** Judges entries, which come in commit order within each key. It reads them once, so a long run can generate them. */
export function judgeDeliveries(entries: Iterable<Delivery>, options: JudgeOptions = {}): DeliveryVerdict {
  const lost: string[] = []
  const outOfOrder: string[] = []
  const late: LateEvent[] = []
  const longestWaitMs: Record<string, number> = {}

  const latestByKey = new Map<string, { readonly id: string; readonly rank: number }>()
  const heads = new KeyHeads()
  let committed = 0
  let duplicates = 0
  let judged = 0

  for (const entry of entries) {
    const { id, destination, key, arrival, limit } = entry
    committed += 1
    if (arrival !== undefined) {
      duplicates += arrival.count - 1
    } else if (entry.isRemoved !== true) {
      lost.push(`lost: event ${entryName(id, destination)} never arrived`)
    }

    if (key !== null && arrival !== undefined) {
      const keyName = entryName(key, destination)
      const earlier = latestByKey.get(keyName)
      if (earlier === undefined || arrival.rank >= earlier.rank) {
        latestByKey.set(keyName, { id, rank: arrival.rank })
      } else {
        outOfOrder.push(`out of order: event ${id} of key ${keyName} arrived before the earlier event ${earlier.id}`)
      }
    }

    const headMs = heads.add(entry)
    const waitedMs = limit === undefined ? undefined : measureWait(headMs, arrival, limit, options)
    if (limit === undefined || waitedMs === undefined) {
      continue
    }

    judged += 1
    longestWaitMs[destination] = Math.max(longestWaitMs[destination] ?? 0, Math.round(waitedMs))
    if (waitedMs > limit.allowedMs) {
      late.push({ id, destination, waitedMs, allowedMs: limit.allowedMs })
    }
  }

  return {
    figures: { committed, lost: lost.length, outOfOrder: outOfOrder.length, duplicates },
    waits: { judged, waitedTooLong: late.length, longestWaitMs },
    late,
    violations: [...summarizeLate(late), ...lost, ...outOfOrder],
  }
}

/** Tracks when each entry became first in line for its key. */
class KeyHeads {
  readonly #freeMsByKey = new Map<string, number>()

  /** Adds the next entry. Returns the time when all earlier entries with its key had arrived, which can be Infinity. */
  add({ key, destination, arrival, isRemoved }: Delivery): number {
    if (key === null) {
      return -Infinity
    }
    const keyName = entryName(key, destination)
    const headMs = this.#freeMsByKey.get(keyName) ?? -Infinity
    // Use the last arrival because a killed relay might not have recorded an earlier one.
    this.#freeMsByKey.set(keyName, Math.max(headMs, arrival?.lastMs ?? (isRemoved === true ? headMs : Infinity)))
    return headMs
  }
}

/** Returns undefined if the wait never started. */
function measureWait(
  headMs: number,
  arrival: Arrival | undefined,
  { committedMs, allowedMs, excuses = [] }: WaitLimit,
  { uncounted = [], untilMs = Infinity }: JudgeOptions,
): number | undefined {
  let startMs = Math.max(headMs, committedMs)
  if (startMs >= untilMs) {
    return undefined
  }

  const endMs = Math.min(arrival?.firstMs ?? Infinity, untilMs)
  const countedUntil = (toMs: number): number => toMs - startMs - coveredMs({ fromMs: startMs, toMs }, uncounted)
  for (const { fromMs, toMs } of excuses.toSorted((a, b) => a.fromMs - b.fromMs)) {
    if (fromMs < endMs && countedUntil(fromMs) <= allowedMs) {
      startMs = Math.max(startMs, toMs)
    }
  }
  return startMs < endMs ? countedUntil(endMs) : 0
}

/** One cause delays many events, so each destination gets one line, with its worst case. */
function summarizeLate(late: readonly LateEvent[]): string[] {
  const excessMs = ({ waitedMs, allowedMs }: LateEvent): number => waitedMs - allowedMs
  return [...new Set(late.map(({ destination }) => destination))].map((destination) => {
    const lateEvents = late.filter((event) => event.destination === destination)
    const { id, waitedMs, allowedMs } = lateEvents.reduce((worst, event) =>
      excessMs(event) > excessMs(worst) ? event : worst,
    )
    return `${lateEvents.length} waited too long at ${destination}: event ${id} waited ${Math.round(waitedMs)} ms (allowed: ${allowedMs})`
  })
}

/** Returns how much of `interval` is covered by at least one part. */
export function coveredMs(interval: Interval, parts: readonly Interval[]): number {
  const overlapping = parts.filter(({ fromMs, toMs }) => fromMs < interval.toMs && toMs > interval.fromMs)
  let reachedMs = interval.fromMs
  let sumMs = 0
  for (const part of overlapping.sort((a, b) => a.fromMs - b.fromMs)) {
    const toMs = Math.min(part.toMs, interval.toMs)
    sumMs += Math.max(0, toMs - Math.max(part.fromMs, reachedMs))
    reachedMs = Math.max(reachedMs, toMs)
  }
  return sumMs
}

/** Records accepted events in arrival order. */
export class Arrivals {
  readonly #byName = new Map<string, Arrival>()

  record(id: string, destination: string, atMs = Date.now()): void {
    const name = entryName(id, destination)
    const { rank = this.#byName.size, firstMs = atMs, count = 0 } = this.#byName.get(name) ?? {}
    this.#byName.set(name, { rank, firstMs, lastMs: atMs, count: count + 1 })
  }

  of(id: string, destination: string): Arrival | undefined {
    return this.#byName.get(entryName(id, destination))
  }
}
