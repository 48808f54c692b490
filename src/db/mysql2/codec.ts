import type { FieldPacket, ResultSetHeader } from 'mysql2'
import type { SqlRow, SqlValue } from '../../core/ports/index.js'
import { isBytes } from '../../platform/value-types.js'
import type { Query, QueryResult } from '../direct/driver.js'
import { decodeText } from '../shared/values.js'
import { toMysqlStringLiteral } from './sql-text.js'

const TINYINT = 1
const BIGINT = 8

/** Writes the values as literals because MySQL cannot prepare every statement and proxies handle plain text best. */
export function encodeQuery({ pieces, values }: Query): string {
  return String.raw(
    { raw: pieces },
    ...values.map((value) => (typeof value === 'string' ? toMysqlStringLiteral(value) : String(value))),
  )
}

/** Converts a result, in place, to the types that the Data API returns. */
export function decodeResult(result: unknown, fields: FieldPacket[] | FieldPacket[][] | undefined): QueryResult {
  if (!Array.isArray(result)) {
    return { rows: [], updatedRows: (result as ResultSetHeader).affectedRows }
  }
  // A procedure returns its rows, and then its status.
  if (Array.isArray(fields?.[0])) {
    return decodeResult(result[0], fields[0])
  }

  for (const field of fields as FieldPacket[]) {
    const { name } = field
    for (const row of result as Record<string, unknown>[]) {
      row[name] = decodeValue(row[name], field)
    }
  }

  return { rows: result as SqlRow[], updatedRows: 0 }
}

function decodeValue(value: unknown, field: FieldPacket): SqlValue {
  if (value === null) {
    return null
  }
  if (field.columnType === BIGINT) {
    return BigInt(value as string)
  }
  if (field.columnType === TINYINT && field.columnLength === 1) {
    return value !== 0
  }
  if (typeof value !== 'object') {
    return value as SqlValue
  }

  // Before version 3.10, mysql2 always parses JSON.
  return isBytes(value) ? decodeText(value, field.name) : JSON.stringify(value)
}
