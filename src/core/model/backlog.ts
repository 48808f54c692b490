/** The error code of a destination that an operator has paused. Such a pause lasts until the destination is resumed. */
export const pausedByOperator = 'PausedByOperator'

/** The audit log names this actor for the pauses and reroutes of a migration. */
export const deploymentActor = 'deployment'

/** Returns the state of a paused destination, as `outbox status` and the console show it. */
export function describePause(actor: string | null): string {
  return actor === deploymentActor ? 'paused by a deployment' : 'paused by an operator'
}

/** The counts of all backlogs together cover at most this many queued events. Their ages cover all. */
export const maxCountedEvents = 2_000_000

/** Tells whether the counts have reached their limit, so that each of them is a lower bound. */
export function areCountsLimited(backlogs: readonly Backlog[]): boolean {
  return countQueuedEvents(backlogs) >= maxCountedEvents
}

/** The search for the causes of a backlog reads each event several times, so from this many it reads only the oldest. */
export const minDeepEvents = 500_000

export function isDeep(backlogs: readonly Backlog[]): boolean {
  return countQueuedEvents(backlogs) >= minDeepEvents
}

function countQueuedEvents(backlogs: readonly Backlog[]): number {
  return backlogs.reduce((sum, one) => sum + one.due + one.scheduled + one.failed + one.acknowledged, 0)
}

/** Describes the undelivered events of one destination. Ages are measured by the database's clock. */
export interface Backlog {
  /** The name is empty for events that have no route. */
  readonly destination: string
  /** False if the deployment does not define this destination, so that no relay delivers its events. */
  readonly configured: boolean
  /** The URL, ARN or name of the queue, topic or bus. It is null if no deployment has recorded it. */
  readonly target: string | null
  /** Set while relays skip the destination, because it is down or an operator has paused it. */
  readonly paused: {
    /** The time until relays try it again. */
    readonly seconds: number
    /** The code of the last error, or `PausedByOperator`. */
    readonly errorCode: string
    /** Says why it is paused. */
    readonly error: string
  } | null
  /** Age of the oldest event that is due, neither failed nor acknowledged; 0 if there is none. */
  readonly ageSeconds: number
  /** Counts the events that are due and neither failed nor acknowledged. */
  readonly due: number
  /** Counts the events that are not due yet. */
  readonly scheduled: number
  /** Counts the events that were rejected at least once and will be retried. */
  readonly retrying: number
  /** Counts unacknowledged suspected poison events: those that were in flight in three or more consecutive crashes. */
  readonly suspected: number
  /** Counts the events that an operator has acknowledged. */
  readonly acknowledged: number
  /** Counts the failed events that have not been acknowledged. */
  readonly failed: number
  /** The time since the oldest of those events failed, or 0 if there is none. */
  readonly oldestFailedSeconds: number
  /** Counts the ordering keys that a failed event blocks. */
  readonly blockedKeys: number
}
