import { DataApiFault } from './fault.js'
import type { DataApiLimits } from './limits.js'

/** The encoding of a column's values in a response. */
export type FieldKind = 'boolean' | 'long' | 'double' | 'decimal' | 'string' | 'json' | 'time' | 'blob' | 'array'

export interface ResultType {
  /** The type name in the database. */
  readonly name: string
  /** Undefined if the Data API doesn't support this type in results. */
  readonly kind: FieldKind | undefined
  /** The number in java.sql.Types; 1111 is OTHER. */
  readonly jdbcType: number
  readonly precision: number
  readonly scale?: number
  /** The encoding of the elements, if the type is an array. */
  readonly element?: keyof typeof ARRAYS
}

export interface ResultColumn {
  readonly name: string
  readonly type: ResultType
  /** Only set on MySQL, which includes nullability in the result. */
  readonly isNullable?: boolean
}

export interface ResultOptions {
  readonly longReturnType: 'LONG' | 'STRING'
  readonly decimalReturnType: 'STRING' | 'DOUBLE_OR_LONG'
}

/** A row's values as text: booleans are `t` and `f`, bytes are `\\x` followed by hex, and arrays look like `{1,2}`. */
export type TextRow = readonly (string | null)[]

const createResultFault = (message: string): DataApiFault => new DataApiFault('UnsupportedResultException', message)

/** Rejects results that the Data API can't return: unsupported types, and oversized rows or responses. */
export function checkResult(columns: readonly ResultColumn[], rows: readonly TextRow[], limits: DataApiLimits): void {
  for (const { type } of columns) {
    if (type.kind === undefined) {
      throw createResultFault(`The result contains the unsupported data type ${type.name}.`)
    }
  }

  const sizes = rows.map((row) =>
    row.reduce((sum, text, index) => sum + countValueBytes(text, columns[index]?.type.kind), 0),
  )
  if (sizes.reduce((sum, bytes) => sum + bytes, 0) > limits.maxResponseBytes) {
    throw createResultFault('The result exceeds the size limit 1 MB.')
  }
  // Enforce the documented row size limit, even though the real Data API sometimes returns larger rows.
  if (sizes.some((bytes) => bytes > limits.maxRowBytes)) {
    throw createResultFault('Database returned more than the allowed response size limit')
  }
}

/** Builds the JSON text directly because JavaScript numbers can't represent every int8. */
export function encodeRecords(
  columns: readonly ResultColumn[],
  rows: readonly TextRow[],
  options: ResultOptions,
): string {
  const encoders = columns.map((column) => createFieldEncoder(column, options))
  const records = rows.map((row) => `[${row.map((text, index) => encodeField(text, encoders[index])).join(',')}]`)
  return `[${records.join(',')}]`
}

/** Builds `formattedRecords`, a JSON array with one object per row. */
export function formatRecords(
  columns: readonly ResultColumn[],
  rows: readonly TextRow[],
  options: ResultOptions,
): string {
  const encoders = columns.map((column) => createValueEncoder(column, options))
  const names = columns.map(({ name }) => JSON.stringify(name))
  if (new Set(names).size < names.length) {
    throw createResultFault("The result can't be converted to JSON because it has a duplicate column.")
  }

  const formatRow = (row: TextRow) =>
    row
      .map((text, index) => `${names[index] ?? ''}:${text === null ? 'null' : (encoders[index]?.encode(text) ?? '')}`)
      .join(',')
  return `[${rows.map((row) => `{${formatRow(row)}}`).join(',')}]`
}

function countValueBytes(text: string | null, kind: FieldKind | undefined): number {
  if (text === null) {
    return 0
  }
  return kind === 'blob' ? (text.length - 2) / 2 : Buffer.byteLength(text)
}

type Encode = (text: string) => string

function encodeField(text: string | null, encode: Encode | undefined): string {
  return text === null || encode === undefined ? '{"isNull":true}' : encode(text)
}

function createFieldEncoder(column: ResultColumn, options: ResultOptions): Encode {
  const { member, encode } = createValueEncoder(column, options)
  if (column.type.kind !== 'array') {
    return (text) => {
      if (member === 'doubleValue' && !Number.isFinite(Number(text))) {
        throw createResultFault('NaN and Infinity values are not supported')
      }
      return `{"${member}":${encode(text)}}`
    }
  }

  const { member: elements } = ARRAYS[column.type.element ?? 'string']
  return (text) => `{"${member}":{"${elements}":${encode(text)}}}`
}

function createValueEncoder(
  { type }: ResultColumn,
  { longReturnType, decimalReturnType }: ResultOptions,
): { readonly member: string; readonly encode: Encode } {
  switch (type.kind) {
    case 'boolean':
      return { member: 'booleanValue', encode: encodeBoolean }
    case 'long':
      return longReturnType === 'LONG' ? { member: 'longValue', encode: (text) => text } : STRING
    case 'double':
      return { member: 'doubleValue', encode: encodeDouble }
    case 'decimal':
      if (decimalReturnType === 'STRING') {
        return STRING
      }
      return { member: 'doubleValue', encode: encodeDouble }
    case 'blob':
      return { member: 'blobValue', encode: (text) => `"${Buffer.from(text.slice(2), 'hex').toString('base64')}"` }
    case 'array':
      return { member: 'arrayValue', encode: (text) => encodeArray(text, type.element ?? 'string') }
    case 'json':
      return { member: 'stringValue', encode: encodeJson }
    case 'time':
      return { member: 'stringValue', encode: encodeTime }
    case 'string':
    case undefined:
      return STRING
  }
}

const STRING = { member: 'stringValue', encode: (text: string) => JSON.stringify(text) }

const encodeBoolean: Encode = (text) => (text === 't' ? 'true' : 'false')

const encodeDouble: Encode = (text) => (Number.isFinite(Number(text)) ? String(Number(text)) : `"${text}"`)

/** Removes the spaces outside of strings. */
const encodeJson: Encode = (text) => JSON.stringify(text.replaceAll(/("(?:[^"\\]|\\.)*")|\s+/g, '$1'))

/** Like the Data API, omits the time zone (always UTC) and pads fractional seconds to three or six digits. */
function encodeTime(text: string): string {
  if (text.endsWith('infinity')) {
    throw new DataApiFault('InternalFailure', '')
  }
  return JSON.stringify(toUtc(text).replace(/(?<=\.)\d+/, (digits) => digits.padEnd(digits.length > 3 ? 6 : 3, '0')))
}

/** PostgreSQL formats a `timestamptz` in the session's time zone. Historical offsets include seconds. */
function toUtc(text: string): string {
  const [, date, time, fraction = '', sign, offset] = /^(\d{4}-\S+) ([\d:]+)(\.\d+)?([+-])([\d:]+)$/.exec(text) ?? []
  if (offset === undefined) {
    return text.replace(/\+00$/, '')
  }

  const [hours = 0, minutes = 0, seconds = 0] = offset.split(':').map(Number)
  const offsetMs = (hours * 3600 + minutes * 60 + seconds) * (sign === '-' ? -1000 : 1000)
  const instant = new Date(Date.parse(`${date}T${time}Z`) - offsetMs)
  return instant.toISOString().replace('T', ' ').replace('.000Z', fraction)
}

const ARRAYS = {
  boolean: { member: 'booleanValues', encode: encodeBoolean },
  bit: { member: 'booleanValues', encode: (text: string) => String(text.includes('1')) },
  long: { member: 'longValues', encode: (text: string) => text },
  double: { member: 'doubleValues', encode: encodeDouble },
  string: { member: 'stringValues', encode: (text: string) => JSON.stringify(text) },
  json: { member: 'stringValues', encode: encodeJson },
  time: { member: 'stringValues', encode: encodeTime },
} as const

/** Converts a one-dimensional array literal, such as `{1,2,"a b",NULL}`, to JSON. */
function encodeArray(text: string, element: keyof typeof ARRAYS): string {
  const { encode } = ARRAYS[element]
  const elements = [...text.matchAll(/[{,](?:"((?:[^"\\]|\\[^])*)"|([^{},"]+))/g)].map(([, quoted, plain]) => {
    if (quoted !== undefined) {
      return encode(quoted.replaceAll(/\\([^])/g, '$1'))
    }
    return plain === undefined || plain === 'NULL' ? 'null' : encode(plain)
  })

  if (/^(\[|\{\{)/.test(text)) {
    throw createResultFault('The result contains a multidimensional array.')
  }
  return `[${elements.join(',')}]`
}
