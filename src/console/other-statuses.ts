import type { SqlDatabase } from '../core/ports/index.js'
import { describeAction } from '../operations/actions/catalogue.js'
import { countQueued } from '../store/actions/actions.js'
import type { Intent, OtherStatuses } from './contract.js'

/** Counts the queued events that an action leaves only because of their status, which each tab of the page adds to its filter. */
export async function countOtherStatuses(
  database: SqlDatabase,
  schema: string,
  intent: Intent,
  nowMs: number,
): Promise<OtherStatuses> {
  const { status: chosen, ...filter } = intent.filter
  if (chosen === undefined || intent.action === 'replay') return { otherStatuses: [] }
  const otherStatuses = []
  for (const status of describeAction(intent).statuses.filter((name) => name !== chosen)) {
    const queued = await countQueued(database, schema, { ...filter, status })
    const events = queued.reduce((sum, one) => sum + (one.destination === filter.to ? 0 : one.pending + one.failed), 0)
    if (events > 0) otherStatuses.push({ status, events })
  }
  // A retry is another action for each status, and without a status it would also send the scheduled events.
  if (otherStatuses.length === 0 || intent.action === 'send' || intent.action === 'redrive') return { otherStatuses }
  // The usual bound on the due time would leave out scheduled events, so the time of writing spares the later ones.
  return { otherStatuses, filterForAll: { ...filter, writtenUntilMs: Math.min(filter.writtenUntilMs ?? Infinity, nowMs + 1) } }
}
