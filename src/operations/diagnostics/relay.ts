import { usesDebezium } from '../../core/model/debezium.js'
import type { RelaySchedule } from '../../store/meta/schedule.js'
import type { DeliveryState } from './delivery-state.js'
import type { Diagnostic } from './diagnostic.js'

const MIN_TICK_SECONDS = 60
/** The longest pass that the settings allow ends within this time. */
const MAX_PASS_MS = 900_000
/** A pass may start this late, because Scheduler is precise to a minute and a paused cluster has to resume. */
const START_DELAY_MS = 60_000
/** In profile `on-demand`, the monitor rings the relay at least this often while events are due. */
const WAKE_UP_INTERVAL_MS = 120_000
/** The alarms of that profile let a tick come this late, because Scheduler and Lambda retry it. */
const TICK_DELAY_MS = 2 * 3_600_000

/** Returns the recorded schedule, or else an estimate from the last passes, which the doorbell or an outage can distort. */
export function scheduleOf({ schedule, life }: DeliveryState): RelaySchedule {
  const tickSeconds = Math.max(MIN_TICK_SECONDS, life.relay.everySeconds ?? 0)
  return schedule ?? { profile: tickSeconds < 300 ? 'continuous' : 'drain', tickSeconds }
}

/** Returns how long the relay and the cleanup may rest in profile `on-demand`, or undefined in any other. */
export function longestRestMs({ schedule }: DeliveryState): number | undefined {
  return schedule?.profile === 'on-demand' ? 1000 * schedule.tickSeconds + TICK_DELAY_MS : undefined
}

/**
 * Finds out from the relay's heartbeats whether its passes start and finish. Returns null if they do.
 *
 * One missed pass is a problem only if events are late, so that `status` names the relay before the backlog alarms fire.
 */
export function diagnoseRelay(state: DeliveryState, { areEventsLate }: { readonly areEventsLate: boolean }): Diagnostic | null {
  const { ended, lastBeganMs, lastUnfinishedMs, longestMs } = state.life.relay
  const since = (atMs: number | null | undefined): number => state.nowMs - (atMs ?? -Infinity)
  // A long pass leaves no heartbeat between its start and its end.
  if (lastBeganMs !== ended?.beganMs && since(lastBeganMs) <= MAX_PASS_MS && isAtWork(state)) return null

  const restMs = longestRestMs(state)
  const plannedMs = restMs === undefined ? 1000 * scheduleOf(state).tickSeconds : WAKE_UP_INTERVAL_MS
  // A process starts its next pass when the last one ends, however long that takes. A restart cuts the last one short.
  const intervalMs = Math.max(plannedMs, Math.min(longestMs ?? 0, MAX_PASS_MS))
  const silenceLimitMs = 3 * intervalMs + 2 * START_DELAY_MS
  const common = { lastEndedMs: ended?.atMs ?? null, heals: false, affected: null, actions: [] }

  if (since(lastBeganMs) > (restMs ?? silenceLimitMs)) return { cause: 'relay-not-running', ...common }
  if (areEventsLate && since(lastBeganMs) > intervalMs + START_DELAY_MS) {
    return { cause: 'relay-not-running', ...common, ...(restMs !== undefined && { needsRing: true }) }
  }
  // A pass that was killed before a long stop says nothing about the relay that has started since.
  const isRecentPassUnfinished = since(lastUnfinishedMs) <= silenceLimitMs
  const sinceEndMs = since(ended?.atMs ?? state.life.relay.firstBeganMs)
  const endLimitMs = ended === null ? silenceLimitMs : (areEventsLate ? 1 : 2) * intervalMs + START_DELAY_MS
  return isRecentPassUnfinished && sinceEndMs > endLimitMs ? { cause: 'relay-failing', ...common } : null
}

/** Tells whether a relay holds events, or has delivered some in the last minute. Debezium gets its events without a relay. */
function isAtWork({ hasLiveLease, traffic, destinations }: DeliveryState): boolean {
  const relayed = destinations.filter((one) => !usesDebezium(one)).map(({ destination }) => destination)
  const delivering = traffic.destinations.filter(({ deliveredByMinute }) => (deliveredByMinute.at(-1) ?? 0) > 0)
  return hasLiveLease === true || delivering.some(({ destination }) => relayed.includes(destination))
}
