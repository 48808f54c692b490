import type { OutboundEvent } from '../../core/model/event.js'
import type { Publisher } from '../../core/ports/index.js'
import { parseJsonObject } from '../../platform/json.js'
import type { BodyOptions } from './body-options.js'
import { type ByteLimit, toRequestLimits } from './byte-limit.js'
import type { ReducedHeaders } from './cloud-event-headers.js'
import { encodeVerbatimCloudEvent } from './cloud-event.js'
import type { EncodingFailure } from './message-text.js'

/**
 * Base64 uses 4/3 characters per byte. Escaping every "/" can double that, and line breaks add a little more. A payload
 * that exceeds the size limit by more than this factor can't fit, so it's rejected without being read.
 */
const MAX_CHARACTERS_PER_BYTE = 3
const LINE_BREAKS = /[\r\n]/g
const PADDING = /={1,2}$/

/** Encodes the body for a binary-safe protocol, or returns the reason the payload is invalid for the format. */
export function encodeBody(
  event: OutboundEvent,
  format: BodyOptions['format'],
  source: string,
  extensions: ReducedHeaders,
): Buffer | EncodingFailure {
  if (format === 'binary') {
    return decodeBinary(event.payload)
  }
  return Buffer.from(format === 'raw' ? event.payload : encodeVerbatimCloudEvent(event, { source }, extensions))
}

/** Returns a message's content type, or undefined for a CloudEvent with the standard type. */
export function resolvePayloadContentType({ format = 'cloudevents', contentType }: BodyOptions): string | undefined {
  if (format === 'cloudevents') {
    return contentType
  }
  return contentType ?? (format === 'raw' ? 'application/json' : 'application/octet-stream')
}

/** Returns a publisher's limits. With the `binary` format, the size limit applies to the decoded bytes. */
export function toBodyLimits(maxEntries: number, limit: ByteLimit, { format }: BodyOptions): Publisher['limits'] {
  const limits = toRequestLimits(maxEntries, limit)
  return format === 'binary' ? { ...limits, maxPayloadBytes: limit.bytes * MAX_CHARACTERS_PER_BYTE } : limits
}

/**
 * Decodes `{"base64": "..."}`. Line breaks are allowed because the PostgreSQL and MySQL base64 functions insert them.
 */
function decodeBinary(payload: string): Buffer | EncodingFailure {
  const { base64, ...otherProperties }: { readonly base64?: unknown } = parseJsonObject(payload) ?? {}
  if (typeof base64 !== 'string' || Object.keys(otherProperties).length > 0) {
    return createBinaryFailure(
      'the binary format requires a payload of the form {"base64": "..."} with no other properties',
    )
  }

  const text = base64.replace(LINE_BREAKS, '')
  const bytes = Buffer.from(text, 'base64')

  // Node.js silently skips invalid characters, so re-encode the bytes to verify that nothing was lost.
  const canonical = bytes.toString('base64')
  if (text === canonical || text === canonical.replace(PADDING, '')) {
    return bytes
  }
  return createBinaryFailure('the payload\'s "base64" property is not valid base64 (A-Z, a-z, 0-9, "+" and "/")')
}

function createBinaryFailure(problem: string): EncodingFailure {
  const reason = `${problem}: write the event again, or reroute it to a destination with another format`
  return { ok: false, code: 'InvalidBinaryPayload', reason }
}
