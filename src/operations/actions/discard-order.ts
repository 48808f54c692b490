import type { QueuedEvents } from '../../store/actions/actions.js'
import type { ActionFilter } from '../../store/shared/engine-port.js'
import type { EventIntent } from './catalog.js'

/**
 * Returns the filter for the events that a discard must remove first, or null if the order doesn't matter. If an early
 * batch removed a failed event, relays would send the matching events that it was blocking.
 *
 * @param queued the events that match the action's filter
 * @param batchEvents the maximum number of events per transaction
 */
export function findFirstDiscardFilter(
  { action, filter }: EventIntent,
  queued: readonly QueuedEvents[],
  batchEvents: number,
): ActionFilter | null {
  const pending = queued.reduce((sum, queue) => sum + queue.pending, 0)
  const failed = queued.reduce((sum, queue) => sum + queue.failed, 0)

  const canUnblock = action === 'discard' && pending > 0 && failed > 0
  return canUnblock && pending + failed > batchEvents ? { ...filter, status: 'pending' } : null
}
