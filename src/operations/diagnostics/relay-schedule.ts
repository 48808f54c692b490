// Says when a healthy relay is expected to run.
import type { RelaySchedule } from '../../store/meta/schedule.js'
import type { Heartbeats } from '../../store/monitor/heartbeats.js'

interface Runs {
  readonly schedule: RelaySchedule | null
  readonly life: { readonly relay: Heartbeats }
}

const MIN_TICK_SECONDS = 60
/** How late a run may start. Scheduler has one-minute precision, and a paused cluster needs time to resume. */
export const START_DELAY_MS = 60_000
/** With the `on-demand` profile, the monitor invokes the relay at least this often while events are due. */
export const WAKE_UP_INTERVAL_MS = 120_000

/**
 * Returns the recorded schedule. Falls back to an estimate from recent runs, which doorbell calls or outages can skew.
 */
export function resolveRelaySchedule({ schedule, life }: Runs): RelaySchedule {
  const tickSeconds = Math.max(MIN_TICK_SECONDS, life.relay.everySeconds ?? 0)
  return schedule ?? { profile: tickSeconds < 300 ? 'continuous' : 'drain', tickSeconds }
}

/** Returns how long due events can wait for a healthy relay to start if nothing rings it. */
export function getMaxStartDelayMs(state: Runs): number {
  const { profile, tickSeconds } = resolveRelaySchedule(state)
  if (profile === 'continuous') {
    return 0
  }
  return (profile === 'on-demand' ? WAKE_UP_INTERVAL_MS : 1000 * tickSeconds) + START_DELAY_MS
}
