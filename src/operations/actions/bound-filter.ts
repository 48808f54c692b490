import { randomUUID } from 'node:crypto'
import { ConfigurationError } from '../../core/model/errors.js'
import type { ActionFilter, ActionName, EventFilter } from '../../store/shared/engine-port.js'

/**
 * Actions that need a time bound because an event could fail or be delivered again between batches and be selected
 * twice.
 */
const boundedActions: readonly ActionName[] = ['redrive', 'release', 'replay']

/**
 * Limits a filter to the events that it matched at a point in time. An action runs in batches while relays keep working,
 * so a redriven event can fail again, and the next batch must not select it a second time.
 */
export function boundFilter(action: ActionName, filter: ActionFilter, atMs: number): ActionFilter {
  const { status, ids } = filter
  // A shared replay id lets each batch continue where the previous one ended.
  const replay = action === 'replay' && { replayId: filter.replayId ?? randomUUID() }

  if (boundedActions.includes(action) || status === 'failed' || status === 'pending') {
    return { ...excludeLaterChanges(filter, atMs), ...replay }
  }
  // Scheduled events are due in the future, so limit them by the time that they were written.
  return ids === undefined ? excludeLaterWrites(filter, atMs) : filter
}

/** Excludes the events that become due, fail, or are delivered or discarded after a point in time. */
export function excludeLaterChanges<Filter extends EventFilter>(filter: Filter, atMs: number): Filter {
  return { ...filter, untilMs: limitPeriod(filter.fromMs, filter.untilMs, atMs) }
}

export function excludeLaterWrites<Filter extends EventFilter>(filter: Filter, atMs: number): Filter {
  return { ...filter, writtenUntilMs: limitPeriod(filter.writtenFromMs, filter.writtenUntilMs, atMs) }
}

/** Returns a period's new end. A period that starts later becomes empty because PostgreSQL rejects a reversed one. */
function limitPeriod(fromMs = 0, untilMs = Infinity, atMs: number): number {
  // The end is exclusive, so adding 1 includes the current millisecond.
  return Math.max(fromMs, Math.min(untilMs, atMs + 1))
}

/**
 * Checks that a filter has its bounds.
 *
 * @throws ConfigurationError if two batches could select the same event
 */
export function requireBound(action: ActionName, filter: ActionFilter): void {
  const requiredFields =
    action === 'replay'
      ? (['untilMs', 'replayId'] as const)
      : boundedActions.includes(action)
        ? (['untilMs'] as const)
        : []
  for (const field of requiredFields) {
    if (filter[field] !== undefined) {
      continue
    }
    throw new ConfigurationError(
      `filter.${field}`,
      `filter.${field} is missing. Use the value that the preview returned`,
    )
  }
}
