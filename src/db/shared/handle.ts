import type { Clock } from '../../core/model/clock.js'
import { type Deadline, deadlineAfter, earlier } from '../../core/model/deadline.js'
import type { SqlDatabase } from '../../core/ports/index.js'

/** Every kind of connection accepts these options. */
export interface CommonDatabaseOptions {
  /** The timeout of a call that has no deadline of its own, including retries. The default is 60,000. */
  readonly defaultDeadlineMs?: number | undefined
  /** No call takes longer than this, including retries, even if its own deadline is later. By default there is no such limit. */
  readonly maxCallMs?: number | undefined
  /** Receives the reason while a call keeps failing or gets no response. It may be called several times a second. */
  readonly onStall?: ((reason: string) => void) | undefined
}

/** Returns the deadline of a call that starts now. */
export function deadlineOfCall(clock: Clock, own: Deadline | undefined, options: CommonDatabaseOptions): Deadline {
  const deadline = own ?? deadlineAfter(clock, options.defaultDeadlineMs ?? 60_000)
  return options.maxCallMs === undefined ? deadline : earlier(deadline, deadlineAfter(clock, options.maxCallMs))
}

/**
 * Every kind of connection implements this interface. It sends its calls through `callWithRetries`, classifies the server's
 * errors with `classifyServerError`, and words them with `failureMessage`.
 */
export interface DatabaseHandle extends SqlDatabase {
  /** Closes the idle database sessions, for example before a Lambda is frozen. It never throws, and the handle stays usable. */
  disconnect?(): Promise<void>
  /** Closes the sockets. The handle must not be used afterwards. */
  close(): Promise<void>
}
