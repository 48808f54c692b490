import type { ErasureProgress } from '../../core/model/erasure.js'
import type { SqlExecutor, SqlParameter, SqlRow } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import type { ActionFilter, ConsumerStateName, OperatorAction } from '../shared/engine-port.js'
import { readAllRows, readLongText } from '../paging/large-results.js'
import { integer, integerOrNull, single, text, textOrNull } from '../shared/row.js'
import type { PagingOptions } from '../paging/keyset-pages.js'
import type { ActionCounts, DestinationCounts } from './action-counts.js'
import type { RefusedRowFilter } from '../adoption/refused-rows.js'

/** The fields that an action at a consumer adds to its filter. */
interface ConsumerSelection {
  readonly consumer?: string
  readonly state?: ConsumerStateName | 'open'
  readonly location?: string
  readonly failedUntilMs?: number
}

export interface AuditEntry {
  readonly id: number
  readonly atMs: number
  readonly actor: string
  readonly action: string
  readonly reason: string
  /** For an erasure, this contains the progress instead of a filter, and `by` is the selector's field name. */
  readonly filter: ActionFilter &
    RefusedRowFilter &
    ConsumerSelection &
    Partial<ErasureProgress> & { readonly by?: string }
  readonly events: number
}

export interface AuditSearch {
  /** Case-insensitive text to search for in the actor, action, reason and filter. */
  readonly search?: string | undefined
  /** Limits the search to entries that are older than the entry with this ID. */
  readonly beforeId?: number | undefined
  /** Maximum number of entries, from 1 to 500. */
  readonly limit: number
}

/**
 * A filter can list any number of IDs. Filters above this size are read in chunks to fit the Data API's row size limit.
 */
const MAX_INLINE_FILTER_BYTES = 48_000
/** Number of entries to search per statement. */
const PAGE_ENTRIES = 10_000
const filterText = `CONCAT(a.filter, '')`

/**
 * Searches the audit log, and returns the newest entries first.
 *
 * @example
 * await searchAuditLog(database, 'outbox', { search: 'discard', limit: 50 })
 */
export async function searchAuditLog(
  executor: SqlExecutor,
  schema: string,
  { search, beforeId = Infinity, limit }: AuditSearch,
  options?: PagingOptions,
): Promise<readonly AuditEntry[]> {
  const { quoted, dialect } = await resolveEngine(executor, options)

  // Operators know both `redrive` and a `send` of pending events as "retry", so let a search for that word find them.
  const isRetry = `a.action = 'redrive' OR a.action = 'send' AND ${dialect.jsonText('a.filter', 'status')} = 'pending'`
  const searchedText = `CONCAT_WS(' ', a.actor, a.action, a.reason, ${dialect.asText('a.filter')}, CASE WHEN ${isRetry} THEN 'retry' END)`
  // With the C locale, the database changes the case of ASCII letters only, so also search for the text in that form.
  const contains = (parameter: string): string => `POSITION(:${parameter} IN LOWER(${searchedText})) > 0`
  const searchCondition = search === undefined ? 'true' : `(${contains('search')} OR ${contains('ascii_search')})`
  const select = `SELECT
      a.id,
      ${dialect.milliseconds('a.at', 'at_ms')},
      a.actor,
      a.action,
      a.reason,
      CASE WHEN OCTET_LENGTH(${filterText}) <= ${MAX_INLINE_FILTER_BYTES} THEN ${filterText} END AS filter,
      a.events
    FROM ${quoted(schema)}.audit a
    WHERE ${searchCondition}`
  const parameters: Record<string, SqlParameter> =
    search === undefined
      ? {}
      : { search: search.toLowerCase(), ascii_search: search.replace(/[A-Z]/g, (letter) => letter.toLowerCase()) }

  const pageEntries = options?.pageRows ?? PAGE_ENTRIES
  const newestIdStatement = { sql: `SELECT MAX(id) AS id FROM ${quoted(schema)}.audit`, repeatable: true }
  const rows: SqlRow[] = []
  const newestId = integerOrNull(single((await executor.execute(newestIdStatement, options)).rows), 'id') ?? 0
  let throughId = Math.min(newestId, beforeId - 1)
  for (; throughId > 0 && rows.length < limit; throughId -= pageEntries) {
    const sql = `${select} AND a.id > ${throughId - pageEntries} AND a.id <= ${throughId} ORDER BY a.id DESC LIMIT ${limit - rows.length}`
    rows.push(...(await readAllRows(executor, { sql, parameters, repeatable: true }, ['id'], options)))
  }

  const entries: AuditEntry[] = []
  for (const row of rows) {
    const id = integer(row, 'id')
    const filter =
      textOrNull(row, 'filter') ??
      (await readLongText(executor, { table: `${quoted(schema)}.audit a`, id, text: filterText }, options))
    if (filter === null) {
      continue
    }

    entries.push({
      id,
      atMs: integer(row, 'at_ms'),
      actor: text(row, 'actor'),
      action: text(row, 'action'),
      reason: text(row, 'reason'),
      filter: JSON.parse(filter) as AuditEntry['filter'],
      events: integer(row, 'events'),
    })
  }
  return entries
}

/**
 * Lists the events changed by audit entries. Rerunning their filter wouldn't work because the events no longer match it.
 */
export async function readAuditedEventIds(
  executor: SqlExecutor,
  schema: string,
  {
    auditIds,
    offset = 0,
    limit,
  }: { readonly auditIds: readonly number[]; readonly offset?: number; readonly limit: number },
): Promise<readonly string[]> {
  const { quoted, dialect } = await resolveEngine(executor)
  const sql = `SELECT DISTINCT CONCAT(t.event_id, '') AS id
    FROM ${dialect.auditedEvents(quoted(schema))}
    WHERE a.id IN (${auditIds.join(', ')})
    ORDER BY 1
    LIMIT ${limit} OFFSET ${offset}`

  const { rows } = await executor.execute({ sql, repeatable: true })
  return rows.map((row) => text(row, 'id'))
}

/** Counts the events that a request changed per destination. For a reroute, also counts them per source. */
export async function readAuditedCounts(
  executor: SqlExecutor,
  schema: string,
  { action, filter, request }: Pick<OperatorAction, 'action' | 'filter' | 'request'>,
): Promise<Omit<ActionCounts, 'events'>> {
  const { quoted, dialect } = await resolveEngine(executor)
  const outbox = quoted(schema)
  const auditedEvents = `${dialect.auditedEvents(outbox)} WHERE ${dialect.isListed('a.request', ':requests')}`

  const count = async (rows: string): Promise<DestinationCounts> => {
    const sql = `SELECT c.destination, COUNT(*) AS events FROM ${rows} GROUP BY c.destination ORDER BY c.destination`
    const statement = { sql, parameters: { requests: JSON.stringify([request]) }, repeatable: true }
    const counts = await readAllRows(executor, statement, ['destination'])
    return counts.map((row) => ({ destination: text(row, 'destination'), events: integer(row, 'events') }))
  }

  // The audit log only records a reroute's target, so read the sources from the receipts. LIMIT forces one lookup per
  // event.
  const sourceReceipts = `(SELECT DISTINCT a.id, t.event_id FROM ${auditedEvents}) moved
    CROSS JOIN LATERAL (
      SELECT r.destination FROM ${outbox}.receipts r WHERE r.event_id = moved.event_id AND r.act_id = moved.id LIMIT 1000
    ) c`

  if (action !== 'reroute') {
    return { destinations: await count(`(SELECT t.destination FROM ${auditedEvents}) c`) }
  }

  const sources = await count(sourceReceipts)
  return {
    destinations: [{ destination: filter.to ?? '', events: sources.reduce((sum, source) => sum + source.events, 0) }],
    sources,
  }
}
