import type { OutboundEvent } from '../model/event.js'
import type { PublishAnswer } from '../model/outcome.js'

/** A message is an event encoded for one destination. Only its publisher knows the shape of `entry`. */
export interface Message<Entry = unknown> {
  readonly eventId: string
  /** This size counts against `Publisher.limits.maxBytes`. */
  readonly bytes: number
  readonly entry: Entry
}

/** A refused event can never be sent unchanged: `reason` says why and how to fix it, `code` is for filters. */
export type Preparation<Entry = unknown> =
  | { readonly ok: true; readonly message: Message<Entry>; readonly droppedHeaders: number }
  | { readonly ok: false; readonly code: string; readonly reason: string }

/** A destination sets its own pace with these. The relay's settings apply to the first two if they are left out. */
export interface Pace {
  /** The publisher ends each request within this time, and the relay makes its leases long enough for that. */
  readonly requestTimeoutMs?: number | undefined
  /** The maximum number of concurrent requests from one relay. */
  readonly requestsInFlight?: number | undefined
  /** All relays together send at most this many events a second. It is an integer of at least 1. */
  readonly maxPerSecond?: number | undefined
}

export interface Publisher<Entry = unknown> {
  /** Limits the number of messages in one request and their total size. */
  readonly limits: {
    readonly maxEntries: number
    readonly maxBytes: number
    /** Names the source of the limit in error messages, for example `its attribute MaximumMessageSize`. */
    readonly maxBytesFrom?: string | undefined
    /** A larger payload is refused without being read. The default is `maxBytes`, for a message that contains its payload. */
    readonly maxPayloadBytes?: number | undefined
  }
  /**
   * True if one request may hold several events of an ordering key. The publisher then guarantees that they are written in
   * order, and none without those before it, even if the request fails or times out.
   */
  readonly keepsKeyOrder?: boolean
  readonly pace?: Pace | undefined
  /** Names the queue, topic or bus in logs. */
  readonly resource?: string | undefined
  /** Encodes and validates an event, without side effects. */
  prepare(event: OutboundEvent): Preparation<Entry>
  /** Reads the destination's size limit again, so that `limits` and `prepare` follow it. It never throws. */
  readonly refreshLimit?: (() => Promise<void>) | undefined
  /** Sends one request and classifies the response. Service and network errors are returned, never thrown. */
  publish(messages: readonly Message<Entry>[]): Promise<PublishAnswer>
}
