import { usesDebezium } from '../../core/model/debezium.js'
import type { DeliveryState } from './delivery-state.js'
import type { Diagnostic } from './diagnostic.js'
import { resolveRelaySchedule, START_DELAY_MS, WAKE_UP_INTERVAL_MS } from './relay-schedule.js'

/** An upper bound on the duration of a run with any valid settings. */
const MAX_PASS_MS = 900_000
/** How late the `on-demand` alarms allow a scheduled invocation to be, to account for Scheduler and Lambda retries. */
const TICK_DELAY_MS = 2 * 3_600_000

/**
 * Returns the longest expected gap between relay or cleanup runs with the `on-demand` profile. Otherwise returns
 * undefined.
 */
export function getMaxIdleMs({ schedule }: DeliveryState): number | undefined {
  return schedule?.profile === 'on-demand' ? 1000 * schedule.tickSeconds + TICK_DELAY_MS : undefined
}

/**
 * Uses heartbeats to check that relay runs are starting and finishing. Returns null if they are.
 *
 * If events are late, even one missed run is reported so that `status` points to the relay before the backlog alarms
 * fire.
 */
export function diagnoseRelay(
  state: DeliveryState,
  { areEventsLate }: { readonly areEventsLate: boolean },
): Diagnostic | null {
  const { ended, lastBeganMs, lastUnfinishedMs, longestMs } = state.life.relay
  const msSince = (atMs: number | null | undefined): number => state.nowMs - (atMs ?? -Infinity)
  // Heartbeats are only written at the start and end of a run, so look for other signs that a long run is active.
  if (lastBeganMs !== ended?.beganMs && msSince(lastBeganMs) <= MAX_PASS_MS && isRelayActive(state)) {
    return null
  }

  const maxIdleMs = getMaxIdleMs(state)
  const plannedMs = maxIdleMs === undefined ? 1000 * resolveRelaySchedule(state).tickSeconds : WAKE_UP_INTERVAL_MS
  // A relay process starts each run when the previous one ends, so the interval is at least a run's duration. Use the
  // longest recorded run because a restart may have cut the latest one short.
  const intervalMs = Math.max(plannedMs, Math.min(longestMs ?? 0, MAX_PASS_MS))
  const silenceLimitMs = 3 * intervalMs + 2 * START_DELAY_MS
  const common = { lastEndedMs: ended?.atMs ?? null, heals: false, affected: null, actions: [] }

  if (msSince(lastBeganMs) > (maxIdleMs ?? silenceLimitMs)) {
    return { cause: 'relay-not-running', ...common }
  }
  if (areEventsLate && msSince(lastBeganMs) > intervalMs + START_DELAY_MS) {
    return { cause: 'relay-not-running', ...common, ...(maxIdleMs !== undefined && { needsRing: true }) }
  }

  // Ignore a run that was killed before a long downtime because it doesn't reflect on the current relay.
  const isRecentPassUnfinished = msSince(lastUnfinishedMs) <= silenceLimitMs
  const sinceEndMs = msSince(ended?.atMs ?? state.life.relay.firstBeganMs)
  const endLimitMs = ended === null ? silenceLimitMs : (areEventsLate ? 1 : 2) * intervalMs + START_DELAY_MS
  return isRecentPassUnfinished && sinceEndMs > endLimitMs ? { cause: 'relay-failing', ...common } : null
}

/**
 * Returns whether a relay has a lease or delivered events in the last minute. Ignores Debezium, which doesn't use a
 * relay.
 */
function isRelayActive({ hasLiveLease, traffic, destinations }: DeliveryState): boolean {
  const relayed = destinations.filter((backlog) => !usesDebezium(backlog)).map(({ destination }) => destination)
  const delivering = traffic.destinations.filter(({ deliveredByMinute }) => (deliveredByMinute.at(-1) ?? 0) > 0)
  return hasLiveLease === true || delivering.some(({ destination }) => relayed.includes(destination))
}
