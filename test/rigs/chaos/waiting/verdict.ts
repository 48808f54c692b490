// Judges the scenario `waiting`. docs/contributing/chaos.md explains what it allows.
import { Arrivals, coveredMs, judgeLedger, KeyHeads } from '../../ledger/ledger.js'
import type { Interval, LedgerEntry, LedgerVerdict } from '../../ledger/ledger.js'
import { wronglyCharged } from '../charges.js'
import type { Delivery, SettledEvent } from '../evidence.js'
import type { EventResponse } from '../responses.js'
import type { Verdict } from '../script.js'
import type { PlannedEvent } from './plan.js'

/** An event waits at most this long for anything at another destination. */
const OTHERS_MS = 2000
/** The time allowed for the delivery of each event that is ahead in the same queue. */
const DELIVERY_MS = 10
/** A claim that waited for events has a lease that is longer by up to this time. */
const CLAIM_WAIT_MS = 1000
/** An event is delayed by this time after its first crash. After a second one it is delayed for minutes. */
const SUSPECT_DELAY_MS = 5000
/** A relay reserves this much of a lease for settling, so only a longer stall can cost it the lease. */
const SETTLE_MS = 2000

export interface WrittenEvent extends PlannedEvent {
  readonly committedMs: number
}

export interface Kill {
  readonly atMs: number
  /** These destinations were backing off or being probed. If the relay held the probe, they wait for its lease. */
  readonly probed: readonly string[]
}

/** The lease of this event has expired. */
export interface Suspect {
  readonly id: string
  readonly crashes: number
  readonly seenMs: number
}

/** What decides how long an event may wait. All times are milliseconds since 1970. */
export interface WaitEvidence {
  readonly leaseMs: number
  /** The longest backoff of a destination or an event. */
  readonly backoffMs: number
  /** In the order of their commits. */
  readonly events: readonly WrittenEvent[]
  /** In the order in which they were given. */
  readonly responses: readonly EventResponse[]
  readonly kills: readonly Kill[]
  readonly suspects: readonly Suspect[]
  /** When a destination refused events that it would otherwise accept. */
  readonly outages: readonly (Interval & { readonly destination: string })[]
  /** When the machine was too busy to run the rig's own control task in time. */
  readonly stalls: readonly Interval[]
  /** When every destination may wait: no relay was running, or an event that was in two crashes was tried. */
  readonly downtimes: readonly Interval[]
  /** The faults ended at this time, and no wait counts beyond it. */
  readonly healedMs: number
}

/** All that is known of a run after it has healed. */
export interface WaitingRun extends WaitEvidence {
  readonly settled: readonly SettledEvent[]
  readonly deliveries: readonly Delivery[]
  /** When a living relay reported that it had lost a lease. */
  readonly leasesLostMs: readonly number[]
  /** The number of events that are still in a queue. */
  readonly stuck: number
  /** Relay processes that ended although nobody told them to. */
  readonly crashes: readonly string[]
}

/** Judges a run. The same evidence always has the same verdict. */
export function judgeWaiting(run: WaitingRun): Verdict {
  const ledger = judgeEvents(run)
  const wrongCharges = wronglyCharged(run.settled, run.responses, run.deliveries)
  const leasesLost = run.leasesLostMs.filter(
    (atMs) => coveredMs({ fromMs: atMs - run.leaseMs, toMs: atMs }, run.stalls) < SETTLE_MS,
  )
  const whole = { fromMs: run.events[0]?.committedMs ?? 0, toMs: run.healedMs }
  const figures = {
    ...ledger.figures,
    stuck: run.stuck,
    wronglyCharged: wrongCharges.length,
    ...ledger.waits,
    leasesLost: leasesLost.length,
    kills: run.kills.length,
    suspects: new Set(run.suspects.map(({ id }) => id)).size,
    stalledPercent: Math.round((100 * coveredMs(whole, run.stalls)) / (whole.toMs - whole.fromMs)),
  }
  const violations = [
    ...(ledger.waits.judged === 0 ? ['no wait was judged'] : []),
    ...(run.kills.length === 0 ? ['no relay was killed'] : []),
    ...run.crashes,
    ...(run.stuck > 0 ? [`stuck: ${run.stuck} events`] : []),
    ...leasesLost.map((atMs) => `a healthy relay lost a lease at ${new Date(atMs).toISOString()}`),
    ...ledger.violations,
    ...wrongCharges,
  ]
  return { figures, violations }
}

/** Gives every acceptable event its limit, except at the destination `slow`, where events wait for their own destination. */
export function judgeEvents(evidence: WaitEvidence): LedgerVerdict {
  const arrivals = new Arrivals()
  const refused = new Set<string>()
  for (const { eventId, destination, kind, atMs } of evidence.responses) {
    if (kind === 'accepted') arrivals.record(eventId, destination, atMs)
    else if (arrivals.of(eventId, destination) === undefined) refused.add(eventId)
  }
  const entries = [...new Set(evidence.events.map(({ destination }) => destination))].flatMap((name): LedgerEntry[] => {
    const queue = evidence.events
      .filter(({ destination }) => destination === name)
      .map((event) => ({ ...event, arrival: arrivals.of(event.id, name) }))
    const heads = new KeyHeads()
    const headTimesMs = queue.map((event) => Math.max(event.committedMs, heads.add(event)))
    return queue.map((event, index) => {
      if (event.isRejected || name === 'slow') return event
      const ahead = queue.slice(0, index).filter(({ arrival }) => (arrival?.firstMs ?? Infinity) > headTimesMs[index]!).length
      const backoffMs = refused.has(event.id) ? evidence.backoffMs : 0
      const ownDestinationMs = name === 'healthy' ? 0 : ahead * DELIVERY_MS + evidence.backoffMs + backoffMs
      const excuses = [...faultExcuses(event, evidence), ...timesAmongRejected(queue, index, headTimesMs)]
      return { ...event, limit: { committedMs: event.committedMs, allowedMs: OTHERS_MS + ownDestinationMs, excuses } }
    })
  })
  return judgeLedger(entries, { uncounted: [...evidence.stalls, ...evidence.downtimes], untilMs: evidence.healedMs })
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
