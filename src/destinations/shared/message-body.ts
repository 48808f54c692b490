import type { OutboundEvent } from '../../core/model/event.js'
import type { Publisher } from '../../core/ports/index.js'
import type { BodyOptions } from './body-options.js'
import { type ByteLimit, requestLimits } from './byte-limit.js'
import { parseObject, type ReducedHeaders } from './cloud-event-headers.js'
import { verbatimCloudEvent } from './cloud-event.js'
import type { Refusal } from './message-text.js'

/**
 * A byte takes 4/3 characters in base64. An encoder that escapes each "/" can double that, and line breaks add a little.
 * A larger payload cannot fit, so it is refused without being read.
 */
const MAX_CHARACTERS_PER_BYTE = 3
const LINE_BREAKS = /[\r\n]/g
const PADDING = /={1,2}$/

/** Returns the body for a protocol that carries any bytes, or says why the event has none in this format. */
export function encodeBody(
  event: OutboundEvent,
  format: BodyOptions['format'],
  source: string,
  extensions: ReducedHeaders,
): Buffer | Refusal {
  if (format === 'binary') return decodeBinary(event.payload)
  return Buffer.from(format === 'raw' ? event.payload : verbatimCloudEvent(event, { source }, extensions))
}

/** Returns the content type of a message that is not a CloudEvent, and otherwise undefined. */
export function payloadContentType({ format = 'cloudevents', contentType }: BodyOptions): string | undefined {
  if (format === 'cloudevents') return undefined
  return contentType ?? (format === 'raw' ? 'application/json' : 'application/octet-stream')
}

/** Returns the limits of a publisher. Those of the format `binary` count the decoded size. */
export function bodyLimits(maxEntries: number, limit: ByteLimit, { format }: BodyOptions): Publisher['limits'] {
  const limits = requestLimits(maxEntries, limit)
  return format === 'binary' ? { ...limits, maxPayloadBytes: limit.bytes * MAX_CHARACTERS_PER_BYTE } : limits
}

/** Decodes `{"base64": "..."}`. The functions of PostgreSQL and MySQL break their base64 into lines. */
function decodeBinary(payload: string): Buffer | Refusal {
  const { base64, ...others }: { readonly base64?: unknown } = parseObject(payload) ?? {}
  if (typeof base64 !== 'string' || Object.keys(others).length > 0)
    return invalidBinary('the payload is not {"base64": "..."} without other members, as the format binary needs')
  const text = base64.replace(LINE_BREAKS, '')
  const bytes = Buffer.from(text, 'base64')
  // Node.js skips what it cannot decode, so only encoding the bytes again shows that none were lost.
  const canonical = bytes.toString('base64')
  if (text === canonical || text === canonical.replace(PADDING, '')) return bytes
  return invalidBinary('the payload\'s "base64" is not valid base64 with the alphabet A-Z, a-z, 0-9, "+" and "/"')
}

function invalidBinary(problem: string): Refusal {
  const reason = `${problem}: write the event again, or reroute it to a destination with another format`
  return { ok: false, code: 'InvalidBinaryPayload', reason }
}
