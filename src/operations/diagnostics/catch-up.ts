// Recognizes the backlog that a pause or an outage leaves behind. It needs no fix, but its measurements look like a bottleneck.
import type { Cause } from '../../store/monitor/causes.js'
import type { DeliveryState } from './delivery-state.js'
import type { Diagnostic } from './diagnostic.js'
import type { Recovery } from './recovery.js'
import { getMaxStartDelayMs } from './relay-schedule.js'
import type { Throughput } from './throughput.js'

const MINUTE_MS = 60_000
/** Deliveries must exceed writes by this factor so that noise doesn't make a steady backlog appear to shrink. */
const MIN_SHRINK_FACTOR = 1.05
/** How much longer than predicted a catch-up can take, since the rates vary. */
const DURATION_TOLERANCE = 2

/** Returns whether a backlog is left over from before a recovery, and hasn't stopped shrinking. */
export function isDraining(
  cause: Cause,
  throughput: Throughput | null,
  recovery: Recovery,
  state: DeliveryState,
): boolean {
  const traffic = state.traffic.destinations.find(({ destination }) => destination === cause.destination)
  const deliveredByMinute = traffic?.deliveredByMinute ?? []
  const sinceRecoveryMs = state.nowMs - recovery.atMs
  const predatesRecovery = cause.oldestMs <= recovery.atMs
  if (predatesRecovery && isTooEarlyToJudge(sinceRecoveryMs, deliveredByMinute, state)) {
    return true
  }

  // Also consider the last minute because the current rate dips between relay runs.
  const delivered = Math.max(throughput?.delivered ?? 0, deliveredByMinute.at(-1) ?? 0)
  const written = throughput?.written ?? 0
  if (delivered <= MIN_SHRINK_FACTOR * written) {
    return false
  }

  // Events that queued up behind the backlog are part of the catch-up, but a much later burst isn't.
  const predictedMs = ((recovery.atMs - recovery.stoppedAtMs) * written) / (delivered - written)
  return predatesRecovery || sinceRecoveryMs <= DURATION_TOLERANCE * predictedMs
}

export function isCatchingUp(diagnostic: Diagnostic): boolean {
  return 'resumedAtMs' in diagnostic || 'recoveredAtMs' in diagnostic
}

/** Returns whether the relay hasn't had a full minute to deliver since the recovery. */
function isTooEarlyToJudge(
  sinceRecoveryMs: number,
  deliveredByMinute: readonly number[],
  state: DeliveryState,
): boolean {
  if (sinceRecoveryMs < MINUTE_MS) {
    return true
  }

  const earlierMinutes = deliveredByMinute.slice(-Math.floor(sinceRecoveryMs / MINUTE_MS), -1)
  return sinceRecoveryMs < getMaxStartDelayMs(state) + MINUTE_MS && earlierMinutes.every((events) => events === 0)
}
