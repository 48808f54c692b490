// The oracle for waiting. docs/contributing/chaos.md explains what it allows.
import type { Interval, WaitEvidence, WrittenEvent } from './evidence.js'

/** An event waits at most this long for anything at another destination. */
const OTHERS_MS = 2000
/** The time allowed for the delivery of each event that is ahead in the same queue. */
const DELIVERY_MS = 10
/** A claim that waited for events has a lease that is longer by up to this time. */
const CLAIM_WAIT_MS = 1000
/** An event is delayed by this time after its first crash. After a second one it is delayed for minutes. */
const SUSPECT_DELAY_MS = 5000

export interface Wait {
  readonly event: WrittenEvent
  /** The time for which the event has no excuse. */
  readonly waitedMs: number
  readonly allowedMs: number
}

/** The times of the responses for one event. Each is Infinity if there was no such response. */
interface History {
  firstResponseMs: number
  firstAcceptedMs: number
  lastAcceptedMs: number
}

const NO_RESPONSES: Readonly<History> = { firstResponseMs: Infinity, firstAcceptedMs: Infinity, lastAcceptedMs: Infinity }

/**
 * Measures the wait of every acceptable event, from when it was the head of its key until its destination accepted it. Events of
 * the destination `slow` are left out, because they wait for their own destination.
 */
export function measureWaits(evidence: WaitEvidence): readonly Wait[] {
  const histories = historiesOf(evidence)
  const historyOf = ({ id }: WrittenEvent): Readonly<History> => histories.get(id) ?? NO_RESPONSES
  const destinations = new Set(evidence.events.map(({ destination }) => destination).filter((name) => name !== 'slow'))
  return [...destinations].flatMap((name) => {
    const queue = evidence.events.filter(({ destination }) => destination === name)
    return measureQueue(queue, historyOf, evidence)
  })
}

function measureQueue(
  queue: readonly WrittenEvent[],
  historyOf: (event: WrittenEvent) => Readonly<History>,
  evidence: WaitEvidence,
): Wait[] {
  const headTimesMs = headTimes(queue, historyOf)
  const uncounted = [...evidence.stalls, ...evidence.downtimes]
  const countedMs = (fromMs: number, toMs: number): number => toMs - fromMs - coveredMs({ fromMs, toMs }, uncounted)
  return queue.flatMap((event, index) => {
    const { firstResponseMs, firstAcceptedMs } = historyOf(event)
    const headMs = headTimesMs[index]!
    if (event.isRejected || headMs >= evidence.healedMs) return []

    const ahead = queue.slice(0, index).filter((other) => historyOf(other).firstAcceptedMs > headMs).length
    const backoffMs = firstResponseMs < firstAcceptedMs ? evidence.pauseMs : 0
    const ownDestinationMs = event.destination === 'healthy' ? 0 : ahead * DELIVERY_MS + evidence.pauseMs + backoffMs
    const allowedMs = OTHERS_MS + ownDestinationMs

    // The wait begins anew after each excuse, unless the event was already late when the excuse began.
    const endMs = Math.min(firstAcceptedMs, evidence.healedMs)
    const excuses = [...faultExcuses(event, evidence), ...timesAmongRejected(queue, index, headTimesMs)]
    let startMs = headMs
    for (const { fromMs, toMs } of excuses.sort((a, b) => a.fromMs - b.fromMs)) {
      if (fromMs < endMs && countedMs(startMs, fromMs) <= allowedMs) startMs = Math.max(startMs, toMs)
    }
    return [{ event, waitedMs: startMs < endMs ? countedMs(startMs, endMs) : 0, allowedMs }]
  })
}

/** A key moves on with the last acceptance of an event, because a relay that was killed has not recorded an earlier one. */
function headTimes(queue: readonly WrittenEvent[], historyOf: (event: WrittenEvent) => Readonly<History>): number[] {
  const freeMsByKey = new Map<string, number>()
  return queue.map((event) => {
    if (event.key === null) return event.committedMs
    const headMs = Math.max(event.committedMs, freeMsByKey.get(event.key) ?? 0)
    freeMsByKey.set(event.key, Math.max(headMs, historyOf(event).lastAcceptedMs))
    return headMs
  })
}

/** An event may wait for an outage of its own destination, and for the lease of a dead relay that held it or a probe. */
function faultExcuses({ id, destination }: WrittenEvent, { outages, kills, suspects, leaseMs }: WaitEvidence): Interval[] {
  const expiryMs = leaseMs + CLAIM_WAIT_MS
  const lostProbes = kills
    .filter(({ probed }) => probed.includes(destination))
    .map(({ atMs }) => ({ fromMs: atMs, toMs: atMs + expiryMs }))
  const lostLeases = suspects
    .filter((suspect) => suspect.id === id)
    .flatMap(({ crashes, seenMs }) => {
      const kill = kills.filter(({ atMs }) => atMs < seenMs).at(-1)
      if (kill === undefined) return []
      return [{ fromMs: kill.atMs, toMs: crashes > 1 ? Infinity : kill.atMs + expiryMs + SUSPECT_DELAY_MS }]
    })
  return [...outages.filter((outage) => outage.destination === destination), ...lostProbes, ...lostLeases]
}

/** While the queue ends in rejected events of its own type, an event cannot be told from them. That lasts until an acceptable one follows. */
function timesAmongRejected(queue: readonly WrittenEvent[], index: number, headTimesMs: readonly number[]): Interval[] {
  const intervals: Interval[] = []
  let fromMs: number | undefined
  for (let later = index + 1; later < queue.length; later++) {
    const { isRejected, type, committedMs } = queue[later]!
    if (isRejected && type === queue[index]!.type) fromMs ??= committedMs
    else if (!isRejected && fromMs !== undefined && headTimesMs[later] === committedMs) {
      intervals.push({ fromMs, toMs: committedMs })
      fromMs = undefined
    }
  }
  return fromMs === undefined ? intervals : [...intervals, { fromMs, toMs: Infinity }]
}

function historiesOf({ responses }: WaitEvidence): ReadonlyMap<string, Readonly<History>> {
  const histories = new Map<string, History>()
  for (const { eventId, kind, atMs } of responses) {
    const history = histories.get(eventId) ?? { ...NO_RESPONSES, firstResponseMs: atMs }
    histories.set(eventId, history)
    if (kind !== 'accepted') continue
    history.firstAcceptedMs = Math.min(history.firstAcceptedMs, atMs)
    history.lastAcceptedMs = atMs
  }
  return histories
}

/** Returns how much of `whole` lies within at least one of the parts. */
export function coveredMs(whole: Interval, parts: readonly Interval[]): number {
  const overlapping = parts.filter(({ fromMs, toMs }) => fromMs < whole.toMs && toMs > whole.fromMs)
  let reachedMs = whole.fromMs
  let sumMs = 0
  for (const part of overlapping.sort((a, b) => a.fromMs - b.fromMs)) {
    const toMs = Math.min(part.toMs, whole.toMs)
    sumMs += Math.max(0, toMs - Math.max(part.fromMs, reachedMs))
    reachedMs = Math.max(reachedMs, toMs)
  }
  return sumMs
}
