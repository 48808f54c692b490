// On AWS, the Data API was measured to return a result about 43 ms later if it's smaller than one TCP segment. The
// statements that the writer and the inbox send for every event therefore have a variant with an unused column.
import type { SqlStatement } from '../../core/ports/index.js'

const PADDING_COLUMN = ", repeat('x', 1500) AS padding"
/** Keeps a padded response within one 32 KB billing unit. */
const MAX_PADDED_ROWS = 15

/** A statement that a Data API driver can pad. If you derive a statement from it, replace both texts. */
export interface PaddableStatement extends SqlStatement {
  readonly paddedSql?: string
}

/** Builds a statement's SQL with and without padding. `buildSql` must append its argument to the result columns. */
export function buildPaddableSql(
  buildSql: (padding: string) => string,
  rowCount = 1,
): Pick<PaddableStatement, 'sql' | 'paddedSql'> {
  const sql = buildSql('')
  return rowCount > MAX_PADDED_ROWS ? { sql } : { sql, paddedSql: buildSql(PADDING_COLUMN) }
}

/** Returns the statement to send through the Data API. */
export function toPaddedStatement({ paddedSql, ...statement }: PaddableStatement): SqlStatement {
  return { ...statement, sql: paddedSql ?? statement.sql }
}
