// Tries the SQL of an option on the database, and explains an error in the terms of that option.
import { ConfigurationError, SqlError } from '../../core/model/errors.js'
import { inTransaction, retrying, type AdoptionContext } from '../../store/adoption/context.js'
import { sourceOf, type RunSql, type SourceTable } from '../../store/shared/adoption-port.js'
import { isPermissionDenied } from '../../store/shared/check-schema.js'
import { unknownColumn } from './mapping.js'
import { findColumn } from './sql-text.js'

/** Runs `work` and rolls it back. An error of the database is reported as a mistake in the option. */
export async function probe<Result>(
  context: AdoptionContext,
  table: SourceTable,
  flag: string,
  work: (run: RunSql) => Promise<Result>,
): Promise<Result> {
  try {
    return await retrying(context, () => inTransaction(context, table.searchPath, work, 'rollback'))
  } catch (error) {
    if (!(error instanceof SqlError) || error.sqlState === undefined || isPermissionDenied(error)) throw error
    const [, name] = /column ["']([^"']+)["'] (?:does not exist|in ')/.exec(error.message) ?? []
    if (name === undefined)
      throw new ConfigurationError(flag, `${flag} fails on ${sourceOf(table)}: ${error.message}`, { cause: error })
    const column = findColumn(table.columns, name)
    if (column === undefined) throw unknownColumn(table, flag, name)
    const quoted = context.engine.quoteName(column.name)
    throw new ConfigurationError(
      flag,
      `${flag} must have the column in quotes, as ${quoted}. Check that your shell passes them on`,
    )
  }
}
