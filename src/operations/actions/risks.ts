// Describes the harm that each action can do. Every function returns null if its risk doesn't apply.
import type { ActionFilter } from '../../store/shared/engine-port.js'

/** What a preview found out about the events that an action would change. */
export interface Selection {
  readonly filter: ActionFilter
  readonly events: number
  readonly hasOrderingKeys: boolean
  /** Whether the filter matches any queued events that haven't failed. */
  readonly hasPending: boolean
  /** Whether the filter matches queued events at more than one destination. */
  readonly hasMultipleQueues: boolean
  /** Whether any failed events have stopped blocking their ordering keys because they were skipped or released. */
  readonly hasSkipped: boolean
  readonly hasScheduled: boolean
  readonly hasThrottled: boolean
  /** Whether the filter matches any events that have no route. */
  readonly hasUnrouted: boolean
  /** Whether the target of a reroute has already received any of the events. */
  readonly hasDeliveredToTarget: boolean
  readonly isTargetPaused: boolean
}

/** Matches the size at which the console starts offering a rate limit. */
const LARGE_REPLAY_EVENTS = 1000

export const SKIPPED_RETRY_RISK =
  'skipped or released events arrive after newer events with the same key. Retry them only if consumers can handle that'

export const LATE_RECOVERY_RISK = 'the recovered events arrive after any newer events with the same key'

const UNROUTED_REROUTE_RISK =
  'events that have no route go only to this destination, even if you add a route later, and a consumer that does not ' +
  'know their type cannot handle them. To reach every consumer, deploy the consumers and then add a route instead'

export const REFUSED_ROW_RISKS = {
  send: LATE_RECOVERY_RISK,
  discard: 'discarding refused rows cannot be undone. If a consumer needs them, correct and send them instead',
} as const

/** Combines the risks that apply into a single line. */
export function joinRisks(...risks: readonly (string | false | null)[]): string | null {
  const applicable = risks.filter((risk) => typeof risk === 'string')
  const sentences = applicable.map((risk, index) => (index === 0 ? risk : risk.charAt(0).toUpperCase() + risk.slice(1)))
  return sentences.length === 0 ? null : sentences.join('. ')
}

export function findRetryRisk({ hasSkipped, hasThrottled }: Selection): string | null {
  return joinRisks(
    hasSkipped && SKIPPED_RETRY_RISK,
    hasThrottled &&
      'retrying throttled events skips the backoff and can cause more throttling. Wait until the destination has capacity',
  )
}

export function findSendRisk(selection: Selection): string | null {
  const { hasScheduled, filter } = selection
  return joinRisks(
    hasScheduled && 'scheduled events are sent early and can arrive out of order, even if they have an ordering key',
    hasScheduled && filter.status === undefined && 'to leave them scheduled, use retry instead',
    findRetryRisk(selection),
  )
}

export function describeRerouteOrderRisk({ isTargetPaused }: Pick<Selection, 'isTargetPaused'>): string {
  const risk = 'rerouted events arrive after any newer events with the same key that the target has received'
  return isTargetPaused ? risk : `${risk}. To limit this, pause the target until all events are moved`
}

export function findRerouteRisk({
  filter,
  hasOrderingKeys,
  hasSkipped,
  hasUnrouted,
  hasDeliveredToTarget,
  isTargetPaused,
}: Selection): string | null {
  // These fields select either all of a key's events at a destination or none of them.
  const { destination: _destination, orderingKey: _orderingKey, to: _to, ...otherFields } = filter
  const canSplitKeys = Object.values(otherFields).some((value) => value !== undefined)
  const orderRisk = canSplitKeys
    ? 'rerouted events can overtake events with the same key that this filter leaves behind, or arrive after newer ones'
    : describeRerouteOrderRisk({ isTargetPaused })

  return joinRisks(
    hasUnrouted && UNROUTED_REROUTE_RISK,
    (hasOrderingKeys || hasSkipped) && orderRisk,
    hasDeliveredToTarget &&
      'the target has already received some of these events, so consumers without an inbox process them twice',
  )
}

export function findDiscardRisk({ filter, hasPending, hasMultipleQueues }: Selection): string | null {
  const { errorCode, status, ids } = filter
  if (!hasPending) {
    return null
  }
  if (ids !== undefined) {
    return hasMultipleQueues
      ? 'an ID selects the event at every destination, including those where it has not failed. To keep the healthy copies, also filter by destination'
      : null
  }
  if (errorCode !== undefined) {
    return 'this filter also matches healthy events that hit the error once. List the events and discard the bad ones by ID and destination'
  }

  // An operator who selects pending or scheduled events knows that they haven't failed.
  return status === undefined
    ? 'this includes events that have not failed and may be healthy. To keep them, filter by the failed status'
    : null
}

export function findReplayRisk({ filter, events, hasOrderingKeys }: Selection): string | null {
  const consumers = filter.again === true ? 'even consumers with an inbox' : 'consumers without an inbox'
  return joinRisks(
    hasOrderingKeys && 'replayed events arrive after any newer events with the same key',
    filter.status !== 'discarded' && `${consumers} process an event twice if they already received it`,
    filter.again === true && 'handlers also run for events that an operator discarded for their consumer',
    filter.again === true && 'any events that their handlers write without an idempotency key are duplicated',
    events > LARGE_REPLAY_EVENTS &&
      'a large replay can overload consumers, so set a rate in the console or use maxPerSecond',
  )
}

/** Returns the risk of resuming a destination immediately after subscribing its consumers. */
export function findSubscriptionRisk(target: string): string | null {
  if (!/^arn:[\w-]+:sns:/.test(target)) {
    return null
  }
  return 'a new subscription can miss events until its filter policy takes effect, so wait 15 minutes before resuming'
}
