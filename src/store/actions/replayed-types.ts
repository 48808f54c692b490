import type { SqlExecutor, SqlParameter } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import type { ActionFilter } from '../shared/engine-port.js'
import { buildRenameSql } from '../shared/renames.js'
import { text } from '../shared/row.js'
import { buildFilterConditions } from '../shared/search.js'
import { chooseIds, paginateFilter, resolveBatchFilter } from './action-pages.js'
import { findRenames } from './actions.js'

/** Keeps the response small even if every event has a different type. */
const MAX_COMBINATIONS = 1000

/**
 * Returns the event types among the receipts that match a replay's filter, keyed by the destination they're sent to.
 *
 * @param limit the maximum number of events that the replay sends, which can be Infinity
 */
export async function readReplayedTypes(
  executor: SqlExecutor,
  schema: string,
  fullFilter: ActionFilter,
  limit: number,
): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const filter = limit === Infinity ? fullFilter : await narrowToBatch(executor, schema, fullFilter, limit)
  const { quoted, dialect } = await resolveEngine(executor)
  const outbox = quoted(schema)
  const renames = await findRenames(executor, schema, filter.destination)

  const types = new Map<string, Set<string>>()
  for await (const page of paginateFilter(executor, schema, { action: 'replay', filter })) {
    const parameters: Record<string, SqlParameter> = { outcome: filter.status ?? 'delivered' }
    const { currentName, isAtDestination } = buildRenameSql({ ...page, renames }, parameters, dialect)
    const { ofReceipts } = buildFilterConditions({ ...page, destination: undefined }, parameters, dialect)
    const sql = `SELECT DISTINCT ${currentName} AS destination, s.event_type
      FROM ${outbox}.receipts s
      WHERE ${ofReceipts(outbox)}
        AND ${isAtDestination}
        AND s.outcome = :outcome
        AND s.event_type IS NOT NULL
      LIMIT ${MAX_COMBINATIONS}`

    for (const row of (await executor.execute({ sql, parameters, repeatable: true })).rows) {
      const target = filter.to ?? text(row, 'destination')
      types.set(target, (types.get(target) ?? new Set<string>()).add(text(row, 'event_type')))
    }
  }
  return types
}

/** Scripts repeat a limited replay in a loop, so it must not read all of the matching receipts each time. */
async function narrowToBatch(
  executor: SqlExecutor,
  schema: string,
  fullFilter: ActionFilter,
  maxRows: number,
): Promise<ActionFilter> {
  const batch = { action: 'replay', filter: fullFilter, maxRows } as const
  const filter = await resolveBatchFilter(executor, schema, batch)
  return { ...filter, ids: filter.ids ?? (await chooseIds(executor, schema, batch)) }
}
