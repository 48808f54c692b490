import type { SqlDatabase } from '../core/ports/index.js'
import { boundFilter, excludeLaterChanges, excludeLaterWrites } from '../operations/actions/bound-filter.js'
import { describeAction } from '../operations/actions/catalog.js'
import { findFirstDiscardFilter } from '../operations/actions/discard-order.js'
import { findAwakeWarning } from '../operations/actions/keeps-awake.js'
import { findDestinationsToPause } from '../operations/actions/pause-first.js'
import { findPreviewRisk } from '../operations/actions/preview-risk.js'
import { countSkipped, getQueuesInFlight } from '../operations/actions/skipped.js'
import { resolveFilter } from '../operations/input/event-ids.js'
import { readReplayLimits } from '../operations/repair/replay-limits.js'
import { countQueued, previewAction, type QueuedEvents } from '../store/actions/actions.js'
import { readGroups } from '../store/list/queued-groups.js'
import { readDatabaseNowMs } from '../store/monitor/doctor.js'
import type { ActionFilter, StatusName } from '../store/shared/engine-port.js'
import { type Calls, type Intent, maxBatchSize, type OtherStatuses } from './contract.js'
import { checkPeriods } from './lists.js'

/** Describes what an action would change, what it would skip and what harm it can do. */
export async function readPreview(
  database: SqlDatabase,
  schema: string,
  { action, filter: rawFilter, shownAtMs }: Calls['preview']['request'],
): Promise<Calls['preview']['answer']> {
  checkPeriods(rawFilter)
  const filter = await resolveFilter(database, schema, rawFilter, 'filter.ids')
  const nowMs = await readDatabaseNowMs(database)
  const atMs = Math.min(shownAtMs ?? nowMs, nowMs)

  // A card without a status counts pending and failed events, but not scheduled ones.
  const isDueOnly = shownAtMs !== undefined && (filter.status ?? filter.ids) === undefined && action !== 'replay'
  const bounded = { action, filter: isDueOnly ? excludeLaterChanges(filter, atMs) : boundFilter(action, filter, atMs) }
  // A new replay hasn't queued anything yet, so omit its ID to save a lookup per event.
  const preview = await previewAction(database, schema, {
    action,
    filter: { ...bounded.filter, replayId: filter.replayId },
  })

  const queued = await countQueued(database, schema, bounded.filter)
  const held = getQueuesInFlight({ action, filter }, queued).reduce((sum, queue) => sum + queue.held, 0)
  const skipped = countSkipped({ action, filter }, queued, preview.events)

  const excludedStatuses = isDueOnly ? (['scheduled'] as const) : listExcludedStatuses({ action, filter })
  const otherStatuses = await countOtherStatuses(database, schema, { action, filter }, excludedStatuses, nowMs)
  const acknowledged = await countAcknowledged(database, schema, bounded.filter, queued)

  const pauseFirst =
    action === 'discard'
      ? await findDestinationsToPause(database, schema, { filter, queued, batchEvents: maxBatchSize })
      : []
  const firstFilter = findFirstDiscardFilter(bounded, queued, maxBatchSize)
  // Excluding later events can't make an earlier one overtake them, so it doesn't add to a card's risk.
  const risk = await findPreviewRisk(database, schema, isDueOnly ? { action, filter } : bounded, preview, queued)

  return {
    ...preview,
    ...(risk !== null && { risk }),
    ...(await findAwakeWarning(database, schema, bounded)),
    ...otherStatuses,
    ...(await readReplayLimits(database, schema, { action, filter })),
    ...(pauseFirst.length > 0 && { pauseFirst }),
    ...(firstFilter !== null && { firstFilter }),
    eventTypes: preview.events === 0 ? [] : await listEventTypes(database, schema, bounded),
    acknowledged,
    held,
    skipped,
    filter: bounded.filter,
  }
}

/** Lists the statuses that an action applies to but its filter excludes. */
function listExcludedStatuses(intent: Intent): readonly StatusName[] {
  const { status } = intent.filter
  if (status === undefined || intent.action === 'replay') {
    return []
  }
  return describeAction(intent).statuses.filter((name) => name !== status)
}

/** Counts the queued events that an action excludes only because of their status. */
async function countOtherStatuses(
  database: SqlDatabase,
  schema: string,
  { action, filter: { status: _status, ...filter } }: Intent,
  statuses: readonly StatusName[],
  nowMs: number,
): Promise<Omit<OtherStatuses, 'acknowledged'>> {
  const otherStatuses = []
  for (const status of statuses) {
    const events = sumMovable(await countQueued(database, schema, { ...filter, status }), filter)
    if (events > 0) {
      otherStatuses.push({ status, events })
    }
  }

  // Don't offer a combined filter for retries. Each status needs its own action, and scheduled events would also be
  // sent.
  if (otherStatuses.length === 0 || action === 'send' || action === 'redrive') {
    return { otherStatuses }
  }
  return { otherStatuses, filterForAll: excludeLaterWrites(filter, nowMs) }
}

async function countAcknowledged(
  database: SqlDatabase,
  schema: string,
  { unacknowledged, ...filter }: ActionFilter,
  queued: readonly QueuedEvents[],
): Promise<number> {
  if (unacknowledged === undefined) {
    return 0
  }
  return Math.max(0, sumMovable(await countQueued(database, schema, filter), filter) - sumMovable(queued, filter))
}

/** Totals the events that aren't already at the action's target. */
function sumMovable(queued: readonly QueuedEvents[], { to }: ActionFilter): number {
  return queued.reduce((sum, queue) => sum + (queue.destination === to ? 0 : queue.pending + queue.failed), 0)
}

async function listEventTypes(database: SqlDatabase, schema: string, { action, filter }: Intent): Promise<string[]> {
  if (action === 'replay' || filter.eventType !== undefined) {
    return []
  }

  const { groups } = await readGroups(database, schema, filter)
  const movableGroups = groups.filter(({ destination }) => destination !== filter.to)
  return [...new Set(movableGroups.flatMap(({ eventType }) => eventType ?? []))]
}
