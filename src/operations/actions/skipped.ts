import type { QueuedEvents } from '../../store/actions/actions.js'
import { eventActions, type EventIntent } from './catalog.js'

/** Returns the queues with in-flight events that the action must skip. */
export function getQueuesInFlight(
  { action, filter }: EventIntent,
  queued: readonly QueuedEvents[],
): readonly QueuedEvents[] {
  if (!eventActions[action].statuses.includes('pending')) {
    return []
  }
  return queued.filter((queue) => queue.held > 0 && queue.destination !== filter.to)
}

/**
 * Counts the matching events that an action skips for the reason in its `except` text, as opposed to being in flight.
 *
 * @param queued the events that matched before the action
 * @param changed the number of events that the action changes without a limit
 */
export function countSkipped(
  { action, filter }: EventIntent,
  queued: readonly QueuedEvents[],
  changed: number,
): number {
  const sum = (count: (queue: QueuedEvents) => number): number =>
    queued.reduce((total, queue) => total + count(queue), 0)
  const atTarget = sum((queue) =>
    queue.destination === (filter.to ?? queue.destination) ? queue.pending + queue.failed : 0,
  )

  switch (action) {
    case 'discard':
    case 'redrive':
      return 0
    case 'reroute':
      return atTarget
    case 'replay':
      // A continued replay would otherwise count the events queued by its earlier batches.
      return filter.replayId === undefined ? atTarget : 0
    case 'release':
      return Math.max(0, sum((queue) => queue.failed) - changed)
    case 'send':
      return Math.max(0, sum((queue) => queue.pending - queue.held) - changed)
    case 'acknowledge':
      return Math.max(0, sum((queue) => queue.pending + queue.failed - queue.held) - changed)
  }
}
