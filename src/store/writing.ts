import type { CommitProof, SqlStatement } from '../core/ports/index.js'
import { commitProof as proofOnMysql, writing as mysql } from './mysql/writing.js'
import { commitProof as proofOnPostgres, writing as postgres } from './postgres/writing.js'
import type { EngineName } from './shared/engine-name.js'
import { toColumnValues } from './shared/events-json.js'
import type { NewEventRow, TransactionTrace, Writing } from './shared/writing-port.js'

/** Separate from `engines` to keep relay and operator SQL out of service bundles. */
export const writingOn: Readonly<Record<EngineName, Writing>> = { postgres, mysql }

/**
 * Returns a query that can later verify whether a transaction committed, or undefined if that isn't possible. Separate
 * from `Writing` so that it's only included in Data API bundles.
 */
export function buildCommitProof(trace: TransactionTrace, schema: string): CommitProof | undefined {
  if (trace.postgres !== undefined) {
    return proofOnPostgres(trace, schema)
  }
  return trace.eventId === undefined ? undefined : proofOnMysql(trace.eventId, schema)
}

/**
 * Builds a single-row `INSERT ... VALUES`, which is much faster to parse and plan than the batch statement but fails if
 * retried. Returns undefined if the event needs the batch statement's conflict handling or timestamp conversion.
 */
export function plainInsert(event: NewEventRow, engine: EngineName, schema: string): SqlStatement | undefined {
  if (event.idempotencyKey !== undefined || event.availableAt !== undefined) {
    return undefined
  }

  const columnValues = Object.entries(toColumnValues(event)).filter(
    (entry): entry is [string, string | number] => entry[1] !== undefined,
  )
  const names = columnValues.map(([name]) => name)
  // Some libraries, such as Prisma, declare a string as text, which PostgreSQL doesn't convert to a UUID implicitly.
  const values = names.map((name) => (name === 'id' && engine === 'postgres' ? 'CAST(:id AS uuid)' : `:${name}`))

  return {
    sql: `INSERT INTO ${writingOn[engine].quotedSchema(schema)}.events (${names.join(', ')}) VALUES (${values.join(', ')})`,
    parameters: Object.fromEntries(columnValues),
    repeatable: false,
  }
}
