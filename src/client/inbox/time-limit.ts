import { OutboxError } from '../../core/model/errors.js'
import { toFields } from '../../platform/value-types.js'

/** The part of the Lambda context that the inbox uses. */
export interface LambdaContext {
  /** Returns the number of milliseconds until the function times out. */
  getRemainingTimeInMillis(): number
}

/** Splits an invocation's remaining time. Any time left over is reserved for returning the response. */
export interface TimeLimit {
  /** The time until the handler is abandoned. */
  readonly workMs: number
  /** The additional time allowed after `workMs` for a rollback, or for a commit that's already in flight. */
  readonly graceMs: number
}

const MAX_MARGIN_MS = 1_000
/** The longest delay that `setTimeout` supports. Node.js fires timers with longer delays immediately. */
export const MAX_TIMER_MS = 2 ** 31 - 1

/** Caches the margin per invocation so that the last message in a batch has as much time to roll back as the first. */
const margins = new WeakMap<LambdaContext, number>()

/** Returns the second argument of a handler if it is Lambda's context. Tests and `Array.map` pass other things. */
export function findLambdaContext(argument: unknown): LambdaContext | undefined {
  return typeof toFields(argument)['getRemainingTimeInMillis'] === 'function' ? (argument as LambdaContext) : undefined
}

/** Returns undefined if there is no limit, and throws if the time is up. */
export function computeTimeLimit(context: LambdaContext | undefined): TimeLimit | undefined {
  const time = readRemainingTime(context)
  if (time === undefined) {
    return undefined
  }

  const { remainingMs, marginMs } = time
  if (remainingMs <= marginMs) {
    throw createHandlerTimeoutError()
  }
  return { workMs: remainingMs - marginMs, graceMs: marginMs / 2 }
}

/** Returns the time until the function must respond, which is after the grace period for rollbacks. */
export function computeResponseLimitMs(context: LambdaContext | undefined): number | undefined {
  const time = readRemainingTime(context)
  return time && Math.max(0, time.remainingMs - time.marginMs / 4)
}

function readRemainingTime(
  context: LambdaContext | undefined,
): { readonly remainingMs: number; readonly marginMs: number } | undefined {
  const remainingMs = context?.getRemainingTimeInMillis() ?? NaN
  if (context === undefined || !(remainingMs <= MAX_TIMER_MS)) {
    return undefined
  }

  // Treat an initial value of 0 as no limit. It's common in mock contexts and never occurs in Lambda.
  if (remainingMs === 0 && !margins.has(context)) {
    return undefined
  }

  const marginMs = margins.get(context) ?? Math.min(MAX_MARGIN_MS, Math.max(0, remainingMs) / 4)
  margins.set(context, marginMs)
  return { remainingMs, marginMs }
}

export const createHandlerTimeoutError = (): OutboxError =>
  new OutboxError(
    'HandlerTimedOut',
    'the function ran out of time before the event was handled: check whether the handler is waiting for a database lock. ' +
      'If the function needs more time, increase its timeout or reduce the batch size. ' +
      'If you increase the timeout, increase any retryFor and retryDelay by the same factor',
  )

export const createDatabaseTimeoutError = (): OutboxError =>
  new OutboxError(
    'HandlerTimedOut',
    'the function ran out of time while waiting for the database: check whether a statement is waiting for a lock, ' +
      'or the database is unavailable, resuming, overloaded or out of connections',
  )
