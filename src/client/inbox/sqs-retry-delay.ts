// Decides when a failed message should return to its queue.
import { toFields } from '../../platform/value-types.js'
import { getAttempt, type SqsRecord } from './sqs-record.js'

const QUICK_RETRY_SECONDS = [2, 10, 30]
/** At most one in four retries is quick, which limits the retry time that's lost if it can't be made up later. */
const RETRIES_PER_QUICK_RETRY = 4
/** SQS rejects a visibility timeout that ends more than 12 hours after the message was received. */
const MAX_DELAY_SECONDS = 11 * 3600

export interface RetryPolicy {
  readonly visibilitySeconds: number
  /** Infinity if the queue has no dead-letter queue. */
  readonly maxAttempts: number
}

export interface Failure {
  readonly record: SqsRecord
  /** Undefined if the handler didn't run. */
  readonly error: unknown
}

/** Returns the delay for a message that can never succeed, or undefined to keep the queue's visibility timeout. */
export function choosePermanentDelaySeconds({ maxAttempts }: RetryPolicy, record: SqsRecord): 0 | undefined {
  // Without a working dead-letter queue, a delay of 0 would loop until the message expires.
  const attempt = getAttempt(record)
  return maxAttempts !== Infinity && attempt <= maxAttempts ? 0 : undefined
}

/** Returns the delay for a message that might succeed later, or undefined to keep the queue's visibility timeout. */
export function chooseRetryDelaySeconds(
  { visibilitySeconds, maxAttempts }: RetryPolicy,
  { record, error }: Failure,
  batchStartMs: number,
): number | undefined {
  const attempt = getAttempt(record)

  // Make up for the quick retries so that the last attempt is no earlier than it would have been without them.
  if (attempt === maxAttempts - 1) {
    const firstReceiveMs = Number(record.attributes?.ApproximateFirstReceiveTimestamp)
    const nowMs = Date.now()
    const delaySeconds = Math.min(MAX_DELAY_SECONDS, attempt * visibilitySeconds - (nowMs - firstReceiveMs) / 1000)
    // A new timeout counts from now, but the queue's timeout has been running since the batch was received.
    const remainingSeconds = visibilitySeconds - (nowMs - batchStartMs) / 1000
    return delaySeconds > Math.max(0, remainingSeconds) ? Math.ceil(delaySeconds) : undefined
  }

  const quickSeconds = QUICK_RETRY_SECONDS[attempt - 1] ?? Infinity
  const hasSpareAttempts = attempt * RETRIES_PER_QUICK_RETRY < maxAttempts
  // A handler that timed out might still be running, and retrying it sooner would add load.
  const hasTimedOut = toFields(error)['code'] === 'HandlerTimedOut'
  return hasSpareAttempts && !hasTimedOut && quickSeconds < visibilitySeconds ? quickSeconds : undefined
}
