import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { engineOf } from '../engine.js'
import { integerOrNull } from '../shared/row.js'

/** Records the threshold of the backlog age alarm, so that `outbox status` and the alarm agree. Null stands for the default. */
export async function recordAlarmAge(
  executor: SqlExecutor,
  schema: string,
  seconds: number | null,
  options?: SqlCallOptions,
): Promise<void> {
  const { quoted } = await engineOf(executor, options)
  const sql = `UPDATE ${quoted(schema)}.meta SET backlog_age_seconds = ${seconds === null ? 'NULL' : ':seconds'}`
  await executor.execute({ sql, parameters: seconds === null ? {} : { seconds }, repeatable: true }, options)
}

export async function readAlarmAge(executor: SqlExecutor, schema: string): Promise<number | null> {
  const { quoted } = await engineOf(executor)
  const sql = `SELECT backlog_age_seconds FROM ${quoted(schema)}.meta`
  const [row] = (await executor.execute({ sql, repeatable: true })).rows
  return row === undefined ? null : integerOrNull(row, 'backlog_age_seconds')
}
