import type { CommitProof, SqlStatement } from '../core/ports/index.js'
import { commitProof as proofOnMysql, writing as mysql } from './mysql/writing.js'
import { commitProof as proofOnPostgres, writing as postgres } from './postgres/writing.js'
import type { EngineName } from './shared/engine-name.js'
import { buildInsertValues } from './shared/insert-values.js'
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
 * Builds the fastest statement for one event, which returns nothing and fails if retried. Returns undefined if the event
 * needs the conflict handling or timestamp conversion of `insertEvents`.
 */
export function plainInsert(event: NewEventRow, engine: EngineName, schema: string): SqlStatement | undefined {
  if (event.idempotencyKey !== undefined || event.availableAt !== undefined) {
    return undefined
  }

  return { ...buildInsertValues(event, engine, writingOn[engine].quotedSchema(schema)), repeatable: false }
}
