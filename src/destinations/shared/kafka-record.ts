import type { MessageFormat, OutboundEvent } from '../../core/model/event.js'
import type { Preparation } from '../../core/ports/index.js'
import { type ByteLimit, tooLarge } from './byte-limit.js'
import { reduceHeaders } from './cloud-event-headers.js'
import { verbatimCloudEvent } from './cloud-event.js'
import { PRINTABLE_ASCII } from './message-limits.js'
import { unmarkedReplay } from './message-text.js'

/** This is an upper bound for a batch's header (61 bytes) and the lengths and offsets of one record with four headers. */
const FRAMING_BYTES = 100

const CONTENT_TYPE = Buffer.from('content-type')
const EVENT_ID = Buffer.from('eventId')
const EVENT_TYPE = Buffer.from('eventType')
const TRACEPARENT = Buffer.from('traceparent')
const CONTENT_TYPES = {
  cloudevents: Buffer.from('application/cloudevents+json; charset=UTF-8'),
  raw: Buffer.from('application/json'),
}

export interface KafkaRecord {
  readonly orderingKey: string | null
  readonly key: Buffer | undefined
  readonly value: Buffer
  readonly headers: Map<Buffer, Buffer>
}

/** Encodes an event in the structured mode of the CloudEvents Kafka binding, or as its payload alone. */
export function encodeRecord(
  event: OutboundEvent,
  format: MessageFormat,
  source: string,
  limit: ByteLimit,
): Preparation<KafkaRecord> {
  const unmarked = unmarkedReplay(event, format)
  if (unmarked !== null) return unmarked

  const { orderingKey, payload } = event
  const isRaw = format === 'raw'
  const extensions = reduceHeaders(event.headers)
  const value = Buffer.from(isRaw ? payload : verbatimCloudEvent(event, { source }, extensions))
  const key = orderingKey === null ? undefined : Buffer.from(orderingKey)
  const headers = new Map<Buffer, Buffer>()
    .set(CONTENT_TYPE, CONTENT_TYPES[format])
    .set(EVENT_ID, Buffer.from(event.id))
    .set(EVENT_TYPE, Buffer.from(event.eventType))
  const traceparent = extensions.attributes.get('traceparent')
  if (traceparent !== undefined && PRINTABLE_ASCII.test(traceparent)) headers.set(TRACEPARENT, Buffer.from(traceparent))

  let bytes = FRAMING_BYTES + value.length + (key?.length ?? 0)
  for (const [name, text] of headers) bytes += name.length + text.length
  if (bytes > limit.bytes) return tooLarge(bytes, limit, 'the topic')
  const message = { eventId: event.id, bytes, entry: { orderingKey, key, value, headers } }
  return { ok: true, message, droppedHeaders: isRaw ? 0 : extensions.dropped }
}
