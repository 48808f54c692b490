export interface Clock {
  /** Returns monotonic milliseconds, which are meaningful only as differences. */
  nowMs(): number
  /** Returns the wall-clock time in milliseconds since 1970. No delivery decision depends on it. */
  epochMs(): number
  /** Resolves after `ms`, or as soon as `signal` aborts. Never rejects. */
  sleep(ms: number, signal?: AbortSignal): Promise<void>
}

export interface Random {
  /** Returns a uniformly distributed number in [0, 1). */
  next(): number
  /** Returns a random UUID (v4) for a lease token. */
  uuid(): string
}
