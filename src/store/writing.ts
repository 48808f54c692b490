import type { CommitProof, SqlStatement } from '../core/ports/index.js'
import { commitProof as proofOnMysql, writing as mysql } from './mysql/writing.js'
import { commitProof as proofOnPostgres, writing as postgres } from './postgres/writing.js'
import type { EngineName } from './shared/engine-name.js'
import { columnsOf } from './shared/events-json.js'
import type { NewEventRow, TransactionTrace, Writing } from './shared/writing-port.js'

/** This is separate from `engines`, so that a service's bundle does not contain the SQL of the relay and the operator. */
export const writingOn: Readonly<Record<EngineName, Writing>> = { postgres, mysql }

/**
 * Returns what shows later whether a transaction committed, or undefined if that cannot be determined. It is no part of
 * `Writing`, so that only the bundles of the Data API contain it.
 */
export function commitProofOf(trace: TransactionTrace, schema: string): CommitProof | undefined {
  if (trace.postgres !== undefined) return proofOnPostgres(trace, schema)
  return trace.eventId === undefined ? undefined : proofOnMysql(trace.eventId, schema)
}

/**
 * Builds an `INSERT ... VALUES` for one event, which the database parses and plans much faster than the statement for a list.
 * It fails if it is repeated. Returns undefined for an event that needs the conflict handling or the time conversion of that one.
 */
export function plainInsert(event: NewEventRow, quotedSchema: string): SqlStatement | undefined {
  if (event.idempotencyKey !== undefined || event.availableAt !== undefined) return undefined
  const given = Object.entries(columnsOf(event)).filter((entry): entry is [string, string | number] => entry[1] !== undefined)
  const names = given.map(([name]) => name)
  return {
    sql: `INSERT INTO ${quotedSchema}.events (${names.join(', ')}) VALUES (:${names.join(', :')})`,
    parameters: Object.fromEntries(given),
    repeatable: false,
  }
}
