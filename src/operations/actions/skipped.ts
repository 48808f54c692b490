import type { QueuedEvents } from '../../store/actions/actions.js'
import { eventActions, type EventIntent } from './catalogue.js'

/** Returns the queues in which an action must leave events alone, because they are in flight. */
export function queuesInFlight({ action, filter }: EventIntent, queued: readonly QueuedEvents[]): readonly QueuedEvents[] {
  if (!eventActions[action].statuses.includes('pending')) return []
  return queued.filter((one) => one.held > 0 && one.destination !== filter.to)
}

/**
 * Counts the events that match an action's filter and are not in flight, but that it skips for the reason in its `except`.
 *
 * @param queued the events that matched before the action
 * @param changed the number of events that it changes if no limit stops it
 */
export function countSkipped({ action, filter }: EventIntent, queued: readonly QueuedEvents[], changed: number): number {
  const sum = (count: (one: QueuedEvents) => number): number => queued.reduce((total, one) => total + count(one), 0)
  const atTarget = sum((one) => (one.destination === (filter.to ?? one.destination) ? one.pending + one.failed : 0))
  switch (action) {
    case 'discard':
    case 'redrive':
      return 0
    case 'reroute':
      return atTarget
    case 'replay':
      // A replay that continues would count the events of its own earlier batches.
      return filter.replayId === undefined ? atTarget : 0
    case 'release':
      return Math.max(0, sum((one) => one.failed) - changed)
    case 'send':
      return Math.max(0, sum((one) => one.pending - one.held) - changed)
    case 'acknowledge':
      return Math.max(0, sum((one) => one.pending + one.failed - one.held) - changed)
  }
}
