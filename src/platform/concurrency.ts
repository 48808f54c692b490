import type { Clock } from './clock.js'

/**
 * Wakes a single waiter, which also resumes on timeout. Even a 0 ms wait yields to the event loop so that polling can't
 * starve it. If the signal is raised without a waiter, the next wait returns immediately.
 */
export class Signal {
  #isRaised = false
  #waiting: AbortController | undefined

  constructor(private readonly clock: Clock) {}

  raise(): void {
    this.#isRaised = true
    this.#waiting?.abort()
  }

  async wait(ms: number): Promise<void> {
    if (!this.#isRaised) {
      this.#waiting = new AbortController()
      await this.clock.sleep(Math.max(0, ms), this.#waiting.signal)
      this.#waiting = undefined
    }
    this.#isRaised = false
  }
}

/**
 * Serializes and coalesces calls. All callers that arrive while a call is in flight share the next one because the
 * current one may have started too early to see their work. `call` must not reject.
 */
export function coalesceCalls(call: () => Promise<unknown>): () => Promise<void> {
  let last: Promise<unknown> = Promise.resolve()
  let next: Promise<void> | undefined
  return () => {
    next ??= last.then(async () => {
      next = undefined
      last = call()
      await last
    })
    return next
  }
}
