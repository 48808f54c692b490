// Quotes names and texts, and converts a service's values to the text that our functions take.
import type { EventField, TableName, ValueKind } from '../../shared/adoption-port.js'
import { quotedIdentifier } from '../sql-name.js'

export const quotedTable = ({ schema, name }: TableName): string => `${quotedIdentifier(schema)}.${quotedIdentifier(name)}`

/** The result means the same whatever `standard_conforming_strings` says. */
export const quoteText = (text: string): string => `${text.includes('\\') ? 'E' : ''}'${text.replaceAll(/['\\]/g, '$&$&')}'`

/** With other values, a float is rounded when it becomes text, and a backslash in a user's SQL begins an escape. */
export const exactSettings: Readonly<Record<string, string>> = { extra_float_digits: '1', standard_conforming_strings: 'on' }

export function kindOf(type: string): ValueKind {
  if (type === 'bytea') return 'binary'
  if (/^(smallint|integer|bigint)$/.test(type)) return 'integer'
  if (/^timestamp.* with time zone$/.test(type)) return 'instant'
  if (/^(timestamp.*|date)$/.test(type)) return 'time'
  return /^(text|character|citext)/.test(type) ? 'text' : 'other'
}

export function asText(field: EventField, kind: ValueKind, sql: string): string {
  const text = convert(field, kind, `(${sql})`)
  // PHP encodes an empty map as an array.
  if (field === 'headers') return `NULLIF(${text}, '[]')`
  // A null payload is how Debezium's users ask for a tombstone.
  return field === 'payload' ? `COALESCE(${text}, 'null')` : text
}

/** No result depends on the session's time zone or date style. */
function convert(field: EventField, kind: ValueKind, value: string): string {
  if (kind === 'instant') return `(to_json(${value} AT TIME ZONE 'UTC') #>> '{}')`
  if (kind === 'time') return `(to_json(${value}) #>> '{}')`
  if (kind !== 'binary') return `CAST(${value} AS text)`
  if (field === 'payload') return `('{"base64":"' || replace(encode(${value}, 'base64'), chr(10), '') || '"}')`
  return field === 'id' ? `encode(${value}, 'hex')` : `convert_from(${value}, 'UTF8')`
}
