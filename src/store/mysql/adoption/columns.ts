// Gives a value the type of a service's column, and converts the columns of a key to text and back.
import type { AdoptionEngine, SourceColumn } from '../../shared/adoption-port.js'
import { quoteName } from './values.js'

export const asColumn: AdoptionEngine['asColumn'] = ({ collation }, sql) =>
  collation === null ? `(${sql})` : `CONVERT((${sql}) USING ${collation.split('_')[0]}) COLLATE ${collation}`

/** The default is left out, because our SQL mode may refuse it, as it does the zero date. */
export const columnDefinition = ({ name, type, collation, isNullable }: SourceColumn): string =>
  `${quoteName(name)} ${type}${collation === null ? '' : ` COLLATE ${collation}`} ${isNullable ? 'NULL' : 'NOT NULL'}`

/** The text of a FLOAT has only six digits, which would not find the row again. */
export function encodeKey({ name, kind, type }: SourceColumn): string {
  if (kind === 'binary') return `HEX(${quoteName(name)})`
  return `CAST(${type.startsWith('float') ? `CAST(${quoteName(name)} AS DOUBLE)` : quoteName(name)} AS CHAR)`
}

/** The value must have the column's type and collation, or MySQL would not use the index. */
export function decodeKey(column: SourceColumn, text: string): string {
  const { kind, type } = column
  if (type.startsWith('bit')) return `CAST(CONV(${text}, 16, 10) AS UNSIGNED)`
  if (kind === 'binary') return `UNHEX(${text})`
  if (kind === 'integer') return `CAST(${text} AS ${type.includes('unsigned') ? 'UNSIGNED' : 'SIGNED'})`
  if (kind === 'instant' || kind === 'time') return `CAST(${text} AS DATETIME(6))`
  if (type.startsWith('decimal')) return `CAST(${text} AS ${type.slice(0, type.indexOf(')') + 1)})`
  return asColumn(column, text)
}
