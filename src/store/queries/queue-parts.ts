// Splits the table `queue` into parts, so that no statement has to read all of a backlog.
import type { SqlCallOptions, SqlExecutor, SqlParameter } from '../../core/ports/index.js'
import { engineOf } from '../engine.js'
import { inQueuePart, type QueuePart } from '../shared/dialect.js'
import { readAllRows } from '../shared/large-results.js'
import { integer, text } from '../shared/row.js'

export interface PartOptions extends SqlCallOptions {
  /** Replaces the number of rows that one statement reads. */
  readonly partRows?: number
}

export const QUEUE_PART_ROWS = 1_000_000

/** Yields ranges that together cover the table. A table that fits into one part gets a single `undefined`. */
export async function* queueParts(
  executor: SqlExecutor,
  schema: string,
  options?: PartOptions,
): AsyncGenerator<QueuePart | undefined, void, void> {
  const { quoted, dialect } = await engineOf(executor, options)
  const { column } = dialect.queueOrder
  for (let after: string | undefined; ;) {
    const parameters: Record<string, SqlParameter> = {}
    const sql = `SELECT ${dialect.asText(`bound.${column}`)} AS through
      FROM (
        SELECT q.${column}
        FROM ${quoted(schema)}.queue q
        WHERE ${inQueuePart('q', { after }, parameters, dialect)}
        ORDER BY q.${column}
        LIMIT 1 OFFSET ${(options?.partRows ?? QUEUE_PART_ROWS) - 1}
      ) bound`
    const [bound] = (await executor.execute({ sql, parameters, repeatable: true }, options)).rows
    if (bound === undefined) return yield after === undefined ? undefined : { after }
    const through = text(bound, 'through')
    yield { after, through }
    after = through
  }
}

/** Counts the queue's rows `q` by destination, with one statement for each part. */
export async function countInParts(
  executor: SqlExecutor,
  schema: string,
  condition: string,
  options?: PartOptions,
): Promise<ReadonlyMap<string, number>> {
  const { quoted, dialect } = await engineOf(executor, options)
  const counts = new Map<string, number>()
  for await (const part of queueParts(executor, schema, options)) {
    const parameters: Record<string, SqlParameter> = {}
    const sql = `SELECT q.destination, COUNT(*) AS events
      FROM ${quoted(schema)}.queue q
      WHERE ${inQueuePart('q', part, parameters, dialect)}
        AND ${condition}
      GROUP BY q.destination
      ORDER BY q.destination`
    for (const row of await readAllRows(executor, { sql, parameters, repeatable: true }, ['destination'], options)) {
      const destination = text(row, 'destination')
      counts.set(destination, (counts.get(destination) ?? 0) + integer(row, 'events'))
    }
  }
  return counts
}
