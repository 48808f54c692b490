import type { MessageFormat, OutboundEvent } from '../../core/model/event.js'
import type { HeaderMapping, HeaderSource } from '../../core/model/header-source.js'
import type { Preparation } from '../../core/ports/index.js'
import { buildFifoIds, isFifo, resolveStandardGroup } from './fifo.js'
import { mapHeaders, omitNullHeaders } from './mapped-headers.js'
import { MAX_ATTRIBUTES, OUTSIDE_XML } from './message-limits.js'
import { createTooLargeFailure, type ByteLimit } from './byte-limit.js'
import { encodeMessageText } from './message-text.js'
import { findMetadataReplayId, withReplayId } from './replay-id.js'
import { TRACE_HEADER } from './trace-header.js'

/** SNS drops a message from every subscription with a filter policy if an attribute contains one of these. */
export const UNFILTERABLE = /["\\\t]/

type Attributes = Record<string, { readonly DataType: 'String'; readonly StringValue: string }>

/** The fields that have the same name in SQS and SNS batch entries. */
interface SharedFields {
  readonly MessageAttributes: Readonly<Attributes>
  readonly MessageGroupId?: string
  readonly MessageDeduplicationId?: string
}

interface AttributedMessageOptions {
  readonly service: 'SQS' | 'SNS'
  /** The queue URL or topic ARN. */
  readonly address: string
  readonly destination: {
    readonly format?: MessageFormat | undefined
    readonly headers?: HeaderMapping | undefined
    readonly messageGroupId?: HeaderSource | undefined
  }
  readonly source: string
  readonly limit: ByteLimit
}

/**
 * Encodes an event as an SQS or SNS batch entry, or returns the reason it can't be sent.
 *
 * @param toOwnFields Builds the service's own fields from the body and the event's X-Ray trace header.
 */
export function prepareAttributed<OwnFields>(
  event: OutboundEvent,
  { service, address, destination, source, limit }: AttributedMessageOptions,
  toOwnFields: (text: string, traceHeader: string | undefined) => OwnFields,
): Preparation<OwnFields & SharedFields> {
  const { format, headers, messageGroupId } = destination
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

  // Both services count the body plus each attribute's name, type and value.
  const bytes = Buffer.byteLength(text) + countAttributeBytes(attributes)
  if (bytes > limit.bytes) {
    return createTooLargeFailure(bytes, limit, service === 'SQS' ? 'the queue' : 'the topic')
  }

  const { groupId, deduplicationId } = buildFifoIds(event)
  const entry = {
    ...toOwnFields(text, encoded.header(TRACE_HEADER)),
    MessageAttributes: attributes,
    ...(isFifo(address)
      ? { MessageGroupId: groupId, MessageDeduplicationId: deduplicationId }
      : resolveStandardGroup(event, messageGroupId)),
  }
  return { ok: true, droppedHeaders, message: { eventId: event.id, bytes, entry } }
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
