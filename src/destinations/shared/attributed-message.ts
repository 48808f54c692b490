import type { MessageFormat, OutboundEvent } from '../../core/model/event.js'
import type { HeaderMapping } from '../../core/model/header-source.js'
import { mapHeaders, omitNullHeaders } from './mapped-headers.js'
import { MAX_ATTRIBUTES, OUTSIDE_XML } from './message-limits.js'
import { createTooLargeFailure, type ByteLimit } from './byte-limit.js'
import { encodeMessageText, type EncodingFailure } from './message-text.js'
import { findMetadataReplayId, withReplayId } from './replay-id.js'
import { TRACE_HEADER } from './trace-header.js'

/** SNS drops a message from every subscription with a filter policy if an attribute contains one of these. */
export const UNFILTERABLE = /["\\\t]/

type Attributes = Record<string, { readonly DataType: 'String'; readonly StringValue: string }>

/** The message body and string attributes that SQS and SNS have in common. */
export interface AttributedMessage {
  readonly text: string
  readonly attributes: Readonly<Attributes>
  /** The size as SQS and SNS calculate it: the body plus each attribute's name, type and value. */
  readonly bytes: number
  readonly droppedHeaders: number
  /** The event's own X-Ray trace header, if it has one. */
  readonly traceHeader: string | undefined
}

export interface AttributedMessageOptions {
  readonly service: 'SQS' | 'SNS'
  /** How error messages refer to the destination. */
  readonly targetLabel: 'the queue' | 'the topic'
  readonly format: MessageFormat | undefined
  readonly headers: HeaderMapping | undefined
  readonly source: string
  readonly limit: ByteLimit
}

/** Encodes an event as a body and attributes, or returns the reason it can't be sent. */
export function encodeAttributedMessage(
  event: OutboundEvent,
  { service, targetLabel, format, headers, source, limit }: AttributedMessageOptions,
): (AttributedMessage & { readonly ok: true }) | EncodingFailure {
  if (OUTSIDE_XML.test(event.eventType)) {
    return {
      ok: false,
      code: 'InvalidCharacters',
      reason: `the event type contains a control character or U+FFFE or U+FFFF, which ${service} does not allow: use another event type`,
    }
  }

  const encoded = encodeMessageText(event, format, source)
  const { text, droppedHeaders } = encoded
  if (text === '') {
    return { ok: false, code: 'EmptyBody', reason: `the payload is empty, which ${service} does not allow: use {}` }
  }

  const mapped = mapHeaders(event, headers, { forbidden: OUTSIDE_XML })
  if (!mapped.ok) {
    return mapped
  }

  const traceparent = encoded.header('traceparent')
  const attributes = toStringAttributes({
    eventId: event.id,
    eventType: event.eventType,
    traceparent: service === 'SNS' && UNFILTERABLE.test(traceparent ?? '') ? undefined : traceparent,
    ...Object.fromEntries(withReplayId(omitNullHeaders(mapped), findMetadataReplayId(event, format))),
  })
  // Only the replay ID can push the count over the limit. Drop the trace context because consumers don't depend on it.
  if (Object.keys(attributes).length > MAX_ATTRIBUTES) {
    delete attributes['traceparent']
  }

  const bytes = Buffer.byteLength(text) + countAttributeBytes(attributes)
  if (bytes > limit.bytes) {
    return createTooLargeFailure(bytes, limit, targetLabel)
  }
  return { ok: true, text, attributes, bytes, droppedHeaders, traceHeader: encoded.header(TRACE_HEADER) }
}

function toStringAttributes(values: Readonly<Record<string, string | undefined>>): Attributes {
  const attributes: Attributes = {}
  for (const [name, value] of Object.entries(values)) {
    // Both services reject empty attributes.
    if (value !== undefined && value !== '') {
      attributes[name] = { DataType: 'String', StringValue: value }
    }
  }
  return attributes
}

function countAttributeBytes(attributes: Attributes): number {
  return Object.entries(attributes).reduce(
    (bytes, [name, { DataType, StringValue }]) =>
      bytes + Buffer.byteLength(name) + Buffer.byteLength(DataType) + Buffer.byteLength(StringValue),
    0,
  )
}
