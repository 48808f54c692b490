import type { Clock } from './clock.js'

/** A point in monotonic time after which no new work starts. */
export interface Deadline {
  /** Returns the remaining time in milliseconds. The value is negative after the deadline. */
  remainingMs(): number
}

/** Returns a deadline `ms` from now. */
export function deadlineAfter(clock: Clock, ms: number): Deadline {
  const expiresAtMs = clock.nowMs() + ms
  return { remainingMs: () => expiresAtMs - clock.nowMs() }
}

/** Returns the earlier of two deadlines. */
export function earlierDeadline(a: Deadline, b: Deadline): Deadline {
  return { remainingMs: () => Math.min(a.remainingMs(), b.remainingMs()) }
}

/** Returns a deadline that also passes as soon as `stop` aborts. */
export function unlessStopped(deadline: Deadline, stop: AbortSignal | undefined): Deadline {
  return { remainingMs: () => (stop?.aborted === true ? 0 : deadline.remainingMs()) }
}

/** Our timeout errors contain this phrase, as do AWS's. `isTimeout` recognizes both by it. */
export const TIMED_OUT = 'timed out'
