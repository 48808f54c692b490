import { TIMED_OUT } from '../../platform/deadline.js'

/** Thrown when the caller stops waiting. The operation itself might still be running. */
export class TimeoutError extends Error {
  readonly code = 'TimeoutError'

  constructor(description: string) {
    super(`${TIMED_OUT} waiting for ${description}`)
  }
}

/** Waits for a promise and throws `TimeoutError` as soon as the signal aborts. */
export function untilAborted<Value>(
  promise: Promise<Value>,
  signal: AbortSignal,
  description = 'a response',
): Promise<Value> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(new TimeoutError(description))
    if (signal.aborted) {
      abort()
    } else {
      signal.addEventListener('abort', abort)
    }
    void promise.finally(() => signal.removeEventListener('abort', abort)).then(resolve, reject)
  })
}
