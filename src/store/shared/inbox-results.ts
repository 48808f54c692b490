// The inbox reads results through the consumer's database library, which can be configured to rename columns and
// convert values. To be safe, statements return integers with single-word column names, and unreadable results throw an
// error.
import { ConfigurationError } from '../../core/model/errors.js'
import type { SqlRow } from '../../core/ports/index.js'

/** Returns the SQL expression for a column that `parseFlagColumn` reads. */
export const asFlag = (condition: string): string => `CASE WHEN ${condition} THEN 1 ELSE 0 END`

/** Reads the 1 or 0 in a column of the only row. */
export function parseFlagColumn(rows: readonly SqlRow[], column: string): boolean {
  return readColumn(rows, column, /^[01]$/, '0 or 1') === '1'
}

/** Reads the count in a column of the only row. */
export function parseCountColumn(rows: readonly SqlRow[], column: string): number {
  return Number(readColumn(rows, column, /^\d+$/, 'a count'))
}

/** Reads the hexadecimal text in a column of a row. */
export function parseHexColumn(row: SqlRow, column: string): string {
  return readColumn([row], column, /^([\dA-F]{2})*$/, 'hexadecimal text')
}

/** Reads the session ID. It's only needed for timeouts and warnings, so test doubles can omit it. */
export function findSessionId(rows: readonly SqlRow[], column = 'session'): string | undefined {
  return /^[\d/]+$/.exec(String(rows[0]?.[column]))?.[0]
}

function readColumn(rows: readonly SqlRow[], column: string, pattern: RegExp, allowed: string): string {
  const value = rows[0]?.[column]
  if (rows.length === 1 && pattern.test(String(value))) {
    return String(value)
  }

  const actual =
    rows.length !== 1 ? `${rows.length} rows` : value === undefined ? 'no such column' : `an unexpected ${typeof value}`
  throw new ConfigurationError(
    'database',
    `the inbox cannot read the query result: expected one row with ${allowed} in "${column}", but got ${actual}. ` +
      'Use a connection without options or plugins that transform results',
  )
}
