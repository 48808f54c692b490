import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { engineOf } from '../engine.js'

/**
 * Checks that a connection has reached the outbox that it is meant for, and returns warnings. The schema must be up to date.
 *
 * @throws SchemaError if the outbox belongs to another service's database.
 */
export async function checkPlacement(
  executor: SqlExecutor,
  schema: string,
  options?: SqlCallOptions,
): Promise<readonly string[]> {
  const { placement } = await engineOf(executor, options)
  if (placement === undefined) return []
  const warnings = await placement.checkServiceDatabase(executor, schema, options)
  return [...warnings, ...(await placement.checkReplica(executor, schema, options))]
}
