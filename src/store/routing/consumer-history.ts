import { SqlError } from '../../core/model/errors.js'
import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import { isPermissionDenied } from '../shared/check-schema.js'
import { text } from '../shared/row.js'

/** Returns whether a consumer's destination has queued events or receipts, or its inbox has records. */
export async function hasConsumerHistory(
  executor: SqlExecutor,
  schema: string,
  name: string,
  options?: SqlCallOptions,
): Promise<boolean> {
  const { quoted, dialect, migration } = await resolveEngine(executor, options)
  const hasRow = async (table: string, condition: string): Promise<boolean> => {
    const sql = `SELECT 1 AS found FROM ${quoted(schema)}.${table} s WHERE ${condition} LIMIT 1`
    const { rows } = await executor.execute({ sql, parameters: { name }, repeatable: true }, options)
    return rows.length > 0
  }

  // Search the queue first because a relay can turn a queued event into a receipt at any time.
  const searches = [
    ['queue', 's.destination = :name'],
    ['receipts', dialect.receiptsWithOutcome('delivered', ':name').condition],
    ['receipts', dialect.receiptsWithOutcome('discarded', ':name').condition],
  ] as const
  for (const [table, condition] of searches) {
    if (await hasRow(table, condition)) {
      return true
    }
  }

  const { rows: tables } = await executor.execute(migration.tables(schema), options)
  if (!tables.some((row) => text(row, 'name') === 'inbox_events')) {
    return false
  }
  return hasRow('inbox_events', 's.consumer = :name').catch((error: unknown) => {
    // Another user may own the inbox. Without receipts, no replay can repeat the events that it has recorded.
    if (error instanceof SqlError && isPermissionDenied(error)) {
      return false
    }
    throw error
  })
}
