import {
  type ActionIntent,
  displayName,
  eventActions,
  type EventIntent,
  isPauseIntent,
} from '../../../operations/actions/catalog.js'
import type { ActionName, StatusName } from '../../../store/shared/engine-port.js'
import type { StatusTab } from '../shared/address.js'
import { capitalizeFirst } from '../shared/format.js'

/** The labels of the button that opens a drawer and of the button that confirms it. */
interface Labels {
  readonly plan: string
  readonly confirm: (events: string) => string
}

const labels: Readonly<Record<ActionName, Labels>> = {
  redrive: { plan: 'Retry', confirm: (events) => `Retry ${events}` },
  send: { plan: 'Send now', confirm: (events) => `Send ${events} now` },
  replay: { plan: 'Replay', confirm: (events) => `Replay ${events}` },
  release: { plan: 'Release key', confirm: (events) => `Release the keys of ${events}` },
  reroute: { plan: 'Reroute', confirm: (events) => `Reroute ${events}` },
  acknowledge: { plan: 'Acknowledge', confirm: (events) => `Acknowledge ${events}` },
  discard: { plan: 'Discard', confirm: (events) => `Discard ${events}` },
}

export function getActionLabels({ action, filter }: EventIntent): Labels {
  return labels[displayName(action, filter.status) === 'retry' ? 'redrive' : action]
}

/** Returns the title of an action's drawer. */
export function getActionTitle(intent: ActionIntent): string {
  return isPauseIntent(intent) ? capitalizeFirst(intent.action) : getActionLabels(intent).plan
}

/** Returns the actions for events with this status, the most useful first. */
export function listAvailableActions(tab: StatusTab): readonly ActionName[] {
  // A list of both pending and failed events offers only the actions that apply to exactly one of the two.
  if (tab === 'open') {
    return ['redrive', 'send']
  }
  if (tab === 'any') {
    return []
  }
  return (Object.keys(labels) as ActionName[]).filter((action) =>
    eventActions[action].statuses.includes(tab satisfies StatusName),
  )
}
