import type { SqlExecutor, SqlParameter, SqlRow } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import type { EventSearch } from '../shared/engine-port.js'
import { readAllRows } from '../paging/large-results.js'
import { ALL_ROWS, selectListedTables } from './list-searches.js'
import { getSortDirection, buildUnpagedQuery } from './list-sql.js'
import { integerOrNull, text } from '../shared/row.js'
import { type PageReader, searchInPages } from './list-pages.js'
import type { PagingOptions } from '../paging/keyset-pages.js'
import { toEventStatus, type EventStatus } from './status.js'

/** Unlimited lists use smaller pages because every row in a page can end up in the response. */
const UNLIMITED_LIST_PAGE_ROWS = 5000

type ListOptions = PagingOptions & { readonly onPage?: (events: readonly EventStatus[]) => void }

/**
 * Lists matching events by creation time, with one row per destination.
 *
 * @param options `onPage` receives each statement's rows. The same row can be reported more than once.
 * @example
 * await listEvents(database, 'outbox', { status: 'failed', eventType: 'OrderCreated', limit: 20 })
 */
export async function listEvents(
  executor: SqlExecutor,
  schema: string,
  search: EventSearch,
  options?: ListOptions,
): Promise<readonly EventStatus[]> {
  if (search.eventTypes === undefined) {
    return (await findRows(executor, schema, search, options)).map(toEventStatus)
  }

  // Search each type separately because the index on types is only in time order within one type.
  let rows: readonly SqlRow[] = []
  for (const eventType of search.eventTypes.filter((type) => type === (search.eventType ?? type))) {
    rows = rows.concat(await findRows(executor, schema, { ...search, eventType, eventTypes: undefined }, options))
  }
  return mergeResults(rows, search).map(toEventStatus)
}

async function findRows(
  executor: SqlExecutor,
  schema: string,
  search: EventSearch,
  options?: ListOptions,
): Promise<readonly SqlRow[]> {
  const { reports, quoted, dialect } = await resolveEngine(executor, options)
  const direction = getSortDirection(search)

  const reader: PageReader = {
    outbox: quoted(schema),
    dialect,
    search,
    read: async (statement) => (await executor.execute(statement, options)).rows,
    readStatuses: async (selectionSql, parameters) => {
      const sql = `${reports.list(schema, selectionSql)}
        ORDER BY ${getSortColumn(search)} ${direction}, e.id ${direction}, s.destination
        LIMIT ${search.limit}`
      const rows = await readAllRows(executor, { sql, parameters, repeatable: true }, ['id', 'destination'], options)
      options?.onPage?.(rows.map(toEventStatus))
      return rows
    },
  }

  const parameters: Record<string, SqlParameter> = {}
  const selectionSql = buildUnpagedQuery(reader, parameters)
  if (selectionSql !== undefined) {
    return reader.readStatuses(selectionSql, parameters)
  }

  const pageRows = options?.pageRows ?? (search.limit === ALL_ROWS ? UNLIMITED_LIST_PAGE_ROWS : undefined)
  let rows: readonly SqlRow[] = []
  for (const table of selectListedTables(search)) {
    rows = rows.concat(await searchInPages(table, reader, pageRows))
  }
  return mergeResults(rows, search)
}

const getSortColumn = ({ orderingKey }: EventSearch): string => (orderingKey === undefined ? 'created_at_us' : 'seq')

/**
 * Merges the results of multiple statements. If an event's status changed between statements, the later result wins.
 */
function mergeResults(rows: readonly SqlRow[], search: EventSearch): readonly SqlRow[] {
  const sign = search.order === 'oldest' ? 1 : -1
  const getSortKey = (row: SqlRow): number => integerOrNull(row, getSortColumn(search)) ?? 0
  const compare = (column: string, a: SqlRow, b: SqlRow): number =>
    Buffer.compare(Buffer.from(text(a, column)), Buffer.from(text(b, column)))

  const latest = new Map(rows.map((row) => [JSON.stringify([row['id'], row['destination']]), row]))
  return [...latest.values()]
    .toSorted((a, b) => sign * (getSortKey(a) - getSortKey(b) || compare('id', a, b)) || compare('destination', a, b))
    .slice(0, search.limit)
}

/** Returns the IDs that exist in the outbox, including manually deleted events that are still queued. */
export async function findEventIds(
  executor: SqlExecutor,
  schema: string,
  ids: readonly string[],
): Promise<readonly string[]> {
  const { quoted, dialect } = await resolveEngine(executor)
  const sql = `SELECT CONCAT(e.id, '') AS id
    FROM ${quoted(schema)}.events e
    WHERE ${dialect.isListed('e.id', ':ids')}
    UNION
    SELECT CONCAT(q.event_id, '')
    FROM ${quoted(schema)}.queue q
    WHERE ${dialect.isListed('q.event_id', ':ids')}`

  const { rows } = await executor.execute({ sql, parameters: { ids: JSON.stringify(ids) }, repeatable: true })
  return rows.map((row) => text(row, 'id'))
}
