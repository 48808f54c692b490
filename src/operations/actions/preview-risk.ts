import type { SqlExecutor } from '../../core/ports/index.js'
import { adviseOnError } from '../../destinations/kinds.js'
import { isThrottling, plainCode } from '../../destinations/shared/fault-codes.js'
import type { ActionCounts } from '../../store/actions/action-counts.js'
import type { QueuedEvents } from '../../store/actions/actions.js'
import { readOperatorPauses } from '../../store/actions/pause.js'
import { readQueuedTraits } from '../../store/actions/queued-traits.js'
import { describeAction, type EventIntent } from './catalog.js'
import { findReplayAgainRisk } from './replay-again-risk.js'
import { findReplayRouteRisk } from './replay-route-risk.js'
import { joinRisks } from './risks.js'

/** Returns the harm that a previewed action can do, or null if it's safe for the events that it selects. */
export async function findPreviewRisk(
  executor: SqlExecutor,
  schema: string,
  intent: EventIntent,
  counts: ActionCounts & { readonly keys?: number; readonly limit?: number },
  queued: readonly QueuedEvents[],
): Promise<string | null> {
  const { events, keys = 0, limit = Infinity } = counts
  if (events === 0) {
    return null
  }

  const traits = await readQueuedTraits(executor, schema, intent)
  const pauses = intent.action === 'reroute' ? await readOperatorPauses(executor, schema) : []

  const risk = describeAction(intent).findRisk({
    filter: intent.filter,
    events,
    hasOrderingKeys: keys > 0,
    hasPending: queued.some(({ pending }) => pending > 0),
    hasMultipleQueues: queued.length > 1,
    hasSkipped: traits.some(({ isSkipped }) => isSkipped),
    hasScheduled: traits.some(({ isScheduled }) => isScheduled),
    hasThrottled: traits.some(({ retryErrorCode }) => isThrottlingError(retryErrorCode)),
    hasUnrouted: queued.some(({ destination }) => destination === ''),
    hasDeliveredToTarget: traits.some(({ isDeliveredToTarget }) => isDeliveredToTarget),
    isTargetPaused: pauses.some(({ destination }) => destination === intent.filter.to),
  })
  const againRisk = await findReplayAgainRisk(executor, schema, intent.filter, counts)
  return joinRisks(await findReplayRouteRisk(executor, schema, intent, limit), risk, againRisk)
}

function isThrottlingError(code: string | null): boolean {
  return code !== null && (isThrottling(plainCode(code)) || adviseOnError(code, null)?.kind === 'throttling')
}
