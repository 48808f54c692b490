// A caller may forget to await a write. Where the commit is ours, it must neither overtake that write nor ignore its failure.
import { processWide } from './process-wide.js'

const { watched, failed, effects } = processWide('unfinished-calls', () => ({
  watched: new WeakMap<object, Set<Call<unknown>>>(),
  /** These calls failed before anybody had awaited them. */
  failed: new WeakSet<object>(),
  /** For a call that runs the caller's own code, this says whether that code has begun. */
  effects: new WeakMap<object, () => boolean>(),
}))

/** This promise knows whether anybody has awaited it. */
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
 * Makes the commit of `tx` wait for `work`, if `watchCalls` has been called for it. Once `hasEffectBegun`, the caller's commit
 * may come from within `work`, and would wait for itself. Only a commit after `endOfWork` then waits.
 */
export function beforeCommit<Value>(tx: unknown, work: Promise<Value>, hasEffectBegun?: () => boolean): Promise<Value> {
  const calls = watched.get(tx as object)
  if (calls === undefined) return work
  const call: Call<Value> = new Call((resolve, reject) => {
    work.then(
      (value) => {
        calls.delete(call)
        resolve(value)
      },
      (error: unknown) => {
        // Whoever awaits the call gets its error, and decides about the transaction.
        if (call.isAwaited) calls.delete(call)
        else failed.add(call)
        reject(error)
      },
    )
  })
  calls.add(call)
  if (hasEffectBegun !== undefined) effects.set(call, hasEffectBegun)
  return call
}

/** Says that the caller's function has returned, so the next commit of `tx` is our own. */
export function endOfWork(tx: object): void {
  for (const call of watched.get(tx) ?? []) effects.delete(call)
}

export interface WatchedCalls {
  /** Waits for the unfinished calls. It throws if one of them fails, or if one has failed that nobody awaited. */
  finish(): Promise<void>
  stop(): void
}

export function watchCalls(tx: object): WatchedCalls {
  const outer = watched.get(tx)
  const calls = new Set<Call<unknown>>()
  watched.set(tx, calls)
  const finish = async (): Promise<void> => {
    const committing = [...calls].filter((call) => !failed.has(call) && effects.get(call)?.() === true)
    // This also visits the calls that are added meanwhile.
    for (const call of calls) if (!committing.includes(call) && !(failed.has(call) && call.isAwaited)) await call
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
      if (outer === undefined) watched.delete(tx)
      else watched.set(tx, outer)
    },
  }
}
