import type { SqlExecutor, SqlParameter, SqlRow } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import { readAllRows } from '../paging/large-results.js'
import type { SqlDialect } from '../shared/dialect.js'

/** Builds and runs one statement. */
export interface Query {
  readonly outbox: string
  readonly dialect: SqlDialect
  readonly parameters: Record<string, SqlParameter>
  /** Adds a parameter and returns its placeholder. */
  readonly bind: (value: SqlParameter) => string
  /** Runs a SELECT that's sorted by the `key` columns if its result can be large. */
  readonly read: (sql: string, key?: readonly string[]) => Promise<readonly SqlRow[]>
}

export async function createQuery(executor: SqlExecutor, schema: string): Promise<Query> {
  const { quoted, dialect } = await resolveEngine(executor)
  const parameters: Record<string, SqlParameter> = {}
  return {
    outbox: quoted(schema),
    dialect,
    parameters,
    bind(value) {
      const name = `p${Object.keys(parameters).length}`
      parameters[name] = value
      return `:${name}`
    },
    read: (sql, key = []) => readAllRows(executor, { sql, parameters, repeatable: true }, key),
  }
}

/**
 * Returns a FROM clause with a table's rows `s` for a list of events. LIMIT forces one lookup per ID, whereas MySQL
 * scans the table for `isListed` if its statistics describe a small one.
 */
export function buildListedRowsSql(
  { outbox, dialect, bind }: Query,
  table: 'events' | 'queue' | 'receipts' | 'consumer_failures',
  columns: string,
  ids: readonly string[],
): string {
  return `${dialect.textList(bind(JSON.stringify(ids)), 'listed')}
    CROSS JOIN LATERAL (
      SELECT /*+ INDEX(found PRIMARY) */ ${columns}
      FROM ${outbox}.${table} found
      WHERE found.${table === 'events' ? 'id' : 'event_id'} = ${dialect.eventId('listed.item')}
      LIMIT 1000000
    ) s`
}
