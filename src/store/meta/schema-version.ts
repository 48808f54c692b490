import { SchemaError } from '../../core/model/errors.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { schemaVersion } from '../shared/check-schema.js'
import { readMeta } from './meta.js'

/** Returns whether the schema is from an earlier release, in which case this release's routines may be missing. */
export async function isSchemaBehind(executor: SqlExecutor, schema: string): Promise<boolean> {
  return (await readMeta(executor, schema)).schemaVersion < schemaVersion
}

/**
 * Call this before listing or changing events. An older schema may be missing this release's routines, or ignore a
 * filter and change too many events. A newer schema is accepted.
 *
 * @throws SchemaError if the schema is from an earlier release
 */
export async function checkSchemaVersion(executor: SqlExecutor, schema: string): Promise<void> {
  const installedVersion = (await readMeta(executor, schema)).schemaVersion
  if (installedVersion < schemaVersion) {
    throw new SchemaError(
      `this release needs schema version ${schemaVersion}, but "${schema}" is at version ${installedVersion}: run "outbox migrate"`,
    )
  }
}
