// Tracks the calls of `tx.commit` that come from a callback or handler instead of the transaction's owner.
import type { SqlError } from '../../core/model/errors.js'

interface Transaction {
  commit(): Promise<void>
  lostBy(): SqlError | undefined
}

export interface CommitCall {
  /** The number of running inbox handlers, which must not commit. */
  runningHandlers: number
  /** Only set during the synchronous part of `commitAsOwner`. */
  isOwnerCalling?: boolean
  isConfirmed: boolean
  /** Set if the call failed after it was sent, so it might have taken effect. */
  failure?: { readonly error: SqlError; readonly sentAtMs: number }
}

/** Also keyed by the error that aborted the transaction because that's all a user's wrapper passes through. */
export const commitCalls: WeakMap<Transaction | SqlError, CommitCall> = new WeakMap()

export const findCommitCall = (tx: Transaction): CommitCall | undefined =>
  commitCalls.get(tx) ?? commitCalls.get(tx.lostBy() ?? tx)

/** Commits for `database.transaction`, whose commit waits for any running handlers instead of being rejected. */
export function commitAsOwner(tx: Transaction): Promise<void> {
  const commitCall: Partial<CommitCall> = commitCalls.get(tx) ?? {}
  commitCall.isOwnerCalling = true
  try {
    return tx.commit()
  } finally {
    commitCall.isOwnerCalling = false
  }
}

/** Aborts the transaction if `work` calls `commit`. Has no effect on a stub or a wrapper. */
export async function withoutCommit<Value>(tx: Transaction, work: () => Promise<Value>): Promise<Value> {
  const commitCall = commitCalls.get(tx) ?? { runningHandlers: 0 }
  commitCall.runningHandlers++
  try {
    return await work()
  } finally {
    commitCall.runningHandlers--
  }
}
