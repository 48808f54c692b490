/**
 * Says why a destination rejected a message.
 * - `event`: The event is malformed, too large or has forbidden characters. It can never be sent unchanged.
 * - `busy`: The destination is unavailable: it throttles, does not respond, or says that it is down. The attempt never counts
 *   towards `maxAttempts`.
 * - `unclear`: Any other error, such as an internal error, a missing permission or a missing queue, may affect all events or
 *   only this one.
 */
export type Fault = 'event' | 'busy' | 'unclear'

/**
 * The result for one entry of a request. It is `missing` if the response lists the entry as neither successful nor failed, so
 * that it may or may not have arrived.
 */
export type EntryAnswer =
  | { readonly kind: 'accepted'; readonly messageId: string }
  | {
      readonly kind: 'refused'
      readonly fault: Fault
      readonly code: string
      readonly reason: string
      /** @deprecated It has no effect, because relays judge a destination by what it accepts. */
      readonly destinationUp?: true
      /** Set with the fault `busy` if the destination says that it gets too much. */
      readonly throttled?: true
      /** Set if other subscribers may have received the message. Each retry gives them a duplicate, so retries are rare. */
      readonly partlyDelivered?: true
    }
  | { readonly kind: 'missing' }

/** The message was not written, for example because an earlier one of its ordering key was rejected. */
export interface Unsent {
  readonly kind: 'unsent'
}

/** The error code of a fault with `retryAfterMs`. */
export const RETRY_AFTER = 'RetryAfter'

/** Classifies a destination's response to a request. */
export type PublishAnswer =
  /** There is one result for each message, in the order sent. */
  | { readonly kind: 'answered'; readonly entries: readonly (EntryAnswer | Unsent)[] }
  /** The whole request was rejected because of its content. Bisecting finds the invalid message. */
  | { readonly kind: 'request-fault'; readonly code: string; readonly reason: string }
  /** The whole request failed (throttling, internal error, network, timeout, permission). Some messages may have arrived. */
  | DestinationFault

export interface DestinationFault {
  readonly kind: 'destination-fault'
  readonly fault: Exclude<Fault, 'event'>
  readonly code: string
  readonly reason: string
  /** Set with the fault `busy` if the destination says that it gets too much. */
  readonly throttled?: true
  /** The destination asked for a backoff of this length. It is an integer, which the publisher has bounded. */
  readonly retryAfterMs?: number
}

/** The relay settles each claimed event with one of these outcomes. */
export type Outcome =
  | { readonly kind: 'delivered'; readonly messageId: string }
  /** The event is retried after `delayMs`, which is an integer. */
  | {
      readonly kind: 'retry'
      readonly delayMs: number
      /** True if the attempt counts towards `maxAttempts`. */
      readonly charge: boolean
      /** Set if this very event has failed, and not a request that it shared. First attempts then take precedence over it. */
      readonly rejected?: true
      readonly throttled?: true
      readonly errorCode: string
      readonly error: string
    }
  | { readonly kind: 'failed'; readonly charge: boolean; readonly errorCode: string; readonly error: string }
  /** The event is released as if it had never been claimed. */
  | { readonly kind: 'unsent' }
