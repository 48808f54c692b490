import { ConfigurationError } from '../../core/model/errors.js'
import type { InboxScope } from '../../store/shared/inbox-port.js'
import { explainMissingTable, type InNewSession } from './session.js'

/** Maximum number of records deleted in one transaction. That many keys of any length fit into one Data API response. */
const BATCH_SIZE = 500
const MAX_AGE_DAYS = 36_500

/** Says which of the inbox's records to delete. */
export interface PruneOptions {
  /** Deletes the records of events that were handled more than this many days ago: an integer from 1 to 36,500. */
  readonly olderThanDays: number
  /** Stops pruning after the current batch, for example `AbortSignal.timeout(50_000)`. */
  readonly signal?:
    | {
        /** It is read between two batches. */
        readonly aborted: boolean
      }
    | undefined
}

/** Says how far the pruning got. */
export interface PruneResult {
  /** Number of records deleted. */
  readonly deleted: number
  /** True if `signal` stopped the pruning, so that old records may remain. */
  readonly more: boolean
}

export async function pruneInbox(
  inNewSession: InNewSession,
  scopes: readonly InboxScope[],
  { olderThanDays, signal }: Partial<PruneOptions> = {},
): Promise<PruneResult> {
  if (olderThanDays === undefined || !Number.isInteger(olderThanDays) || olderThanDays < 1 || olderThanDays > MAX_AGE_DAYS) {
    const seen = typeof olderThanDays === 'number' ? olderThanDays : JSON.stringify(olderThanDays)
    throw new ConfigurationError('olderThanDays', `olderThanDays must be an integer from 1 to ${MAX_AGE_DAYS}, not ${seen}`)
  }
  let deleted = 0
  for (const scope of scopes) {
    let deletedInBatch: number
    do {
      if (signal?.aborted === true) return { deleted, more: true }
      deletedInBatch = await inNewSession(({ store, run }) =>
        store.prune(run, scope, { olderThanDays, limit: BATCH_SIZE }).catch(explainMissingTable(scope, 'SELECT and DELETE')),
      )
      deleted += deletedInBatch
    } while (deletedInBatch === BATCH_SIZE)
  }
  return { deleted, more: false }
}
