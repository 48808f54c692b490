import { handedToDebezium, statusLabel } from '../../core/model/debezium.js'
import type { EventDetails, Step } from '../../store/list/event-history.js'
import type { EventStatus } from '../../store/list/status.js'
import { displayName, eventActions, retryAction } from '../../operations/actions/catalog.js'
import { formatDeliveryError } from '../../operations/format/text.js'
import { useNowMs } from './shared/outbox.js'
import { Clock } from './shared/components.js'
import { capitalizeFirst, formatGroupedNumber, destinationLabel, formatShortAge } from './shared/format.js'

interface TimelineEntry {
  readonly atMs: number
  readonly what: string
  readonly tone: string
  readonly details: readonly (readonly [name: string, value: string])[]
}

/** Shows an event's history, its current status and its next attempt. */
export function Timeline({ details: { event, destinations, history } }: { readonly details: EventDetails }) {
  const nowMs = useNowMs()
  const entries = [
    { atMs: event.createdAtMs, what: 'Written', tone: '', details: [] },
    ...history.map(toHistoryEntry),
    ...destinations.flatMap((delivery) => buildPendingEntries(delivery, event.createdAtMs)),
  ].sort((a, b) => a.atMs - b.atMs)

  return (
    <section>
      <h2>History</h2>
      <ol class="timeline">
        {entries.map(({ atMs, what, tone, details }, index) => (
          <li key={index} class={atMs > nowMs ? 'to-come' : tone}>
            <Clock atMs={atMs} />
            <div>
              <strong>{what}</strong>
              {index > 0 && <small> {formatGap(atMs, entries[index - 1]?.atMs ?? atMs)}</small>}
              {details.map(([name, value]) => (
                <p key={name}>
                  {name !== '' && <span>{name}</span>} {value}
                </p>
              ))}
            </div>
          </li>
        ))}
      </ol>
    </section>
  )
}

const formatGap = (atMs: number, beforeMs: number) =>
  atMs - beforeMs < 1000 ? '' : `${formatShortAge((atMs - beforeMs) / 1000)} later`

function toHistoryEntry(step: Step): TimelineEntry {
  const {
    atMs,
    what,
    destination,
    attempts,
    brokerMessageId,
    errorCode,
    error,
    actor,
    reason,
    to,
    replayId,
    selectedStatus,
    consumer,
  } = step

  const atDestination = destination === null ? '' : ` at ${destinationLabel(destination)}`
  const label = actor === null ? what : toPastTense(displayName(what.replace('consumer-', ''), selectedStatus))
  const target = consumer === null ? atDestination : ` for ${consumer}`
  return {
    atMs,
    what:
      actor === null
        ? `${capitalizeFirst(statusLabel(what, brokerMessageId))}${atDestination}`
        : `${capitalizeFirst(label)}${to === null ? target : ` to ${to}`}`,
    tone: actor === null ? what : 'action',
    details: toDetailRows({
      '': reason === null ? null : `“${reason}”`,
      By: actor,
      Error: errorCode === null ? null : `${errorCode} ${formatDeliveryError(error)}`,
      Attempts: attempts === null || attempts < 2 ? null : String(attempts),
      Message: brokerMessageId === handedToDebezium ? null : brokerMessageId,
      Replay: replayId,
    }),
  }
}

function toPastTense(action: string): string {
  return (
    Object.entries({ ...eventActions, retry: retryAction, reopen: { done: 'reopened' } }).find(
      ([name]) => name === action,
    )?.[1].done ?? action
  )
}

/** Returns the entries for a delivery that has not completed. */
function buildPendingEntries(delivery: EventStatus, createdAtMs: number): readonly TimelineEntry[] {
  const { destination, status, sinceMs, nextAtMs, attempts, lastErrorCode, lastError } = delivery
  if (status === 'delivered' || status === 'discarded') {
    return []
  }

  const atDestination = `at ${destinationLabel(destination)}`
  const details = toDetailRows({
    Error: lastErrorCode === null ? null : `${lastErrorCode} ${formatDeliveryError(lastError)}`,
    Attempts: attempts === 0 ? null : formatGroupedNumber(attempts),
  })
  const hasNextAttempt = nextAtMs !== null && nextAtMs > (sinceMs ?? 0)

  return [
    ...(sinceMs === null || (status === 'pending' && sinceMs - createdAtMs < 1000 && details.length === 0)
      ? []
      : [
          {
            atMs: sinceMs,
            what: status === 'failed' ? `Failed ${atDestination}` : `Due ${atDestination}`,
            tone: status,
            details,
          },
        ]),
    ...(hasNextAttempt && status !== 'failed'
      ? [{ atMs: nextAtMs, what: `Next attempt ${atDestination}`, tone: status, details: [] }]
      : []),
  ]
}

const toDetailRows = (details: Readonly<Record<string, string | null>>): TimelineEntry['details'] =>
  Object.entries(details).flatMap(([name, value]) => (value === null ? [] : [[name, value] as const]))
