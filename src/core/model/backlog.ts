/** The error code for a destination paused by an operator. The pause lasts until the destination is resumed. */
export const pausedByOperator = 'PausedByOperator'

/** The actor recorded in the audit log when a migration pauses a destination or reroutes events. */
export const deploymentActor = 'deployment'

/** Returns the state of a paused destination, as `outbox status` and the console show it. */
export function describePause(actor: string | null): string {
  return actor === deploymentActor ? 'paused by a deployment' : 'paused by an operator'
}

/** The maximum number of queued events counted across all backlogs. Ages aren't subject to this limit. */
export const maxCountedEvents = 2_000_000

/** Returns whether counting stopped at the limit, in which case all counts are lower bounds. */
export function areCountsLimited(backlogs: readonly Backlog[]): boolean {
  return countQueuedEvents(backlogs) >= maxCountedEvents
}

/** At this backlog size, diagnostics examine only the oldest events because they read each event multiple times. */
export const minDeepEvents = 500_000

export function isBacklogDeep(backlogs: readonly Backlog[]): boolean {
  return countQueuedEvents(backlogs) >= minDeepEvents
}

function countQueuedEvents(backlogs: readonly Backlog[]): number {
  return backlogs.reduce(
    (sum, backlog) => sum + backlog.due + backlog.scheduled + backlog.failed + backlog.acknowledged,
    0,
  )
}

/** A summary of a destination's undelivered events. Ages are measured using the database clock. */
export interface Backlog {
  /** The destination name, or an empty string for unrouted events. */
  readonly destination: string
  /** Whether the deployment defines this destination. If `false`, its events aren't delivered. */
  readonly configured: boolean
  /** The URL, ARN or name of the queue, topic or bus, or `null` if no deployment has recorded it. */
  readonly target: string | null
  /**
   * Why relays are skipping the destination, or `null` unless it's down or paused. `seconds` is the time remaining,
   * which is thousands of years after `outbox pause`.
   */
  readonly paused: {
    /** The time until relays try it again. */
    readonly seconds: number
    /** The code of the last error, or `PausedByOperator`. */
    readonly errorCode: string
    /** The reason for the pause. */
    readonly error: string
  } | null
  /** The age of the oldest due event, or 0 if there is none. Excludes failed and acknowledged events. */
  readonly ageSeconds: number
  /** The number of due events. Excludes failed and acknowledged events. */
  readonly due: number
  /** The number of events that aren't due yet. */
  readonly scheduled: number
  /** The number of events that were rejected at least once and will be retried. */
  readonly retrying: number
  /**
   * The number of unacknowledged suspected poison events, which were in flight during three or more consecutive
   * crashes.
   */
  readonly suspected: number
  /** The number of events that an operator has acknowledged. */
  readonly acknowledged: number
  /** The number of unacknowledged failed events. */
  readonly failed: number
  /** The time since the oldest unacknowledged failure, or 0 if there is none. */
  readonly oldestFailedSeconds: number
  /** The number of ordering keys blocked by a failed event. */
  readonly blockedKeys: number
}

/** The period over which a destination's current write and delivery rates are measured. */
export const secondsForCurrentRates = 10
