import { setImmediate as turn } from 'node:timers/promises'
import type { Clock } from '../../../src/platform/clock.js'

/** The start time of every run, in both the relays and the database. */
export const EPOCH_MS = Date.UTC(2035, 0)

interface Timer {
  readonly atMs: number
  readonly fire: () => unknown
}

/** Time advances only when everything waits, so no result depends on the machine or its load. */
export class SimulatedClock implements Clock {
  #nowMs = 0
  /** Sorted by time and then by creation order. */
  readonly #timers: Timer[] = []

  nowMs(): number {
    return this.#nowMs
  }

  epochMs(): number {
    return EPOCH_MS + this.#nowMs
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted === true) {
      return Promise.resolve()
    }
    return new Promise((resolve) => {
      const wake = (): void => {
        signal?.removeEventListener('abort', wake)
        resolve()
      }
      this.#schedule(ms, wake)
      signal?.addEventListener('abort', wake)
    })
  }

  /** Runs real work, such as a database call, after `ms`. Time is frozen and no timers fire until it finishes. */
  after<Result>(ms: number, work: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => this.#schedule(ms, () => work().then(resolve, reject)))
  }

  /** Advances from timer to timer until `work` settles. */
  async run<Result>(work: Promise<Result>): Promise<Result> {
    const state = { hasEnded: false }
    const end = (): boolean => (state.hasEnded = true)
    work.then(end, end)
    for (;;) {
      await turn()
      if (state.hasEnded) {
        return work
      }

      const timer = this.#timers.shift()
      if (timer === undefined) {
        throw new Error(`At ${this.#nowMs} ms everything waits, and no timer is left.`)
      }
      this.#nowMs = timer.atMs
      await timer.fire()
    }
  }

  /** Every wait takes at least a millisecond so that a loop can't freeze time. */
  #schedule(ms: number, fire: Timer['fire']): void {
    const atMs = this.#nowMs + Math.max(1, Math.ceil(ms))
    this.#timers.splice(this.#timers.findLastIndex((timer) => timer.atMs <= atMs) + 1, 0, { atMs, fire })
  }
}
