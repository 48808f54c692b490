import { setImmediate as turn } from 'node:timers/promises'
import type { Clock } from '../../../src/platform/clock.js'

/**
 * A clock that advances only through `sleep` or `advance`. A sleep with a signal acts as a timeout and doesn't advance
 * the clock. It ends when the signal aborts or the clock reaches its deadline.
 */
export class TestClock implements Clock {
  readonly slept: number[] = []
  #now = 0
  readonly #guards = new Set<{ readonly at: number; readonly wake: () => void }>()

  nowMs(): number {
    return this.#now
  }

  epochMs(): number {
    return this.#now
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    if (signal === undefined) {
      this.slept.push(ms)
      this.advance(ms)
      return Promise.resolve()
    }
    if (signal.aborted || ms <= 0) {
      return Promise.resolve()
    }
    return new Promise((resolve) => {
      const guard = {
        at: this.#now + ms,
        wake: () => {
          this.#guards.delete(guard)
          resolve()
        },
      }
      this.#guards.add(guard)
      signal.addEventListener('abort', guard.wake)
    })
  }

  advance(ms: number): void {
    this.#now += ms
    for (const guard of this.#guards) {
      if (guard.at <= this.#now) {
        guard.wake()
      }
    }
  }
}

/** A clock that only the test advances. Throws if the relay busy-waits, which would otherwise hang the test. */
export class SteadyClock extends TestClock {
  #readCount = 0

  override nowMs(): number {
    if (++this.#readCount > 100_000) {
      throw new Error('the relay spins')
    }
    return super.nowMs()
  }

  override sleep(ms: number, signal = new AbortController().signal): Promise<void> {
    return super.sleep(ms, signal)
  }

  async passUntil(atMs: number): Promise<void> {
    while (this.nowMs() < atMs) {
      await turn()
      this.#readCount = 0
      this.advance(20)
    }
    await turn()
  }
}
