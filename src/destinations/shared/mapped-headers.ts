import type { OutboundEvent } from '../../core/model/event.js'
import type { HeaderMapping, HeaderSource } from '../../core/model/header-source.js'
import { MAPPED_HEADER } from '../../core/model/stored-texts.js'
import { parseJsonObject } from '../../platform/json.js'
import { formatRfc3339 } from './cloud-event.js'
import type { EncodingFailure } from './message-text.js'

/** A header and its value. The value is null if the event's header is JSON's `null`. */
export type MappedHeader = readonly [name: string, value: string | null]

export interface MappedHeaders {
  readonly ok: true
  /** The headers in the configured order. Headers that the event has no value for are omitted. */
  readonly headers: readonly MappedHeader[]
}

/** A protocol's restrictions on headers. */
export interface HeaderLimits {
  /** Matches a character that the protocol cannot carry. */
  readonly forbidden?: RegExp
  /** The maximum combined size of names and values, for protocols that don't count headers toward the message size. */
  readonly maxBytes?: number
}

const NO_HEADERS: MappedHeaders = { ok: true, headers: [] }
/** Matches an unpaired surrogate. Headers that contain one are rejected because UTF-8 can't encode it. */
const LONE_SURROGATE = /\p{Surrogate}/u
const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g

/**
 * Applies a destination's header mapping to an event. If a value can't be sent unchanged, the event is rejected because
 * consumers must not act on an altered or missing header, such as a tenant ID. Errors never include the value.
 */
export function mapHeaders(
  event: OutboundEvent,
  mapping: HeaderMapping | undefined,
  { forbidden, maxBytes = Infinity }: HeaderLimits,
): MappedHeaders | EncodingFailure {
  if (mapping === undefined) {
    return NO_HEADERS
  }

  const read = createHeaderSourceReader(event)
  const headers: MappedHeader[] = []
  let bytes = 0
  for (const [name, source] of Object.entries(mapping)) {
    const value = read(source)
    if (value === undefined) {
      continue
    }
    if (value !== null && typeof value !== 'string') {
      return createHeaderFailure(name, source, 'is a JSON object or array')
    }

    const text = value ?? ''
    const [character] = LONE_SURROGATE.exec(text) ?? forbidden?.exec(text) ?? []
    if (character !== undefined) {
      return createHeaderFailure(name, source, `contains U+${formatCharCode(character)}`)
    }

    bytes += name.length + Buffer.byteLength(text)
    headers.push([name, value])
  }

  if (bytes <= maxBytes) {
    return { ok: true, headers }
  }
  const reason = `the ${MAPPED_HEADER}s total ${bytes} bytes, which exceeds the destination's limit of ${maxBytes}: move long values to the payload`
  return { ok: false, code: 'HeadersTooLarge', reason }
}

/** Filters out null headers for protocols that don't support them. */
export function omitNullHeaders({ headers }: MappedHeaders): (readonly [name: string, value: string])[] {
  return headers.filter((header): header is readonly [string, string] => header[1] !== null)
}

/**
 * Returns a function that resolves a header source. Missing values are undefined. Numbers and booleans become strings.
 */
export function createHeaderSourceReader(
  event: OutboundEvent,
): (source: HeaderSource) => string | object | null | undefined {
  let headers: ReadonlyMap<string, string | object | null> | undefined
  return (source) => {
    if ('value' in source) {
      return source.value
    }
    if ('column' in source) {
      return readColumn(event, source.column) ?? undefined
    }

    headers ??= parseHeaders(event.headers)
    if (headers.has(source.header)) {
      return headers.get(source.header)
    }

    // Fall back to a case-insensitive match. Headers are often copied from HTTP requests, and HTTP libraries change
    // their case.
    const lowerCase = source.header.toLowerCase()
    return [...headers].find(([name]) => name.toLowerCase() === lowerCase)?.[1]
  }
}

function readColumn(event: OutboundEvent, column: Extract<HeaderSource, { column: unknown }>['column']): string | null {
  switch (column) {
    case 'id':
      return event.id
    case 'event_type':
      return event.eventType
    case 'event_version':
      return String(event.eventVersion)
    case 'aggregate_type':
      return event.aggregateType
    case 'aggregate_id':
      return event.aggregateId
    case 'ordering_key':
      return event.orderingKey
    case 'created_at':
      return formatRfc3339(event.createdAtMs)
  }
}

function parseHeaders(json: string | null): ReadonlyMap<string, string | object | null> {
  // Quote numbers first because JSON.parse would round integers above 2^53.
  const quotedJson = json?.replace(STRING_OR_NUMBER, (token) => (token.startsWith('"') ? token : `"${token}"`))
  const headers = parseJsonObject(quotedJson ?? '{}') ?? {}
  const entries = Object.entries(headers) as [string, string | boolean | object | null][]
  return new Map(entries.map(([name, value]) => [name, typeof value === 'boolean' ? String(value) : value]))
}

function createHeaderFailure(name: string, source: HeaderSource, problem: string): EncodingFailure {
  const origin = 'header' in source ? `header "${source.header}"` : 'column' in source ? source.column : 'value'
  const reason = `the event's ${origin} ${problem}, which the destination does not allow in the ${MAPPED_HEADER} "${name}": write the event again with a valid value, or change the destination's header mapping`
  return { ok: false, code: 'InvalidHeader', reason }
}

function formatCharCode(character: string): string {
  return character.charCodeAt(0).toString(16).toUpperCase().padStart(4, '0')
}
