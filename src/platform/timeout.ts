type Work<Value> = (signal: AbortSignal) => Promise<Value>

/**
 * Returns the result of `work`, or undefined on timeout. A timeout aborts the signal, but doesn't wait for `work` to
 * stop. Unlike `AbortSignal.timeout()`, the timer keeps the process alive.
 *
 * @param createError Creates the error to throw on timeout, instead of returning undefined.
 */
export function withinTimeout<Value>(timeoutMs: number, work: Work<Value>, createError: () => Error): Promise<Value>
export function withinTimeout<Value>(timeoutMs: number, work: Work<Value>): Promise<Value | undefined>
export async function withinTimeout<Value>(
  timeoutMs: number,
  work: Work<Value>,
  createError?: () => Error,
): Promise<Value | undefined> {
  const controller = new AbortController()
  let timer: ReturnType<typeof setTimeout> | undefined
  const timedOut = new Promise<undefined>((resolve, reject) => {
    timer = setTimeout(() => {
      // Settle first so that the abort's error doesn't win the race.
      if (createError === undefined) {
        resolve(undefined)
      } else {
        reject(createError())
      }
      controller.abort()
    }, timeoutMs)
  })

  try {
    return await Promise.race([timedOut, work(controller.signal)])
  } finally {
    clearTimeout(timer)
  }
}
