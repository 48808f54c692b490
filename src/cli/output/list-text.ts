import { statusLabel } from '../../core/model/debezium.js'
import { describeOutcome } from '../../operations/consumers/outcome-text.js'
import { formatDeliveryError, formatRelativeTime } from '../../operations/format/text.js'
import { printable } from '../../platform/escape.js'
import { pluralize, truncateText } from '../../platform/text.js'
import type { ConsumerRow } from '../../store/consumers/list.js'
import type { EventStatus } from '../../store/list/status.js'
import { describeDestination } from './filter-text.js'
import type { Terminal } from './terminal.js'
import { type Column, tableLines } from './text.js'
import { fitsWidth, wrapList, wrapProse } from './wrap.js'

/** The maximum width of an aggregate or key. It fits two prefixed UUIDs so that users can copy full values. */
const MAX_ID_CHARS = 100
const NOT_IN_OUTBOX = 'not in this outbox'

/**
 * Formats a table with one row per event and destination. In a terminal, reasons and consumers go below the row to
 * save width. If the table still doesn't fit, each row becomes a short paragraph.
 */
export function formatEvents(
  events: readonly ConsumerRow[],
  nowMs: number,
  { stdoutIsTerminal, outWidth }: Pick<Terminal, 'stdoutIsTerminal' | 'outWidth'>,
): string[] {
  const columns = buildColumns(nowMs).map(allowDeleted)
  if (stdoutIsTerminal !== true) {
    columns.push(allowDeleted({ title: 'WAITS FOR, LAST ERROR', value: describeDelay }))
    if (events.some(({ consumers }) => consumers.length > 0)) {
      columns.push({ title: 'CONSUMERS', value: (event) => describeConsumers(event).join('; ') })
    }
    return tableLines(columns, events)
  }

  const formatDetails = (event: ConsumerRow): string[] => [
    ...('isDeleted' in event ? [] : formatReason(event, outWidth)),
    ...describeConsumers(event).flatMap((text) => wrapProse(printable(text), outWidth, '  ')),
  ]
  const table = tableLines(columns, events)
  if (!fitsWidth(table, outWidth)) {
    return events.flatMap((event) => [...formatParagraph(event, nowMs, outWidth), ...formatDetails(event)])
  }

  return table.flatMap((line, index) => {
    const event = events[index - 1]
    return event === undefined ? [line] : [line, ...formatDetails(event)]
  })
}

function describeConsumers({ consumers }: ConsumerRow): string[] {
  return consumers.map((outcome) => `${outcome.name}: ${describeOutcome(outcome)}`)
}

/** Only the ID is known if an event has been deleted or came from another outbox. */
function allowDeleted(column: Column<EventStatus>): Column<ConsumerRow> {
  const describeDeleted = (id: string): string => ({ ID: id, STATUS: NOT_IN_OUTBOX })[column.title] ?? '-'
  return { ...column, value: (event) => ('isDeleted' in event ? describeDeleted(event.id) : column.value(event)) }
}

function buildColumns(nowMs: number): Column<EventStatus>[] {
  return [
    { title: 'ID', value: (event) => event.id },
    { title: 'TYPE', value: (event) => truncateText(event.eventType, 40) },
    { title: 'AGGREGATE', value: (event) => truncateText(event.aggregateId ?? '-', MAX_ID_CHARS) },
    { title: 'KEY', value: (event) => truncateText(event.orderingKey ?? '-', MAX_ID_CHARS) },
    { title: 'DESTINATION', value: (event) => truncateText(event.destination || '(no route)', 30) },
    { title: 'STATUS', value: (event) => statusLabel(event.status, event.brokerMessageId) },
    { title: 'SINCE', value: (event) => (event.sinceMs === null ? 'never' : formatRelativeTime(event.sinceMs, nowMs)) },
    { title: 'ATTEMPTS', align: 'right', value: (event) => String(event.attempts) },
  ]
}

function formatParagraph(event: ConsumerRow, nowMs: number, width: number | undefined): string[] {
  if ('isDeleted' in event) {
    return [`${printable(event.id)}  ${NOT_IN_OUTBOX}`]
  }

  const status = `${statusLabel(event.status, event.brokerMessageId)} ${describeDestination(event.destination)}`
  const since = event.sinceMs === null ? 'never due' : formatRelativeTime(event.sinceMs, nowMs)

  const details = [truncateText(event.eventType, 40)]
  if (event.aggregateId !== null) {
    details.push(`aggregate ${truncateText(event.aggregateId, MAX_ID_CHARS)}`)
  }
  if (event.orderingKey !== null) {
    details.push(`key ${truncateText(event.orderingKey, MAX_ID_CHARS)}`)
  }
  details.push(pluralize(event.attempts, 'attempt'))

  const id = printable(event.id)
  const heading = `${id}  ${status}, ${since}`
  if (fitsWidth([heading], width)) {
    return [heading, ...wrapList(details.map(printable), width, '  ')]
  }
  return [id, ...wrapList([status, since, ...details.map(printable)], width, '  ')]
}

function formatReason(event: EventStatus, width: number | undefined): string[] {
  const reason = printable(describeDelay(event))
  const label = event.waitsFor === null ? 'last error' : 'waiting for'
  return reason === '' ? [] : wrapProse(reason, width, `  ${label}: `)
}

function describeDelay({ waitsFor, lastErrorCode, lastError }: EventStatus): string {
  const error = lastErrorCode === null ? null : `${lastErrorCode}: ${formatDeliveryError(lastError)}`
  return [waitsFor, error].flatMap((part) => (part === null ? [] : [truncateText(part, 100)])).join('; ')
}
