import type { Clock } from '../../platform/clock.js'
import { Signal } from '../../platform/concurrency.js'
import type { Deadline } from '../../platform/deadline.js'

/**
 * The maximum total size of pipelined requests. Large enough to hide network latency, but small enough to limit
 * duplicates.
 */
const MAX_PIPELINED_BYTES = 65_536
/**
 * How long to send only one request at a time after the broker throttles, because the client is probably still near its
 * quota.
 */
const NEAR_QUOTA_MS = 60_000

/**
 * Controls when requests are sent to a broker. A broker reads one request at a time per connection, and stops reading
 * for the throttle time when a quota is exceeded. A request waiting in the socket could time out and still be written
 * later. Requests wait in this queue instead, where they can be abandoned without causing duplicates.
 */
export class BrokerQueue {
  readonly #waiters: Signal[] = []
  #bytesInFlight = 0
  #throttledUntilMs = -Infinity

  constructor(private readonly clock: Clock) {}

  /** The remaining time until the broker resumes reading. */
  get throttleMs(): number {
    return Math.max(0, this.#throttledUntilMs - this.clock.nowMs())
  }

  /**
   * Waits until the request can be sent. Returns false if the deadline can't be met. Otherwise, the caller must call
   * `leave`.
   */
  async enter(bytes: number, deadline: Deadline): Promise<boolean> {
    const wakeSignal = new Signal(this.clock)
    this.#waiters.push(wakeSignal)

    try {
      while (this.#waiters[0] !== wakeSignal || !this.#hasRoomFor(bytes)) {
        const { throttleMs } = this
        if (deadline.remainingMs() <= throttleMs) {
          return false
        }
        await wakeSignal.wait(throttleMs > 0 ? throttleMs : deadline.remainingMs())
      }

      this.#bytesInFlight += bytes
      return true
    } finally {
      this.#waiters.splice(this.#waiters.indexOf(wakeSignal), 1)
      this.#waiters[0]?.raise()
    }
  }

  /** Marks a request as complete and records the throttle time from its response. */
  leave(bytes: number, throttleTimeMs: number): void {
    this.#bytesInFlight -= bytes
    if (throttleTimeMs > 0) {
      this.#throttledUntilMs = Math.max(this.#throttledUntilMs, this.clock.nowMs() + throttleTimeMs)
    }
    this.#waiters[0]?.raise()
  }

  #hasRoomFor(bytes: number): boolean {
    if (this.throttleMs > 0) {
      return false
    }
    if (this.#bytesInFlight === 0) {
      return true
    }

    const isNearQuota = this.clock.nowMs() < this.#throttledUntilMs + NEAR_QUOTA_MS
    return !isNearQuota && this.#bytesInFlight + bytes <= MAX_PIPELINED_BYTES
  }
}
