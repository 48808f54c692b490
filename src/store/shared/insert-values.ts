import type { SqlParameter } from '../../core/ports/index.js'
import type { EngineName } from './engine-name.js'
import { toColumnValues } from './events-json.js'
import type { NewEventRow } from './writing-port.js'

/**
 * Some clients, such as Prisma and the Data API, declare a string as text, which PostgreSQL doesn't convert implicitly.
 * Others would round a timestamp to milliseconds unless it's bound as text.
 */
const POSTGRES_VALUES: Readonly<Record<string, string>> = {
  id: 'CAST(:id AS uuid)',
  available_at: 'CAST(CAST(:available_at AS text) AS timestamptz)',
}

/** Builds an `INSERT ... VALUES` for one event, which is much faster to parse and plan than a batch statement. */
export function buildInsertValues(
  event: NewEventRow,
  engine: EngineName,
  quotedSchema: string,
): { readonly sql: string; readonly parameters: Readonly<Record<string, SqlParameter>> } {
  const columnValues = Object.entries(toColumnValues(event)).filter(
    (entry): entry is [string, string | number] => entry[1] !== undefined,
  )
  const names = columnValues.map(([name]) => name)
  const values = names.map((name) => (engine === 'postgres' && POSTGRES_VALUES[name]) || `:${name}`)

  return {
    sql: `INSERT INTO ${quotedSchema}.events (${names.join(', ')}) VALUES (${values.join(', ')})`,
    parameters: Object.fromEntries(columnValues),
  }
}
