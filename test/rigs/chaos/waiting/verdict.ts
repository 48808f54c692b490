import { wronglyCharged } from '../charges.js'
import type { WaitingRun, WrittenEvent } from './evidence.js'
import { coveredMs, measureWaits, type Wait } from './waits.js'

/** A relay reserves this much of a lease for settling, so only a longer stall can cost it the lease. */
const SETTLE_MS = 2000

export interface WaitingFigures {
  readonly committed: number
  /** Events that their destination never accepted. */
  readonly lost: number
  /** Events that were first accepted before an earlier event of their key. */
  readonly outOfOrder: number
  readonly stuck: number
  readonly wronglyCharged: number
  /** The number of events whose wait was judged. */
  readonly judged: number
  readonly waitedTooLong: number
  /** How often a relay that was alive and not stalled lost a lease. */
  readonly leasesLost: number
  /** The longest wait without an excuse at each destination. */
  readonly longestWaitMs: Readonly<Record<string, number>>
  readonly duplicates: number
  readonly kills: number
  readonly suspects: number
  /** The share of the run that was not counted because the machine was busy. The more it is, the less the run shows. */
  readonly stalledPercent: number
}

/** Judges a run of the scenario `waiting`. The same evidence always has the same verdict. */
export function judgeWaiting(run: WaitingRun): { readonly figures: WaitingFigures; readonly violations: readonly string[] } {
  const accepted = run.responses.filter(({ kind }) => kind === 'accepted').map(({ eventId }) => eventId)
  const arrivalRanks = new Map([...new Set(accepted)].map((id, rank) => [id, rank]))
  const lost = run.events.filter(({ id }) => !arrivalRanks.has(id))
  const overtakers = findOvertakers(run.events, arrivalRanks)
  const wrongCharges = wronglyCharged(run.settled, run.responses, run.deliveries)
  const waits = measureWaits(run)
  const late = waits.filter(({ waitedMs, allowedMs }) => waitedMs > allowedMs)
  const leasesLost = run.leasesLostMs.filter(
    (atMs) => coveredMs({ fromMs: atMs - run.leaseMs, toMs: atMs }, run.stalls) < SETTLE_MS,
  )
  const whole = { fromMs: run.events[0]?.committedMs ?? 0, toMs: run.healedMs }
  const figures: WaitingFigures = {
    committed: run.events.length,
    lost: lost.length,
    outOfOrder: overtakers.length,
    stuck: run.stuck,
    wronglyCharged: wrongCharges.length,
    judged: waits.length,
    waitedTooLong: late.length,
    leasesLost: leasesLost.length,
    longestWaitMs: longestWaits(waits),
    duplicates: accepted.length - arrivalRanks.size,
    kills: run.kills.length,
    suspects: new Set(run.suspects.map(({ id }) => id)).size,
    stalledPercent: Math.round((100 * coveredMs(whole, run.stalls)) / (whole.toMs - whole.fromMs)),
  }
  const violations = [
    ...(waits.length === 0 ? ['no wait was judged'] : []),
    ...(run.kills.length === 0 ? ['no relay was killed'] : []),
    ...run.crashes,
    ...(run.stuck > 0 ? [`stuck: ${run.stuck} events`] : []),
    ...leasesLost.map((atMs) => `a healthy relay lost a lease at ${new Date(atMs).toISOString()}`),
    ...summarizeLate(late),
    ...lost.map((event) => `${nameOf(event)} was lost`),
    ...overtakers.map((event) => `${nameOf(event)} overtook an earlier event of its key`),
    ...wrongCharges,
  ]
  return { figures, violations }
}

function findOvertakers(events: readonly WrittenEvent[], arrivalRanks: ReadonlyMap<string, number>): WrittenEvent[] {
  const latestRanks = new Map<string, number>()
  return events.filter(({ id, destination, key }) => {
    if (key === null) return false
    const rank = arrivalRanks.get(id) ?? Infinity
    const latestRank = latestRanks.get(`${destination} ${key}`) ?? -1
    latestRanks.set(`${destination} ${key}`, Math.max(rank, latestRank))
    return rank < latestRank
  })
}

function longestWaits(waits: readonly Wait[]): Record<string, number> {
  const longest: Record<string, number> = {}
  for (const { event, waitedMs } of waits) {
    longest[event.destination] = Math.max(longest[event.destination] ?? 0, Math.round(waitedMs))
  }
  return longest
}

/** One cause delays many events, so each destination gets one line, with its worst case. */
function summarizeLate(late: readonly Wait[]): string[] {
  const worstFirst = [...late].sort((a, b) => b.waitedMs - b.allowedMs - (a.waitedMs - a.allowedMs))
  return [...new Set(worstFirst.map(({ event }) => event.destination))].map((destination) => {
    const here = worstFirst.filter(({ event }) => event.destination === destination)
    const { event, waitedMs, allowedMs } = here[0]!
    const worst = `event ${event.id}, committed at ${new Date(event.committedMs).toISOString()}`
    return `${here.length} waited too long at ${destination}: ${worst}, waited ${Math.round(waitedMs)} ms (allowed: ${allowedMs})`
  })
}

function nameOf({ id, destination }: WrittenEvent): string {
  return `event ${id} at ${destination}`
}
