// Splits the period of a replay into parts, so that no statement reads more than one part's receipts.
import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { engineOf } from '../engine.js'
import type { ActionFilter, OperatorAction, PlannedAction } from '../shared/engine-port.js'
import { integer, text } from '../shared/row.js'

export interface ActionOptions extends SqlCallOptions {
  /** The number of receipts in one part of a replay's period. The default is 250,000. */
  readonly partReceipts?: number
}

/** Yields the filters of an action's parts, oldest first. An action that needs no parts gets its own filter, and no other. */
export async function* partsOf(
  executor: SqlExecutor,
  schema: string,
  { action, filter }: PlannedAction,
  options?: ActionOptions,
): AsyncGenerator<ActionFilter, void, void> {
  // Ids and keys have their own indexes. Discarded events are replayed in the order of their keys, which parts would break.
  const isIndexed = (filter.ids ?? filter.aggregateId ?? filter.orderingKey) !== undefined
  if (action !== 'replay' || isIndexed || filter.status === 'discarded') return yield filter

  const { quoted, dialect } = await engineOf(executor, options)
  const sql = `SELECT ${dialect.milliseconds('r.at', 'at_ms')}
    FROM ${quoted(schema)}.receipts r
    WHERE r.at >= ${dialect.timestamp(':from_ms')}
    ORDER BY r.at
    LIMIT 1 OFFSET ${options?.partReceipts ?? 250_000}`
  const { fromMs: periodFromMs = 0, untilMs = Infinity } = filter
  for (let fromMs = periodFromMs; ;) {
    const [next] = (await executor.execute({ sql, parameters: { from_ms: fromMs }, repeatable: true }, options)).rows
    // A part has at least one millisecond, however many receipts share it.
    const endMs = next === undefined ? Infinity : Math.max(integer(next, 'at_ms'), fromMs + 1)
    if (endMs >= untilMs) return yield fromMs === periodFromMs ? filter : { ...filter, periodFromMs, fromMs }
    yield { ...filter, periodFromMs, fromMs, untilMs: endMs }
    fromMs = endMs
  }
}

/** Returns the filter for the next batch of an action. If the action has parts, it lists the ids of that batch. */
export async function filterOfBatch(
  executor: SqlExecutor,
  schema: string,
  planned: OperatorAction,
  options?: ActionOptions,
): Promise<ActionFilter> {
  const { operations } = await engineOf(executor, options)
  const ids: string[] = []
  for await (const filter of partsOf(executor, schema, planned, options)) {
    if (filter === planned.filter) return filter
    const chosen = operations.chosen(schema, { ...planned, filter, maxRows: planned.maxRows - ids.length })
    const sql = `SELECT CAST(c.id AS CHAR(36)) AS id FROM (${chosen.sql}) c`
    const { rows } = await executor.execute({ ...chosen, sql, repeatable: true }, options)
    ids.push(...rows.map((row) => text(row, 'id')))
    if (ids.length === planned.maxRows) break
  }
  return { ...planned.filter, ids: [...new Set(ids)] }
}
