// Splits the queue, or another table, into parts, so that no statement has to read all of it.
import type { SqlCallOptions, SqlExecutor, SqlParameter } from '../../core/ports/index.js'
import { engineOf } from '../engine.js'
import { inPart, type PartOrder, type TablePart } from '../shared/dialect.js'
import type { EventFilter } from '../shared/engine-port.js'
import { readAllRows } from './large-results.js'
import { integer, single, text, textOrNull } from '../shared/row.js'

export interface PartOptions extends SqlCallOptions {
  /** Replaces the number of rows that one statement reads. */
  readonly partRows?: number
}

export const QUEUE_PART_ROWS = 1_000_000
/** One statement reads the events of an ordering key or an aggregate only up to this number. */
const MAX_NAMED_EVENTS = 250_000

/** Yields ranges that together cover a table. A table that fits into one part gets a single `undefined`. */
export async function* tableParts(
  executor: SqlExecutor,
  { table, order, rows }: { readonly table: string; readonly order: PartOrder; readonly rows: number },
  options?: PartOptions,
): AsyncGenerator<TablePart | undefined, void, void> {
  const { dialect } = await engineOf(executor, options)
  const { column } = order
  for (let after: string | undefined; ;) {
    const parameters: Record<string, SqlParameter> = {}
    const sql = `SELECT ${dialect.asText(`bound.${column}`)} AS through
      FROM (
        SELECT t.${column}
        FROM ${table} t
        WHERE ${inPart('t', { after }, parameters, order)}
        ORDER BY t.${column}
        LIMIT 1 OFFSET ${(options?.partRows ?? rows) - 1}
      ) bound`
    const [bound] = (await executor.execute({ sql, parameters, repeatable: true }, options)).rows
    if (bound === undefined) return yield after === undefined ? undefined : { after }
    const through = text(bound, 'through')
    yield { after, through }
    after = through
  }
}

export async function* queueParts(
  executor: SqlExecutor,
  schema: string,
  options?: PartOptions,
): AsyncGenerator<TablePart | undefined, void, void> {
  const { quoted, dialect } = await engineOf(executor, options)
  yield* tableParts(executor, { table: `${quoted(schema)}.queue`, order: dialect.queueOrder, rows: QUEUE_PART_ROWS }, options)
}

/** Tells whether a filter needs no parts, because it lists ids, or names an ordering key or an aggregate with few events. */
export async function namesFewEvents(
  executor: SqlExecutor,
  schema: string,
  { ids, aggregateId, orderingKey }: EventFilter,
  options?: PartOptions,
): Promise<boolean> {
  if (ids !== undefined) return true
  const { quoted } = await engineOf(executor, options)
  // If both are given, the planner may follow the index of either.
  for (const [column, value] of Object.entries({ aggregate_id: aggregateId, ordering_key: orderingKey })) {
    if (value === undefined) continue
    const sql = `SELECT 1 AS found
      FROM ${quoted(schema)}.events e
      WHERE e.${column} = :value
      ORDER BY e.created_at
      LIMIT 1 OFFSET ${options?.partRows ?? MAX_NAMED_EVENTS}`
    if ((await executor.execute({ sql, parameters: { value }, repeatable: true }, options)).rows.length > 0) return false
  }
  return (aggregateId ?? orderingKey) !== undefined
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
      WHERE ${inPart('q', part, parameters, dialect.queueOrder)}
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

/** Returns the highest `seq` in the queue, or null if the queue is empty. */
export async function readHighestSeq(executor: SqlExecutor, schema: string, options?: PartOptions): Promise<bigint | null> {
  const { quoted, dialect } = await engineOf(executor, options)
  let highest: bigint | null = null
  for await (const part of queueParts(executor, schema, options)) {
    const parameters: Record<string, SqlParameter> = {}
    const sql = `SELECT ${dialect.asText('MAX(q.seq)')} AS seq
      FROM ${quoted(schema)}.queue q
      WHERE ${inPart('q', part, parameters, dialect.queueOrder)}`
    const seq = textOrNull(single((await executor.execute({ sql, parameters, repeatable: true }, options)).rows), 'seq')
    if (seq !== null && (highest === null || BigInt(seq) > highest)) highest = BigInt(seq)
  }
  return highest
}
