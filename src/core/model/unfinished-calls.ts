// A caller might forget to await a write. When we control the commit, it must wait for that write and fail if the write
// fails.
import { processWide } from '../../platform/process-wide.js'

const { watched, failed, effects } = processWide('unfinished-calls', () => ({
  watched: new WeakMap<object, Set<Call<unknown>>>(),
  /** Calls that failed before being awaited. */
  failed: new WeakSet<object>(),
  /** For each call that runs a user callback, returns whether the callback has started. */
  effects: new WeakMap<object, () => boolean>(),
}))

/** A promise that tracks whether it was awaited. */
class Call<Value> extends Promise<Value> {
  static override readonly [Symbol.species] = Promise
  isAwaited = false

  override then<Result = Value, Other = never>(
    onValue?: ((value: Value) => Result | PromiseLike<Result>) | null,
    onError?: ((error: unknown) => Other | PromiseLike<Other>) | null,
  ): Promise<Result | Other> {
    this.isAwaited = true
    return super.then(onValue, onError)
  }
}

/**
 * Makes the commit of `tx` wait for `work` if `tx` was passed to `watchCalls`. Once `hasEffectBegun` returns true, the
 * user's callback has started and might commit from inside `work`. To avoid a deadlock, commits then skip the wait
 * until `endOfWork`.
 */
export function beforeCommit<Value>(tx: unknown, work: Promise<Value>, hasEffectBegun?: () => boolean): Promise<Value> {
  const calls = watched.get(tx as object)
  if (calls === undefined) {
    return work
  }

  const call: Call<Value> = new Call((resolve, reject) => {
    work.then(
      (value) => {
        calls.delete(call)
        resolve(value)
      },
      (error: unknown) => {
        // If the caller awaits the call, it receives the error and decides whether to commit.
        if (call.isAwaited) {
          calls.delete(call)
        } else {
          failed.add(call)
        }
        reject(error)
      },
    )
  })

  calls.add(call)
  if (hasEffectBegun !== undefined) {
    effects.set(call, hasEffectBegun)
  }
  return call
}

/**
 * Records that the user's callback returned. It can no longer commit `tx`, so the next commit can safely wait for all
 * calls.
 */
export function endOfWork(tx: object): void {
  for (const call of watched.get(tx) ?? []) {
    effects.delete(call)
  }
}

export interface WatchedCalls {
  /** Waits for unfinished calls. Throws if any of them fails or if an earlier call failed without being awaited. */
  finish(): Promise<void>
  stop(): void
}

export function watchCalls(tx: object): WatchedCalls {
  const outer = watched.get(tx)
  const calls = new Set<Call<unknown>>()
  watched.set(tx, calls)

  const finish = async (): Promise<void> => {
    const committing = [...calls].filter((call) => !failed.has(call) && effects.get(call)?.() === true)
    // The loop also visits calls added while it's waiting.
    for (const call of calls) {
      if (!committing.includes(call) && !(failed.has(call) && call.isAwaited)) {
        await call
      }
    }
  }

  let failure: Promise<void> | undefined
  return {
    finish() {
      const finished = failure ?? finish()
      finished.catch(() => {
        failure = finished
      })
      return finished
    },
    stop() {
      if (outer === undefined) {
        watched.delete(tx)
      } else {
        watched.set(tx, outer)
      }
    },
  }
}
