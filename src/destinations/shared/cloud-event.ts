import type { OutboundEvent } from '../../core/model/event.js'
import { reduceHeaders, type ReducedHeaders } from './cloud-event-headers.js'

/** An event as JSON text, and how many of its headers could not come along. */
export interface EncodedEvent {
  readonly text: string
  readonly droppedHeaders: number
}

/** The fields of an event that go into a message. */
export type EventContent = Pick<
  OutboundEvent,
  | 'id'
  | 'eventType'
  | 'eventVersion'
  | 'aggregateId'
  | 'orderingKey'
  | 'headers'
  | 'payload'
  | 'createdAtMs'
  | 'replayId'
  | 'again'
>

/**
 * An event as CloudEvents 1.0 in structured JSON. The payload is put in as it is, byte for byte, never parsed; only characters
 * that a destination forbids are written as their JSON escapes. Absent fields are left out. The order of the fields is
 * fixed: `specversion`, `id`, `source`, `type`, `time`, `subject`, `datacontenttype`, `partitionkey`, `eventversion`,
 * `replayid` (of a replay that is meant to have its effect again), then the headers as extension attributes (`reduceHeaders`), then `data`.
 *
 * @param settings - `source`: the CloudEvents source of this installation
 *
 * @example
 * cloudEvent(event, { source: 'orders' }).text
 * // {"specversion":"1.0","id":"0197f3a2-...","source":"orders","type":"OrderCreated",...,"data":{"orderId": 42}}
 */
export function cloudEvent(
  event: EventContent,
  settings: { readonly source: string },
  headers: ReducedHeaders = reduceHeaders(event.headers),
): EncodedEvent {
  return { text: escapeForbidden(verbatimCloudEvent(event, settings, headers)), droppedHeaders: headers.dropped }
}

/** Returns the same CloudEvent without escapes, for a destination that forbids no character. */
export function verbatimCloudEvent(event: EventContent, settings: { readonly source: string }, headers: ReducedHeaders): string {
  // The column accepts an empty text, which CloudEvents does not allow as a subject.
  const subject = event.aggregateId === '' ? event.orderingKey : (event.aggregateId ?? event.orderingKey)
  const own = JSON.stringify({
    specversion: '1.0',
    id: event.id,
    source: settings.source,
    type: event.eventType,
    time: rfc3339(event.createdAtMs) ?? undefined,
    subject: subject ?? undefined,
    datacontenttype: 'application/json',
    partitionkey: event.orderingKey ?? undefined,
    eventversion: event.eventVersion,
    replayid: event.again ? (event.replayId ?? undefined) : undefined,
  })
  // In the object above, a header whose name is a number would move to the front.
  let extensions = ''
  for (const [name, value] of headers.attributes) extensions += `,${JSON.stringify(name)}:${JSON.stringify(value)}`
  return `${own.slice(0, -1)}${extensions},"data":${event.payload}}`
}

/** The payload alone, for `format: 'raw'`; characters that a destination forbids are written as their JSON escapes. */
export function rawEvent(event: Pick<EventContent, 'payload'>): EncodedEvent {
  return { text: escapeForbidden(event.payload), droppedHeaders: 0 }
}

/**
 * A moment as RFC 3339 in UTC with milliseconds; null outside the years 0 to 9999, which a database can hold and RFC 3339
 * cannot write: a client's wild `created_at` must not keep its event from being sent.
 */
export function rfc3339(epochMs: number): string | null {
  const date = new Date(epochMs)
  if (Number.isNaN(date.getTime())) return null
  const text = date.toISOString()
  return text.length === '2026-11-29T10:00:00.123Z'.length ? text : null
}

/** Matches U+FFFE and U+FFFF, which SQS and SNS reject, and lone surrogates, which UTF-8 cannot encode. */
const FORBIDDEN = /[\uFFFE\uFFFF\p{Surrogate}]/gu

/**
 * Escapes every character that a destination forbids, for example as `\ufffe`. Such a character can occur only inside a JSON
 * string, so the value does not change.
 *
 * @param json - valid JSON text
 */
export function escapeForbidden(json: string): string {
  return json.replace(FORBIDDEN, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)
}
