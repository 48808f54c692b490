import { type ActionCounts, addCounts } from '../../../store/actions/action-counts.js'
import { type Intent, maxBatchSize } from '../../contract.js'
import { callUntilResolved } from '../shared/call.js'

export interface Plan {
  /** The action, with the filter that the preview returned. */
  readonly intent: Intent
  /** Selects the matching events that must be changed before the others. */
  readonly firstFilter: Intent['filter'] | undefined
  readonly events: number
  readonly reason: string
  /** The rate limit in events per minute, or null for no limit. */
  readonly perMinute: number | null
}

export interface Progress {
  /** The request IDs of the batches sent so far. */
  readonly requests: readonly string[]
  readonly taken: number
  /** Absent until a batch changes at least one event. */
  readonly counts?: ActionCounts
}

/**
 * The batch size for `send`. It's larger than for other actions because the updates are cheap and aren't rate limited.
 */
const MAX_SEND_SIZE = 10_000

/**
 * Executes an action in batches to limit how long the destination lock is held. Checks `stop` between batches.
 *
 * @throws Error with a message for the user, after the progress so far has been reported
 */
export async function executeInBatches(
  { intent, firstFilter, events, reason, perMinute }: Plan,
  stop: AbortSignal,
  onProgress: (progress: Progress) => void,
): Promise<void> {
  // With a rate limit, one batch runs every five seconds.
  const maxSize = intent.action === 'send' ? MAX_SEND_SIZE : maxBatchSize
  const batchSize = perMinute === null ? maxSize : Math.min(maxSize, Math.ceil(perMinute / 12))

  let filter = firstFilter ?? intent.filter
  let progress: Progress = { requests: [], taken: 0 }
  while (progress.taken < events && !stop.aborted) {
    const startedAtMs = Date.now()
    const request = crypto.randomUUID()
    // Report the ID first so that the outcome can be read even if the response is lost.
    onProgress((progress = { ...progress, requests: [...progress.requests, request] }))

    const maxRows = Math.min(batchSize, events - progress.taken)
    const batch = await callUntilResolved('act', { ...intent, filter, reason, request, maxRows })
    const changedCount = batch.events
    if (changedCount === 0) {
      if (filter === intent.filter) {
        return
      }
      filter = intent.filter
      continue
    }

    const counts = progress.counts === undefined ? batch : addCounts(progress.counts, batch)
    onProgress((progress = { ...progress, taken: counts.events, counts }))
    if (perMinute !== null && progress.taken < events) {
      await sleep((changedCount / perMinute) * 60_000 - (Date.now() - startedAtMs), stop)
    }
  }
}

async function sleep(ms: number, stop: AbortSignal): Promise<void> {
  if (ms <= 0 || stop.aborted) {
    return
  }
  await new Promise<void>((resolve) => {
    const timer = setTimeout(resolve, ms)
    stop.addEventListener('abort', () => {
      clearTimeout(timer)
      resolve()
    })
  })
}
