import type { Backlog } from '../../core/model/backlog.js'

/** The backlogs that a process is responsible for, at one moment. */
export interface Leftovers {
  readonly backlogs: readonly Backlog[]
  /** A single run should have delivered the events that are older than this. For a process that keeps running it is infinite. */
  readonly runSeconds: number
}

/** Counts the events that were left undelivered. Those that became due during the run are left to the next one. */
export function countWaiting({ backlogs, runSeconds }: Leftovers): number {
  return backlogs.reduce((sum, { configured, paused, due, retrying, ageSeconds }) => {
    if (!configured || paused !== null) return sum + due
    return sum + (ageSeconds > runSeconds ? Math.max(due, retrying) : retrying)
  }, 0)
}

/** Tells whether overdue events wait for nothing but another relay's lease, or for the short delay after a crash. */
export function isWorthWaiting({ backlogs, runSeconds }: Leftovers): boolean {
  return backlogs.some(
    ({ configured, paused, ageSeconds, retrying, suspected, blockedKeys }) =>
      configured && paused === null && ageSeconds > runSeconds && retrying + suspected + blockedKeys === 0,
  )
}
