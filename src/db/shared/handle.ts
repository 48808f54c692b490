import type { SqlDatabase } from '../../core/ports/index.js'
import type { Clock } from '../../platform/clock.js'
import { type Deadline, deadlineAfter, earlierDeadline } from '../../platform/deadline.js'

/**
 * Options common to all connection types.
 *
 * @hidden
 */
export interface CommonDatabaseOptions {
  /**
   * The timeout in milliseconds, including retries, for calls that don't specify a deadline. It applies to each call
   * separately, so it doesn't limit a whole transaction.
   *
   * @default 60000
   */
  readonly defaultDeadlineMs?: number | undefined
  /**
   * The maximum duration of any call in milliseconds, including retries. Applies even if the call specifies a later
   * deadline.
   *
   * @default - no limit
   */
  readonly maxCallMs?: number | undefined
  /**
   * Called with the reason while a call keeps failing or isn't getting a response. It can be called multiple times per
   * second.
   *
   * @default - none
   * @hidden
   */
  readonly onStall?: ((reason: string) => void) | undefined
}

/** Returns the deadline of a call that starts now. */
export function resolveCallDeadline(
  clock: Clock,
  callerDeadline: Deadline | undefined,
  options: CommonDatabaseOptions,
): Deadline {
  const deadline = callerDeadline ?? deadlineAfter(clock, options.defaultDeadlineMs ?? 60_000)
  return options.maxCallMs === undefined ? deadline : earlierDeadline(deadline, deadlineAfter(clock, options.maxCallMs))
}

/**
 * The interface for all connection types. Implementations send calls through `callWithRetries`, classify server errors
 * with `classifyServerError` and format them with `formatFailureSummary`.
 */
export interface DatabaseHandle extends SqlDatabase {
  /**
   * Closes the idle database sessions, for example before a Lambda is frozen. It never throws, and the handle stays
   * usable.
   */
  disconnect?(): Promise<void>
  /** Closes the sockets. The handle must not be used afterwards. */
  close(): Promise<void>
}
