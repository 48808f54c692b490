import { checkSelector, findPadding, type ErasureSelector, type SelectorNames } from '../../core/model/erasure.js'
import { ConfigurationError, SqlError } from '../../core/model/errors.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { readAdoptedTables } from '../../store/adoption/adopted-tables.js'
import { previewErasure } from '../../store/erasure/erasure.js'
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
  if (selector.ids === undefined) {
    await refuseMisleadingPadding(executor, schema, selector, names)
    return selector
  }
  const field = names?.ids ?? 'ids'
  try {
    return { ids: await resolveEventIds(executor, schema, selector.ids, field) }
  } catch (error) {
    // What is no id may be an address that was given to the wrong flag.
    throw error instanceof ConfigurationError ? new ConfigurationError(field, `${field} must be a UUID`) : error
  }
}

/** A stored value may itself be padded, so this refuses only a value that matches nothing until it is trimmed. */
async function refuseMisleadingPadding(
  executor: SqlExecutor,
  schema: string,
  selector: ErasureSelector,
  names?: SelectorNames,
): Promise<void> {
  const padding = findPadding(selector, names)
  if (padding === undefined || (await previewErasure(executor, schema, selector)).events > 0) return
  checkSelector(padding.trimmed, names)
  const { events } = await previewErasure(executor, schema, padding.trimmed)
  if (events === 0) return
  const readings = `It matches no event as it is, but ${events} when it is trimmed, so trim it`
  throw new ConfigurationError(padding.field, `${padding.problem}. ${readings}`)
}

/** Names the tables that keep rows of their own after an erasure. */
export async function findAdoptedTables(executor: SqlExecutor, schema: string): Promise<readonly string[]> {
  return (await unlessDenied(readAdoptedTables(executor, schema))) ?? []
}

/** Returns undefined to a user who may only erase, and can read no table. */
export async function unlessDenied<Result>(reading: Promise<Result>): Promise<Result | undefined> {
  try {
    return await reading
  } catch (error) {
    if (error instanceof SqlError && isPermissionDenied(error)) return undefined
    throw error
  }
}
