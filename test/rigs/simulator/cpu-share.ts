import type { Clock } from '../../../src/platform/clock.js'

/** A Lambda function with this much memory has a whole core. */
const FULL_CORE_MIB = 1769
/** The function may use its share of each such period at full speed, and then waits for the next. */
const PERIOD_MS = 20

/** The CPU of one Lambda invocation, which has a share of a core in proportion to its memory. It is a token bucket. */
export class CpuShare {
  readonly #share: number
  #quotaMs: number
  #busyUntilMs = 0

  constructor(
    private readonly clock: Clock,
    memoryMiB: number,
  ) {
    this.#share = Math.min(1, memoryMiB / FULL_CORE_MIB)
    this.#quotaMs = this.#share * PERIOD_MS
  }

  /** Resolves after all earlier work and `cpuMs` of new work are done. */
  async use(cpuMs: number): Promise<void> {
    const startMs = Math.max(this.clock.nowMs(), this.#busyUntilMs)
    const quotaMs = Math.min(this.#share * PERIOD_MS, this.#quotaMs + (startMs - this.#busyUntilMs) * this.#share)
    const durationMs = Math.max(cpuMs, (cpuMs - quotaMs) / this.#share)
    this.#quotaMs = quotaMs + durationMs * this.#share - cpuMs
    this.#busyUntilMs = startMs + durationMs
    await this.clock.sleep(Math.round(this.#busyUntilMs - this.clock.nowMs()))
  }

  /** Makes a call that takes half of `cpuMs` before its request, and half after its response. */
  async around<Result>(cpuMs: number, call: () => Promise<Result>): Promise<Result> {
    await this.use(cpuMs / 2)
    const result = await call()
    await this.use(cpuMs / 2)
    return result
  }
}
