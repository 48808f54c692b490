import type { Duration } from 'aws-cdk-lib'
import { throwConfigError } from '../../src/config/problem.js'
import { getFifoAttempts, MAX_ATTEMPTS } from '../../src/destinations/sqs/kind.js'

export const DEFAULT_ATTEMPTS = 5
/** Lambda allows this long for a cold start, in addition to the function's timeout. */
const COLD_START_SECONDS = 10
/** The alarms wait for three delays, so a longer delay would make them too slow. */
const MAX_DELAY_SECONDS = 90 * 60
/** The Data API holds a crashed function's locks for three minutes. Add a minute for a cold start and a statement. */
const LOCK_SECONDS = 4 * 60

export interface RetryProps {
  readonly retryDelay?: Duration
  readonly retryFor?: Duration
  readonly maxReceiveCount?: number
}

interface QueueSettings {
  readonly order: 'fifo' | 'standard'
  readonly visibilitySeconds: number
  readonly retention: Duration
}

/**
 * Returns the visibility timeout for a consumer's queue, which is the time between attempts.
 *
 * @throws ConfigurationError if `retryDelay` is out of range, or if it's set and `retryFor` is missing or too short.
 */
export function resolveVisibilitySeconds({ retryDelay, retryFor }: RetryProps, timeoutSeconds: number): number {
  if (retryDelay === undefined) {
    // AWS recommends six times the function's timeout. Five attempts must also outlast a crashed function's locks.
    return Math.max(60, 6 * timeoutSeconds)
  }

  const seconds = retryDelay.isUnresolved() ? NaN : retryDelay.toSeconds({ integral: false })
  const minSeconds = timeoutSeconds + COLD_START_SECONDS
  if (!Number.isInteger(seconds) || seconds < minSeconds || seconds > MAX_DELAY_SECONDS) {
    const actualValue = retryDelay.isUnresolved() ? 'an unresolved token' : `${seconds} seconds`
    throwConfigError(
      'retryDelay',
      `is ${actualValue}, but must be a whole number of seconds from ${minSeconds} to ${MAX_DELAY_SECONDS}. ` +
        `It must cover the handler's timeout and ${COLD_START_SECONDS} seconds for a cold start. ` +
        'If you increase a deployed retryDelay, increase retryFor by the same factor to keep the number of attempts',
    )
  }

  checkRetriesOutlastLocks(retryFor, timeoutSeconds)
  return seconds
}

/** With a short delay, a message could use up its attempts while a crashed function still holds its locks. */
function checkRetriesOutlastLocks(retryFor: Duration | undefined, timeoutSeconds: number): void {
  if (retryFor === undefined) {
    throwConfigError('retryDelay', 'requires retryFor, such as Duration.hours(1), which replaces maxReceiveCount')
  }
  // `resolveAttempts` rejects tokens.
  if (retryFor.isUnresolved()) {
    return
  }

  const seconds = retryFor.toSeconds({ integral: false })
  const minSeconds = timeoutSeconds + LOCK_SECONDS
  if (seconds < minSeconds) {
    throwConfigError(
      'retryFor',
      `is ${seconds} seconds, but must be at least ${minSeconds} when retryDelay is set so that retries outlast a crashed function's locks`,
    )
  }
}

/**
 * Returns the `maxReceiveCount` for a consumer's queue.
 *
 * @throws ConfigurationError if both props are set or the queue can't retry for that long.
 */
export function resolveAttempts(props: RetryProps, { order, visibilitySeconds, retention }: QueueSettings): number {
  const { retryFor, maxReceiveCount } = props
  if (retryFor === undefined) {
    return maxReceiveCount ?? (order === 'fifo' ? getFifoAttempts(visibilitySeconds) : DEFAULT_ATTEMPTS)
  }
  if (maxReceiveCount !== undefined) {
    throwConfigError('retryFor', 'cannot be combined with maxReceiveCount. Specify only one of them')
  }
  if (retryFor.isUnresolved()) {
    throwConfigError('retryFor', 'is an unresolved token, but must be known at synthesis, such as Duration.hours(1)')
  }

  // The first attempt doesn't wait for a visibility timeout.
  const attempts = 1 + Math.ceil(retryFor.toSeconds({ integral: false }) / visibilitySeconds)
  // Reserve half of the retention period for waiting, as `checkRetriesFitRetention` does.
  const attemptLimit = Math.min(MAX_ATTEMPTS, Math.floor(retention.toSeconds() / 2 / visibilitySeconds))
  if (attempts <= attemptLimit) {
    return Math.max(DEFAULT_ATTEMPTS, attempts)
  }

  const maxMinutes = Math.floor(((attemptLimit - 1) * visibilitySeconds) / 60)
  const reason =
    attemptLimit === MAX_ATTEMPTS
      ? `SQS allows ${MAX_ATTEMPTS} attempts. To space them further apart, set a longer retryDelay`
      : 'messages could otherwise expire before they reach the dead-letter queue'
  return throwConfigError(
    'retryFor',
    `is ${retryFor.toHumanString()}, but must be at most ${maxMinutes} minutes because ${reason}`,
  )
}
