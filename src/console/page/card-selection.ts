import type { Backlog } from '../../core/model/backlog.js'
import type { Diagnostic } from '../../operations/diagnostics/diagnostic.js'
import type { ActionFilter } from '../../store/shared/engine-port.js'

/**
 * Returns the number of events that cause a problem, which is what its card's actions change. The card
 * lists blocked events separately. Returns undefined if the count isn't exact or covers only blocked events.
 */
export function countCardEvents(diagnostic: Diagnostic): number | undefined {
  return diagnostic.isPartial === true ? undefined : countCauses(diagnostic) || undefined
}

/** Returns whether a card counts all of an outage's events but offers to retry only the failed ones. */
export const retriesOnlyFailed = ({ cause, filter }: Diagnostic): boolean =>
  cause === 'destination-down' && filter?.status === 'failed'

function countCauses(diagnostic: Diagnostic): number {
  if ('failed' in diagnostic && retriesOnlyFailed(diagnostic)) {
    return diagnostic.failed
  }
  return 'blocked' in diagnostic ? diagnostic.count : (diagnostic.affected?.events ?? 0)
}

/** Excludes acknowledged events from the filter of a card's link or action because the card doesn't count them. */
export function selectCardEvents(
  filter: ActionFilter,
  diagnostic: Diagnostic,
  backlogs: readonly Backlog[],
): ActionFilter {
  const hasAcknowledged = backlogs.some(
    ({ destination, acknowledged }) => acknowledged > 0 && destination === (filter.destination ?? destination),
  )
  // If acknowledged events are the only cause, an action needs to include them to solve the problem.
  const countsCauses = countCauses(diagnostic) > 0
  return hasAcknowledged && countsCauses && filter.ids === undefined ? { ...filter, unacknowledged: true } : filter
}
