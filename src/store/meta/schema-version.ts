import { SchemaError } from '../../core/model/errors.js'
import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { schemaVersion } from '../shared/check-schema.js'
import { nameOfEngine } from '../shared/engine-name.js'
import { readMeta } from './meta.js'

/** Tells whether the schema is that of an earlier release, which may lack this one's routines. */
export async function isSchemaBehind(executor: SqlExecutor, schema: string, options?: SqlCallOptions): Promise<boolean> {
  return (await readMeta(executor, schema, options)).schemaVersion < schemaVersion
}

/** @throws SchemaError if the schema's version is below the one that the action needs */
export async function requireVersion(
  executor: SqlExecutor,
  schema: string,
  action: string,
  needed = schemaVersion,
  options?: SqlCallOptions,
): Promise<void> {
  const installed = (await readMeta(executor, schema, options)).schemaVersion
  if (installed >= needed) return
  throw new SchemaError(`${action} needs schema version ${needed}, and "${schema}" has ${installed}: run "outbox migrate"`)
}

/**
 * MySQL's routines get new names when they change, and the call of a missing one would be retried until its deadline.
 *
 * @throws SchemaError if a MySQL outbox lacks this release's routines
 */
export async function requireRoutines(
  executor: SqlExecutor,
  schema: string,
  action: string,
  options?: SqlCallOptions,
): Promise<void> {
  if ((await nameOfEngine(executor, options)) === 'mysql') await requireVersion(executor, schema, action, schemaVersion, options)
}
