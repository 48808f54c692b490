import type { ConsumerActionResult } from '../operations/consumers/change-events.js'
import type { Redrive, RetryPreview, RetryProgress } from '../operations/consumers/retry-dead-letters.js'
import type { ConsumerRow, WithOutcomes } from '../store/consumers/list.js'
import type { ConsumerFilter } from '../store/consumers/search.js'

/** The maximum number of events that one discard changes. */
export const maxDiscardedEvents = 10_000

/** The part of the console's API that shows and repairs consumers' events. */
export interface ConsumerCalls {
  /** Returns the consumers' outcomes for each row of a list, in the same order. */
  consumerOutcomes: {
    request: { readonly rows: readonly { readonly id: string; readonly destination: string }[] }
    answer: readonly WithOutcomes[]
  }
  /**
   * Lists one consumer's newest matching events. `from` is a time as the user entered it, such as `1h`. The answer has
   * `more` if older events match, or if there was no time to search them.
   */
  consumerEvents: {
    request: { readonly filter: ListFilter; readonly from?: string | undefined; readonly limit: number }
    answer: { readonly rows: readonly ConsumerRow[]; readonly more: boolean; readonly nowMs: number }
  }
  previewConsumerDiscard: { request: { readonly filter: DiscardFilter }; answer: ConsumerActionResult }
  /** Discards up to `limit` events. Requires `mayWrite`. Pass the preview's `failedUntilMs` in the filter. */
  discardForConsumer: {
    request: {
      readonly filter: DiscardFilter & { readonly failedUntilMs: number }
      readonly limit: number
      readonly reason: string
    }
    answer: ConsumerActionResult
  }
  /** Counts a consumer's dead letters. `canAccept` is true if `outOfOrder` overrides all of the refusals. */
  previewConsumerRetry: {
    request: { readonly consumer: string }
    answer: RetryPreview & { readonly canAccept: boolean }
  }
  /** Checks the refusals again and starts a redrive. Requires `mayWrite`. Returns null if there's nothing to move. */
  retryConsumer: {
    request: { readonly consumer: string; readonly reason: string; readonly outOfOrder: boolean }
    answer: Redrive | null
  }
  retryProgress: { request: Redrive; answer: RetryProgress }
}

export type ListFilter = Pick<ConsumerFilter, 'consumer' | 'state' | 'errorCode' | 'location' | 'aggregateId'>

/** Selects open failures, or events by ID. Only the CLI discards unhandled events in bulk. */
export type DiscardFilter = Omit<ListFilter, 'state'> &
  Pick<ConsumerFilter, 'ids' | 'failedUntilMs'> & { readonly state?: 'open' | 'failing' | 'gave-up' | undefined }
