import { checkSelector, type ErasureSelector, type SelectorNames } from '../../core/model/erasure.js'
import { ConfigurationError, SqlError } from '../../core/model/errors.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { readAdoptedTables } from '../../store/adoption/adopted-tables.js'
import { requireVersion } from '../../store/meta/schema-version.js'
import { isPermissionDenied } from '../../store/shared/check-schema.js'
import { resolveEventIds } from '../input/event-ids.js'

/**
 * Checks a selector, and returns it with the ids as the database stores them. Resolve it once for all steps of an erasure,
 * because the result depends on which events exist.
 *
 * @throws ConfigurationError naming the field, but not its value
 * @throws SchemaError if the outbox lacks this release's routines
 */
export async function resolveSelector(
  executor: SqlExecutor,
  schema: string,
  selector: ErasureSelector,
  names?: SelectorNames,
): Promise<ErasureSelector> {
  checkSelector(selector, names)
  await requireVersion(executor, schema, 'erase')
  if (selector.ids === undefined) return selector
  const field = names?.ids ?? 'ids'
  try {
    return { ids: await resolveEventIds(executor, schema, selector.ids, field) }
  } catch (error) {
    // What is no id may be an address that was given to the wrong flag.
    throw error instanceof ConfigurationError ? new ConfigurationError(field, `${field} must be a UUID`) : error
  }
}

/** Names the tables that keep rows of their own after an erasure. A user who may only erase cannot see them, and gets none. */
export async function findAdoptedTables(executor: SqlExecutor, schema: string): Promise<readonly string[]> {
  try {
    return await readAdoptedTables(executor, schema)
  } catch (error) {
    if (error instanceof SqlError && isPermissionDenied(error)) return []
    throw error
  }
}
