import { nearest } from '../../config/nearest.js'
import type { Backlog } from '../../core/model/backlog.js'
import { parseRecordedTarget } from '../../core/model/former-name.js'
import { gaveUp } from '../../core/model/retry-policy.js'
import { adviseOnError } from '../../destinations/kinds.js'
import { isAccessDenied, isConfiguration, isMissing, isThrottling, plainCode } from '../../destinations/shared/fault-codes.js'
import type { Cause } from '../../store/queries/causes.js'
import type { ActionName, EventFilter } from '../../store/shared/engine-port.js'
import type { ActionIntent } from '../actions/catalogue.js'
import type { DeliveryState } from './delivery-state.js'
import type { AffectedEvents, BlockingEvents, DeliveryError, Diagnostic, Bottleneck } from './diagnostic.js'
import { sharedTraitsOf } from './shared-traits.js'
import { isGrowing, isLevel, throughputOf, hotKey, type Throughput } from './throughput.js'

/** Lists what is wrong at one destination. */
export function diagnoseDestination(backlog: Backlog, state: DeliveryState): readonly Diagnostic[] {
  const causes = state.causes.filter(({ destination }) => destination === backlog.destination)
  if (!backlog.configured) return diagnoseUnrouted(backlog, causes, state)
  return [
    ...diagnoseWaiting(backlog, causes, state),
    ...causes
      .filter((cause) => !isWaiting(cause))
      .map((cause) => (cause.failed ? diagnoseFailed(cause, backlog.target) : diagnosePoison(cause))),
  ]
}

export function isWaiting(cause: Cause): boolean {
  return !cause.failed && !cause.suspected
}

/** Adds up the events of these causes and those behind them. */
export function affectedBy(causes: readonly Cause[]): AffectedEvents | null {
  const events = causes.reduce((sum, cause) => sum + cause.events + cause.behind, 0)
  return events === 0 ? null : { events, sinceMs: Math.min(...causes.map(({ oldestMs }) => oldestMs)) }
}

function diagnoseUnrouted(
  { destination, target }: Backlog,
  causes: readonly Cause[],
  state: DeliveryState,
): readonly Diagnostic[] {
  const affected = affectedBy(causes)
  if (affected === null) return []
  if (destination !== '') {
    const configured = state.destinations.flatMap((one) => (one.configured ? [one.destination] : []))
    const to = configured.find((name) => name === parseRecordedTarget(target).renamedTo) ?? nearest(destination, configured)
    const actions = [{ action: 'reroute', filter: { destination, to } }] as const
    return [{ cause: 'destination-not-configured', destination, heals: false, affected, filter: { destination }, actions }]
  }
  // The type is named, because another one that turns up later may belong elsewhere.
  const eventTypes = state.unroutedTypes
  const filter = { destination, eventType: eventTypes.length === 1 ? eventTypes[0] : undefined }
  const actions = actionsOn(filter, ['reroute'])
  const hasOrderingKeys = causes.some(({ keyRange: [, lastKey] }) => lastKey !== '')
  return [
    { cause: 'no-route', eventTypes, hasOrderingKeys, heals: false, affected, filter: { ...filter, status: 'pending' }, actions },
  ]
}

/** While a destination is paused or down, all of its waiting events have that one cause. */
function diagnoseWaiting(backlog: Backlog, allCauses: readonly Cause[], state: DeliveryState): readonly Diagnostic[] {
  const { destination, target, paused } = backlog
  const causes = allCauses.filter(isWaiting)
  const common = { destination, affected: affectedBy(causes), filter: { destination, status: 'pending' } } as const
  const pause = state.pauses.find((one) => one.destination === destination)
  if (pause !== undefined) {
    const actions = [{ action: 'resume', filter: { destination } }] as const
    return [{ cause: 'destination-paused', ...common, ...pause, heals: false, actions }]
  }

  const { lateSeconds, alarmSeconds } = ageLimits(state)
  const ageOf = ({ oldestMs }: Cause): number => (state.nowMs - oldestMs) / 1000
  const isOverdue = Math.max(backlog.ageSeconds, ...causes.map(ageOf)) >= alarmSeconds
  if (paused !== null) {
    const error = classifyError(paused.errorCode, paused.error, target)
    const heals = !isOverdue && (error.kind === 'throttling' || error.kind === 'other')
    const rejectsAll = state.paces.some((one) => one.destination === destination && one.rejectsAll)
    const finding = { target, error, retryInSeconds: paused.seconds, rejectsAll, shared: sharedTraitsOf(causes) }
    // The status keeps events that are scheduled for later out of the retry.
    return [{ cause: 'destination-down', ...common, ...finding, heals, actions: actionsOn(common.filter, ['send']) }]
  }

  // A retry resets the age of a key's first event, so the oldest event may be one that waits behind a young cause.
  const hasOldCause = allCauses.some((cause) => (isWaiting(cause) ? ageOf(cause) >= lateSeconds : cause.behind > 0))
  const oldestMs = state.nowMs - 1000 * backlog.ageSeconds
  const aged = hasOldCause ? causes : causes.map((cause) => (cause.behind > 0 ? { ...cause, oldestMs } : cause))
  const isRejecting = causes.some(({ errorCode }) => errorCode !== null)
  return aged
    .filter((cause) => ageOf(cause) >= lateSeconds)
    .map((cause) =>
      cause.errorCode === null
        ? diagnoseBacklog(cause, { isOverdue, isRejecting }, state)
        : diagnoseRetrying(cause, classifyError(cause.errorCode, cause.error, target), { isOverdue }),
    )
}

/** Returns the age from which waiting events are reported, and the age that their alarm allows. */
function ageLimits({ life, alarmAgeSeconds }: DeliveryState): { readonly lateSeconds: number; readonly alarmSeconds: number } {
  // This is the alarm's default: a minute, or two intervals if the relay runs seldom.
  const everySeconds = life.relay.everySeconds ?? 0
  const defaultSeconds = everySeconds < 300 ? 60 : 2 * everySeconds
  const alarmSeconds = alarmAgeSeconds ?? defaultSeconds
  return { lateSeconds: Math.min(defaultSeconds, alarmSeconds), alarmSeconds }
}

function diagnoseBacklog(
  cause: Cause,
  { isOverdue, isRejecting }: { readonly isOverdue: boolean; readonly isRejecting: boolean },
  state: DeliveryState,
): Diagnostic {
  const { destination } = cause
  const common = { destination, affected: affectedBy([cause]), filter: { destination, status: 'pending' }, actions: [] } as const
  const traffic = state.traffic.destinations.find((one) => one.destination === destination)
  const waiting = { due: cause.events + cause.behind, ageSeconds: (state.nowMs - cause.oldestMs) / 1000 }
  const throughput = traffic === undefined ? null : throughputOf(traffic, waiting)
  const late = { cause: 'backlog-late', ...common, throughput, heals: !isOverdue } as const
  // More capacity does not help a destination that rejects events.
  if (throughput === null || isRejecting) return late
  const bottleneck = findBottleneck(cause, throughput, state)
  if (isGrowing(throughput)) return { cause: 'backlog-growing', ...common, throughput, bottleneck, heals: false }
  return throughput.secondsLeft || isLevel(throughput) ? { ...late, bottleneck } : late
}

function diagnoseRetrying(cause: Cause, error: DeliveryError, { isOverdue }: { readonly isOverdue: boolean }): Diagnostic {
  const { destination, events, behind, id } = cause
  const filter: EventFilter =
    events <= 1 ? { ids: [id], destination, status: 'pending' } : { destination, status: 'pending', errorCode: error.code }
  const heals = !isOverdue && (error.kind === 'throttling' || (error.kind === 'other' && behind === 0))
  // An earlier retry would only be throttled again.
  const isRetryUseful = !heals && error.kind !== 'throttling'
  const actions = isRetryUseful ? actionsOn(filter, error.kind === 'other' ? ['send', 'discard'] : ['send']) : []
  return { cause: 'events-retrying', ...blockingEvents(cause), error, shared: sharedTraitsOf([cause]), heals, filter, actions }
}

function diagnoseFailed(cause: Cause, target: string | null): Diagnostic {
  const { destination, errorCode, events, behind, id } = cause
  const filter: EventFilter =
    events <= 1 ? { ids: [id], destination } : { destination, status: 'failed', errorCode: errorCode ?? undefined }
  const error = classifyError(errorCode ?? 'Failure', cause.error, target)
  const unsendable = isUnsendable(error)
  // A release is never the first choice, because it gives up the order of the key.
  const release = behind === 0 ? [] : (['release'] as const)
  const actions = actionsOn(filter, unsendable ? ['discard', 'reroute', ...release, 'redrive'] : ['redrive', ...release])
  const finding = { ...blockingEvents(cause), error, unsendable, shared: sharedTraitsOf([cause]) }
  return { cause: 'events-failed', ...finding, heals: false, filter, actions }
}

function diagnosePoison(cause: Cause): Diagnostic {
  const filter = { ids: [cause.id], destination: cause.destination }
  const actions = actionsOn(filter, ['discard', 'reroute'])
  return { cause: 'poison-event', ...blockingEvents(cause), crashes: cause.crashes, heals: false, filter, actions }
}

function blockingEvents(cause: Cause): BlockingEvents & Pick<Diagnostic, 'affected'> {
  const { destination, events: count, id: eventId, behind: blocked } = cause
  return { destination, count, eventId, blocked, affected: affectedBy([cause]) }
}

function actionsOn(filter: EventFilter, names: readonly ActionName[]): readonly ActionIntent[] {
  return names.map((action) => ({ action, filter }))
}

/** From this request latency on, the destination limits the rate, and not the relay's CPU. */
const slowRequestMs = 500
/** The gaps between relay passes keep the rate below `maxPerSecond`, so this share of it counts as reaching it. */
const shareOfRateLimit = 0.5

/** Finds out what limits the rate at which the events of a cause are delivered. */
function findBottleneck(cause: Cause, throughput: Throughput, { traffic, life, paces }: DeliveryState): Bottleneck {
  const { destination, oldestMs, events, behind } = cause
  const maxPerSecond = paces.find((one) => one.destination === destination)?.maxPerSecond ?? null
  const rateLimit = maxPerSecond === null ? null : ({ kind: 'rate-limit', maxPerSecond } as const)
  const maxPerMinute = 60 * (maxPerSecond ?? Infinity)
  const isAtLimit = throughput.delivered >= shareOfRateLimit * maxPerMinute || throughput.written > maxPerMinute
  if (rateLimit !== null && isAtLimit) return rateLimit

  // Recent traffic counts all destinations, so it can hide a backlog that waits behind a single event.
  const orderingKey = events === 1 && behind > 0 ? cause.orderingKey : hotKey(traffic)
  if (orderingKey !== null) return { kind: 'hot-key', orderingKey }

  const { ended } = life.relay
  // A pass that ended before the backlog began says nothing about its cause.
  const requestMs = ended !== null && ended.atMs > oldestMs ? ended.totals[`requestMs:${destination}`] : undefined
  if (typeof requestMs !== 'number') return rateLimit ?? { kind: 'unknown' }
  return { kind: requestMs >= slowRequestMs ? 'destination' : 'relay', requestMs }
}

/** Finds out what kind of error a destination has returned, and what its kind of destination advises. */
function classifyError(code: string, message: string | null, target: string | null): DeliveryError {
  const advice = adviseOnError(code, target)
  if (advice !== undefined) return { code, message, ...advice }
  const plain = plainCode(code)
  if (isAccessDenied(plain)) return { code, message, kind: 'permission' }
  if (isMissing(plain) || plain === 'DestinationMissing') return { code, message, kind: 'not-found' }
  if (isConfiguration(plain)) return { code, message, kind: 'configuration' }
  return { code, message, kind: isThrottling(plain) ? 'throttling' : 'other' }
}

/** Tells whether an event failed because it is invalid for its destination, so that a retry would fail in the same way. */
function isUnsendable({ kind, message }: DeliveryError): boolean {
  return (kind === 'other' || kind === 'configuration') && !gaveUp(message ?? '')
}
