import type { Deadline } from './deadline.js'

/** A lease gives one relay the events of a claim for a limited time. */
export interface Lease {
  /** Each claim has a new UUID as its token. */
  readonly token: string
  /** No request starts after this deadline, because the lease could expire before the response arrives. */
  readonly sendBy: Deadline
}

/** A claim returns one of these for each event and destination. It joins the row of `events` with its queue row. */
export interface ClaimedEvent {
  readonly lease: Lease
  /** This UUID stays the same on every retry and replay. */
  readonly id: string
  /** Determines the delivery order within an ordering key. */
  readonly seq: bigint
  /** The type is null if the event's row was deleted manually. Such an event is settled as failed. */
  readonly eventType: string | null
  readonly eventVersion: number
  readonly aggregateType: string | null
  readonly aggregateId: string | null
  readonly orderingKey: string | null
  /** Holds the verbatim text of a JSON object, or null if there are no headers. */
  readonly headers: string | null
  /** The number of attempts that count towards `maxAttempts`. It is the column `queue.attempts`. */
  readonly countedAttempts: number
  /** Counts all attempts, including those during outages. It is the column `queue.tries`. */
  readonly attempts: number
  /** Counts the consecutive relays that crashed while they held this event. */
  readonly crashes: number
  /** True if the destination has accepted another event since this event's last attempt. */
  readonly othersAccepted: boolean
  /** True if a failure of this event does not block its ordering key. */
  readonly skips: boolean
  /** Identifies the replay that queued the event, or is null if it is not being replayed. */
  readonly replayId: string | null
  /** True if consumers should handle the replay even though they have handled the original. */
  readonly again: boolean
  readonly createdAtMs: number
  readonly dueAtMs: number
  readonly payloadBytes: number
  /** Holds the verbatim JSON text. It is null above 48,000 bytes, and must then be fetched in chunks. */
  readonly payload: string | null
}

/** Publishers encode this form of an event, whose row exists and whose payload is loaded. */
export interface OutboundEvent extends ClaimedEvent {
  readonly eventType: string
  readonly payload: string
}

/** The message format. `cloudevents` wraps the payload in a CloudEvents 1.0 envelope, and `raw` sends only the payload. */
export type MessageFormat = 'cloudevents' | 'raw'

/**
 * The message format for destinations that support binary data. `binary` sends the decoded bytes of a `{"base64": "..."}`
 * payload.
 */
export type BodyFormat = MessageFormat | 'binary'
