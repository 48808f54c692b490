import type { SqlDatabase } from '../core/ports/index.js'
import { describeAction } from '../operations/actions/catalog.js'
import { countQueued } from '../store/actions/actions.js'
import type { Intent, OtherStatuses } from './contract.js'

/** Counts queued events that an action excludes only because of the status filter added by the current tab. */
export async function countOtherStatuses(
  database: SqlDatabase,
  schema: string,
  intent: Intent,
  nowMs: number,
): Promise<OtherStatuses> {
  const { status: selectedStatus, ...filter } = intent.filter
  if (selectedStatus === undefined || intent.action === 'replay') {
    return { otherStatuses: [] }
  }

  const otherStatuses = []
  for (const status of describeAction(intent).statuses.filter((name) => name !== selectedStatus)) {
    const queued = await countQueued(database, schema, { ...filter, status })
    const events = queued.reduce(
      (sum, queue) => sum + (queue.destination === filter.to ? 0 : queue.pending + queue.failed),
      0,
    )
    if (events > 0) {
      otherStatuses.push({ status, events })
    }
  }

  // Don't offer a combined filter for retries. Each status needs its own action, and scheduled events would also be
  // sent.
  if (otherStatuses.length === 0 || intent.action === 'send' || intent.action === 'redrive') {
    return { otherStatuses }
  }

  // Exclude new events by write time because the usual bound on due time would also exclude scheduled events.
  return {
    otherStatuses,
    filterForAll: { ...filter, writtenUntilMs: Math.min(filter.writtenUntilMs ?? Infinity, nowMs + 1) },
  }
}
