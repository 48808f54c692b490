import { setTimeout as pause } from 'node:timers/promises'
import type { Interval } from '../../../support/deliveries/judge.js'

const WATCH_INTERVAL_MS = 100
/** The system prefers a process that mostly sleeps, so each round of watchStalls also computes, as a relay does. */
const COMPUTE_MICROSECONDS = 2000
/** On an idle machine, a round exceeds its interval by much less than this. */
const ON_TIME_MS = 30

/**
 * Runs a query ten times per second and returns the intervals when the machine couldn't keep up. Like a relay, each
 * round needs a timer, the CPU and the database. It takes no locks, so any delay is caused by the machine.
 */
export async function watchStalls(stop: AbortSignal, query: () => Promise<unknown>): Promise<readonly Interval[]> {
  const stalls: Interval[] = []
  while (!stop.aborted) {
    const fromMs = Date.now()
    await pause(WATCH_INTERVAL_MS)
    const start = process.cpuUsage()
    for (let used = { user: 0, system: 0 }; used.user + used.system < COMPUTE_MICROSECONDS;) {
      used = process.cpuUsage(start)
    }
    await query()
    // A relay sleeps less than this task, and so loses more. The whole round therefore counts as stalled.
    if (Date.now() - fromMs > WATCH_INTERVAL_MS + ON_TIME_MS) {
      stalls.push({ fromMs, toMs: Date.now() })
    }
  }
  return stalls
}
