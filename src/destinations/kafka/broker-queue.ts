import type { Clock } from '../../core/model/clock.js'
import type { Deadline } from '../../core/model/deadline.js'
import { Signal } from '../../core/model/concurrency.js'

/** Requests are pipelined up to this size in total, which hides the network's latency and risks few duplicates. */
const MAX_PIPELINED_BYTES = 65_536
/** Nothing is pipelined for this long after a throttle time, because any request may exceed the quota again. */
const NEAR_QUOTA_MS = 60_000

/**
 * Decides when a request may be written to one broker. A broker reads one request of a connection at a time, and after one that
 * exceeds a quota it reads nothing for the throttle time. A request that waited in the socket would time out and still be written
 * later, so requests wait here, where giving up causes no duplicate.
 */
export class BrokerQueue {
  readonly #waiting: Signal[] = []
  #bytesInFlight = 0
  #throttledUntilMs = -Infinity

  constructor(private readonly clock: Clock) {}

  /** The time for which the broker still reads nothing. */
  get throttleMs(): number {
    return Math.max(0, this.#throttledUntilMs - this.clock.nowMs())
  }

  /** Waits for a request's turn, and returns false if that does not come by the deadline. After true, call `leave`. */
  async enter(bytes: number, deadline: Deadline): Promise<boolean> {
    const changed = new Signal(this.clock)
    this.#waiting.push(changed)
    try {
      while (this.#waiting[0] !== changed || !this.#hasRoomFor(bytes)) {
        const { throttleMs } = this
        if (deadline.remainingMs() <= throttleMs) return false
        await changed.wait(throttleMs > 0 ? throttleMs : deadline.remainingMs())
      }
      this.#bytesInFlight += bytes
      return true
    } finally {
      this.#waiting.splice(this.#waiting.indexOf(changed), 1)
      this.#waiting[0]?.raise()
    }
  }

  /** Ends a request, and records the throttle time of its response. */
  leave(bytes: number, throttleTimeMs: number): void {
    this.#bytesInFlight -= bytes
    if (throttleTimeMs > 0) this.#throttledUntilMs = Math.max(this.#throttledUntilMs, this.clock.nowMs() + throttleTimeMs)
    this.#waiting[0]?.raise()
  }

  #hasRoomFor(bytes: number): boolean {
    if (this.throttleMs > 0) return false
    if (this.#bytesInFlight === 0) return true
    const isNearQuota = this.clock.nowMs() < this.#throttledUntilMs + NEAR_QUOTA_MS
    return !isNearQuota && this.#bytesInFlight + bytes <= MAX_PIPELINED_BYTES
  }
}
