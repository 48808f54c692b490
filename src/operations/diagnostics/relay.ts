import type { RelaySchedule } from '../../store/meta/schedule.js'
import type { DeliveryState } from './delivery-state.js'
import type { Diagnostic } from './diagnostic.js'

const MIN_TICK_SECONDS = 60
/** A pass may start this late, because Scheduler is precise to a minute and a paused cluster has to resume. */
const START_DELAY_MS = 60_000

/** Returns the recorded schedule, or else an estimate from the last passes, which the doorbell or an outage can distort. */
export function scheduleOf({ schedule, life }: DeliveryState): RelaySchedule {
  const tickSeconds = Math.max(MIN_TICK_SECONDS, life.relay.everySeconds ?? 0)
  return schedule ?? { profile: tickSeconds < 300 ? 'continuous' : 'drain', tickSeconds }
}

/**
 * Finds out from the relay's heartbeats whether its passes start and finish. Returns null if they do.
 *
 * One missed pass is a problem only if events are late, so that `status` names the relay before the backlog alarms fire.
 */
export function diagnoseRelay(state: DeliveryState, { areEventsLate }: { readonly areEventsLate: boolean }): Diagnostic | null {
  const { ended, lastBeganMs, lastUnfinishedMs } = state.life.relay
  const since = (atMs: number | null | undefined): number => state.nowMs - (atMs ?? -Infinity)
  // A process starts its next pass when the last one ends, however long that takes.
  const intervalMs = Math.max(1000 * scheduleOf(state).tickSeconds, ended === null ? 0 : ended.atMs - ended.beganMs)
  const silenceLimitMs = 3 * intervalMs + 2 * START_DELAY_MS
  const common = { lastEndedMs: ended?.atMs ?? null, heals: false, affected: null, actions: [] }

  if (since(lastBeganMs) > (areEventsLate ? intervalMs + START_DELAY_MS : silenceLimitMs)) {
    return { cause: 'relay-not-running', ...common }
  }
  // A pass that was killed before a long stop says nothing about the relay that has started since.
  const isRecentPassUnfinished = since(lastUnfinishedMs) <= silenceLimitMs
  const sinceEndMs = since(ended?.atMs ?? state.life.relay.firstBeganMs)
  const endLimitMs = ended === null ? silenceLimitMs : (areEventsLate ? 1 : 2) * intervalMs + START_DELAY_MS
  return isRecentPassUnfinished && sinceEndMs > endLimitMs ? { cause: 'relay-failing', ...common } : null
}
