import type { MessageFormat, OutboundEvent } from '../../core/model/event.js'
import type { Preparation } from '../../core/ports/index.js'
import { tooLarge, type ByteLimit } from './byte-limit.js'
import { reduceHeaders } from './cloud-event-headers.js'
import { verbatimCloudEvent } from './cloud-event.js'
import { unmarkedReplay } from './message-text.js'

/** The limit for a destination that does not announce one. It bounds the relay's memory. */
export const RELAY_LIMIT: ByteLimit = { bytes: 1_048_576, from: 'the limit of the relay' }

const TRACEPARENT = /^[\da-f]{2}-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}$/

/** A message for a protocol that carries any bytes, so that nothing in the payload is escaped. */
export interface VerbatimMessage {
  readonly body: Buffer
  readonly contentType: string
  /** Holds the event's W3C trace context if that is well formed. No other header of an event leaves the body. */
  readonly traceHeaders: { readonly traceparent?: string }
}

export interface VerbatimOptions {
  readonly format: MessageFormat | undefined
  readonly source: string
  readonly limit: ByteLimit
}

/** Encodes an event and lets `toEntry` add what its protocol needs, or says why the event can never be sent. */
export function prepareVerbatim<Entry>(
  event: OutboundEvent,
  { format, source, limit }: VerbatimOptions,
  toEntry: (message: VerbatimMessage) => Entry,
): Preparation<Entry> {
  const unmarked = unmarkedReplay(event, format)
  if (unmarked !== null) return unmarked
  const isRaw = format === 'raw'
  const headers = reduceHeaders(event.headers)
  const body = Buffer.from(isRaw ? event.payload : verbatimCloudEvent(event, { source }, headers))
  if (body.length > limit.bytes) return tooLarge(body.length, limit, 'the destination')
  const traceparent = headers.attributes.get('traceparent') ?? ''
  const entry = toEntry({
    body,
    contentType: isRaw ? 'application/json' : 'application/cloudevents+json; charset=utf-8',
    traceHeaders: TRACEPARENT.test(traceparent) ? { traceparent } : {},
  })
  return { ok: true, droppedHeaders: isRaw ? 0 : headers.dropped, message: { eventId: event.id, bytes: body.length, entry } }
}
