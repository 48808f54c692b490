import type { SqlRow } from '../../core/ports/index.js'
import type { StatusName } from '../shared/engine-port.js'
import { integer, integerOrNull, text, textOrNull } from '../shared/row.js'

/** Describes an event at one of its destinations, as the view `status` does. */
export interface EventStatus {
  readonly id: string
  readonly eventType: string
  readonly aggregateId: string | null
  readonly orderingKey: string | null
  /** This is empty if the event has no route. */
  readonly destination: string
  readonly status: StatusName
  /** The time at which it became due, failed, or was delivered or discarded. It is null if that time is infinite. */
  readonly sinceMs: number | null
  /** Describes what the event is waiting for. It is null once the event has left the queue. */
  readonly waitsFor: string | null
  /** The id of the first queued event of its ordering key, if that is an earlier one. */
  readonly blockedBy: string | null
  /** Number of delivery attempts, including a successful one. */
  readonly attempts: number
  readonly createdAtMs: number
  readonly nextAtMs: number | null
  readonly brokerMessageId: string | null
  /** The time of the last failed attempt. It is null if there was none, or if the event has left the queue. */
  readonly triedAtMs: number | null
  readonly lastErrorCode: string | null
  readonly lastError: string | null
}

export function eventStatus(row: SqlRow): EventStatus {
  return {
    id: text(row, 'id'),
    eventType: text(row, 'event_type'),
    aggregateId: textOrNull(row, 'aggregate_id'),
    orderingKey: textOrNull(row, 'ordering_key'),
    destination: text(row, 'destination'),
    status: text(row, 'status') as StatusName,
    sinceMs: integerOrNull(row, 'since_ms'),
    waitsFor: textOrNull(row, 'waits_for'),
    blockedBy: textOrNull(row, 'blocked_by'),
    attempts: integer(row, 'attempts'),
    createdAtMs: integer(row, 'created_at_ms'),
    nextAtMs: integerOrNull(row, 'next_at_ms'),
    brokerMessageId: textOrNull(row, 'broker_message_id'),
    triedAtMs: integerOrNull(row, 'tried_at_ms'),
    lastErrorCode: textOrNull(row, 'last_error_code'),
    lastError: textOrNull(row, 'last_error'),
  }
}
