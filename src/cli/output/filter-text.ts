import { printable } from '../../platform/escape.js'
import type { ActionFilter, EventFilter } from '../../store/shared/engine-port.js'

/** Describes a filter, such as `failed events at "queue" of type OrderPaid`. */
export function describeFilter(filter: ActionFilter, status: string | undefined = filter.status): string {
  const { ids, aggregateId, orderingKey, destination, errorCode } = filter
  const types = filter.eventTypes?.join(' or ') ?? filter.eventType
  const parts = [
    filter.unacknowledged && 'unacknowledged',
    status,
    'events',
    filter.missedBy && `missed by "${filter.missedBy}"`,
    destination === undefined ? undefined : describeDestination(destination),
    types && `of type ${types}`,
    filter.eventVersion === undefined ? undefined : `with version ${filter.eventVersion}`,
    aggregateId && `for aggregate ${aggregateId}`,
    orderingKey && `with ordering key ${orderingKey}`,
    errorCode && `with error ${errorCode}`,
    ids && `with ${ids.length === 1 ? `id ${ids[0]}` : `one of ${ids.length} ids`}`,
    describePeriod(filter),
  ]
  return printable(parts.filter((part) => part).join(' '))
}

function describePeriod({ fromMs, untilMs, writtenFromMs, writtenUntilMs }: EventFilter): string {
  const formatBound = (word: string, epochMs: number | undefined): string[] =>
    epochMs === undefined ? [] : [`${word} ${new Date(epochMs).toISOString()}`]
  const written = [...formatBound('written since', writtenFromMs), ...formatBound('written before', writtenUntilMs)]
  return [...formatBound('since', fromMs), ...formatBound('before', untilMs), ...written].join(' and ')
}

/** Shows how the time flags were interpreted, if any were specified. */
export function buildPeriodHints(filter: EventFilter): string[] {
  const period = describePeriod(filter)
  return period === '' ? [] : [`the filter matches events ${period}`]
}

/** Warns if --written-until is in the future, which often means that a local time was interpreted as UTC. */
export function buildFutureTimeHints({ writtenUntilMs = 0 }: EventFilter, nowMs: number): string[] {
  if (writtenUntilMs <= nowMs) {
    return []
  }
  return [
    `--written-until is ${new Date(writtenUntilMs).toISOString()}, which is in the future, so newly written events ` +
      'also match. Times without a time zone are interpreted as UTC',
  ]
}

/** Returns `at "queue"`, or `without a route` for the empty name. */
export const describeDestination = (destination: string) =>
  destination === '' ? 'without a route' : `at "${printable(destination)}"`
