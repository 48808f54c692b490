import { SqlError, type SqlFailureKind } from '../../core/model/errors.js'
import { inheritAdvice } from '../../core/model/general-advice.js'
import type { Clock, Random } from '../../platform/clock.js'
import type { Deadline } from '../../platform/deadline.js'

const backoffBaseMs = 100
const backoffCapMs = 5_000
const resumingStepMs = 1_000
/** The number of attempts for the `briefly` strategy. The delays between them are 0.5-1 s, 1-2 s and 2-4 s. */
const brieflyAttempts = 4
const brieflyBaseMs = 1_000
/**
 * How long a call must keep failing before `onStall` is called. This ignores a single deadlock or lost connection but
 * reports persistent failures in about 3 s.
 */
const stalledAfterFailingMs = 1_000
const stalledAfterSilenceMs = 3_000
const noResponseMessage =
  `no response within ${stalledAfterSilenceMs / 1000} s; ` +
  'the database may be unreachable, overloaded, waiting for a lock or out of disk space'

/** These failures leave nothing in the database, so any statement outside a transaction may be retried after them. */
export const failuresWithoutEffect: readonly SqlFailureKind[] = ['not-executed', 'rolled-back']
/** An idempotent statement may also be retried when its outcome is unknown. */
export const transientFailures: readonly SqlFailureKind[] = [...failuresWithoutEffect, 'ambiguous']

/**
 * The retry strategy for a failed call.
 * - `resuming` retries every 1-2 s.
 * - `backoff` retries with exponential backoff from 100 ms.
 * - `briefly` retries a few times, for errors that are usually permanent but also occur during secret rotation.
 * - `never` doesn't retry.
 */
export type RetryStrategy = 'resuming' | 'backoff' | 'briefly' | 'never'

export interface Failure {
  readonly error: SqlError
  readonly strategy: RetryStrategy
}

export interface RetryOptions {
  readonly clock: Clock
  readonly random: Random
  readonly deadline: Deadline
  /** The call is retried after these kinds of failure. */
  readonly retryOn: readonly SqlFailureKind[]
  /** The signal of an attempt aborts after this time, or at the deadline if that is sooner. */
  readonly attemptTimeoutMs: number
  /** Classifies an error from the client library. */
  readonly classify: (error: unknown) => Failure
  /** Receives the reason while a call keeps failing or gets no response. */
  readonly onStall?: ((reason: string) => void) | undefined
}

export interface RetryResult<Result> {
  readonly answer: Result
  /** True if an earlier attempt may also have run. */
  readonly repeated: boolean
}

/**
 * Retries a call until it succeeds or the deadline is reached. After an ambiguous attempt, a later failure is thrown as
 * `ambiguous` too because it does not prove that the earlier attempt had no effect.
 */
export async function callWithRetries<Result>(
  call: (signal: AbortSignal) => Promise<Result>,
  options: RetryOptions,
): Promise<RetryResult<Result>> {
  const { clock, random, deadline, retryOn, classify } = options
  const startedMs = clock.nowMs()
  let repeated = false
  // Count `briefly` failures separately so that a long outage doesn't use up the retries needed to reload a rotated
  // password.
  let briefFailures = 0

  for (let attempt = 1; ; attempt++) {
    if (deadline.remainingMs() <= 0) {
      throw repeated ? asAmbiguous(createDeadlineError()) : createDeadlineError()
    }

    try {
      return { answer: await withinDeadline(call, options), repeated }
    } catch (thrown) {
      const { error, strategy } = classify(thrown)
      const waitMs = computeDelayMs(strategy, strategy === 'briefly' ? ++briefFailures : attempt, random)
      const shouldRetry =
        (retryOn.includes(error.kind) || strategy === 'briefly') &&
        strategy !== 'never' &&
        (strategy !== 'briefly' || briefFailures < brieflyAttempts) &&
        waitMs < deadline.remainingMs()
      if (!shouldRetry) {
        throw repeated ? asAmbiguous(error) : error
      }

      // Waiting for a paused cluster to resume is expected, so don't report it as a stall.
      if (strategy !== 'resuming' && clock.nowMs() - startedMs >= stalledAfterFailingMs) {
        options.onStall?.(error.message)
      }
      repeated ||= error.kind === 'ambiguous'
      await clock.sleep(waitMs)
    }
  }
}

export function createDeadlineError(): SqlError {
  return new SqlError('not-executed', 'the deadline passed before the statement could be sent', {
    errorName: 'DeadlineExceeded',
  })
}

/** Returns the delay before the next attempt, jittered to between 50% and 100%. */
function computeDelayMs(strategy: RetryStrategy, attempt: number, random: Random): number {
  const jitter = 0.5 + random.next() / 2
  switch (strategy) {
    case 'resuming':
      return resumingStepMs * 2 * jitter
    case 'briefly':
      return brieflyBaseMs * 2 ** (attempt - 1) * jitter
    case 'backoff':
      return Math.min(backoffCapMs, backoffBaseMs * 2 ** (attempt - 1)) * jitter
    case 'never':
      return 0
  }
}

async function withinDeadline<Result>(
  call: (signal: AbortSignal) => Promise<Result>,
  { clock, deadline, attemptTimeoutMs, onStall }: RetryOptions,
): Promise<Result> {
  const request = new AbortController()
  const completion = new AbortController()
  const completesWithin = (ms: number): Promise<boolean> =>
    clock.sleep(ms, completion.signal).then(() => completion.signal.aborted)

  const watch = async (): Promise<void> => {
    let timeoutMs = Math.min(attemptTimeoutMs, deadline.remainingMs())
    if (onStall !== undefined && timeoutMs > stalledAfterSilenceMs) {
      if (await completesWithin(stalledAfterSilenceMs)) {
        return
      }
      onStall(noResponseMessage)
      timeoutMs -= stalledAfterSilenceMs
    }

    if (!(await completesWithin(timeoutMs))) {
      request.abort()
    }
  }

  void watch()
  try {
    return await call(request.signal)
  } finally {
    // Pass a reason to avoid the cost of creating an exception and stack trace on every call.
    completion.abort('answered')
  }
}

function asAmbiguous(error: SqlError): SqlError {
  if (error.kind === 'ambiguous' || error.kind === 'oversize') {
    return error
  }

  const message = `an earlier attempt may have run; the last one failed with ${error.message}`
  const { errorName, sqlState, errorNumber, cause } = error
  return inheritAdvice(new SqlError('ambiguous', message, { errorName, sqlState, errorNumber, cause }), error)
}
