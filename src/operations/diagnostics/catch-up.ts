// Recognizes the backlog that a pause leaves behind. It needs no fix, but its measurements look like a bottleneck.
import type { Cause } from '../../store/monitor/causes.js'
import type { Resume } from '../../store/monitor/resumes.js'
import type { DeliveryState } from './delivery-state.js'
import type { Diagnostic } from './diagnostic.js'
import { getMaxStartDelayMs } from './relay.js'
import type { Throughput } from './throughput.js'

const MINUTE_MS = 60_000
/** Deliveries must exceed writes by this factor so that noise doesn't make a steady backlog appear to shrink. */
const MIN_SHRINK_FACTOR = 1.05
/** How much longer than predicted a catch-up can take, since the rates vary. */
const DURATION_TOLERANCE = 2

/** Returns the resume that a destination is catching up from, unless its backlog has stopped shrinking. */
export function findCatchUp(cause: Cause, throughput: Throughput | null, state: DeliveryState): Resume | undefined {
  const resume = state.resumes?.find(({ destination }) => destination === cause.destination)
  if (resume === undefined) {
    return undefined
  }

  const traffic = state.traffic.destinations.find(({ destination }) => destination === cause.destination)
  const deliveredByMinute = traffic?.deliveredByMinute ?? []
  const sinceResumeMs = state.nowMs - resume.atMs
  const predatesResume = cause.oldestMs <= resume.atMs
  if (predatesResume && isTooEarlyToJudge(sinceResumeMs, deliveredByMinute, state)) {
    return resume
  }

  // Also consider the last minute because the current rate dips between relay runs.
  const delivered = Math.max(throughput?.delivered ?? 0, deliveredByMinute.at(-1) ?? 0)
  const written = throughput?.written ?? 0
  if (delivered <= MIN_SHRINK_FACTOR * written) {
    return undefined
  }

  // Events that queued up behind the pause's backlog are part of the catch-up, but a much later burst isn't.
  const predictedMs = ((resume.atMs - resume.pausedAtMs) * written) / (delivered - written)
  return predatesResume || sinceResumeMs <= DURATION_TOLERANCE * predictedMs ? resume : undefined
}

export function isCatchingUp(diagnostic: Diagnostic): boolean {
  return 'resumedAtMs' in diagnostic
}

/** Returns whether the relay hasn't had a full minute to deliver since the resume. */
function isTooEarlyToJudge(sinceResumeMs: number, deliveredByMinute: readonly number[], state: DeliveryState): boolean {
  if (sinceResumeMs < MINUTE_MS) {
    return true
  }

  const earlierMinutes = deliveredByMinute.slice(-Math.floor(sinceResumeMs / MINUTE_MS), -1)
  return sinceResumeMs < getMaxStartDelayMs(state) + MINUTE_MS && earlierMinutes.every((events) => events === 0)
}
