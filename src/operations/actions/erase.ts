import { checkSelector, findPadding, type ErasureSelector, type SelectorNames } from '../../core/model/erasure.js'
import { ConfigurationError, SqlError } from '../../core/model/errors.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { readAdoptedTables } from '../../store/adoption/adopted-tables.js'
import { checkSearchText, type Erasure } from '../../store/erasure/erasure-sql.js'
import { hasErasureStarted, previewErasure } from '../../store/erasure/erasure.js'
import { checkSchemaVersion } from '../../store/meta/schema-version.js'
import { isPermissionDenied } from '../../store/shared/check-schema.js'
import { detectEngineName } from '../../store/shared/engine-name.js'
import { resolveEventIds } from '../input/event-ids.js'

/**
 * Validates a selector and converts its IDs to their stored form. Call this only once per erasure because the result
 * depends on which events exist.
 *
 * @throws ConfigurationError with the field name but not its value
 * @throws SchemaError if the outbox needs a migration
 */
export async function resolveSelector(
  executor: SqlExecutor,
  schema: string,
  selector: ErasureSelector,
  names?: SelectorNames,
): Promise<ErasureSelector> {
  checkSelector(selector, names)
  await checkSchemaVersion(executor, schema)
  checkSearchText(await detectEngineName(executor), selector, names?.containing)

  if (selector.ids === undefined) {
    await checkPadding(executor, schema, selector, names)
    return selector
  }

  const field = names?.ids ?? 'ids'
  try {
    return { ids: await resolveEventIds(executor, schema, selector.ids, field) }
  } catch (error) {
    // Don't echo an invalid ID, which could be personal data passed to the wrong flag.
    throw error instanceof ConfigurationError ? new ConfigurationError(field, `${field} must be a UUID`) : error
  }
}

/**
 * Rejects a search value with stray leading or trailing characters, such as spaces, if only the trimmed value matches
 * any events. Trimming automatically would be wrong because stored values can contain the same characters.
 */
async function checkPadding(
  executor: SqlExecutor,
  schema: string,
  selector: ErasureSelector,
  names?: SelectorNames,
): Promise<void> {
  const padding = findPadding(selector, names)
  if (padding === undefined || (await previewErasure(executor, schema, selector)).events > 0) {
    return
  }

  checkSelector(padding.trimmed, names)
  const { events } = await previewErasure(executor, schema, padding.trimmed)
  if (events === 0) {
    return
  }

  const explanation = `No events match this exact value, but the trimmed value matches ${events}. Trim it and try again`
  throw new ConfigurationError(padding.field, `${padding.problem}. ${explanation}`)
}

/**
 * Checks that an erasure still matches the events in its preview. Does nothing once the erasure has started because its
 * own steps change the matches.
 *
 * @throws ConfigurationError if the matches have changed
 */
export async function checkMatchesUnchanged(
  executor: SqlExecutor,
  schema: string,
  { selector, request }: Pick<Erasure, 'selector' | 'request'>,
  digest: string,
): Promise<void> {
  if (await hasErasureStarted(executor, schema, request)) {
    return
  }

  const preview = await previewErasure(executor, schema, selector)
  if (preview.digest !== digest) {
    throw new ConfigurationError(
      'selector',
      'the matching events changed after the preview, so nothing was erased. Preview them again',
    )
  }
}

/** Lists the adopted tables, which an erasure doesn't change. */
export async function findAdoptedTables(executor: SqlExecutor, schema: string): Promise<readonly string[]> {
  return (await unlessDenied(readAdoptedTables(executor, schema))) ?? []
}

/** Returns undefined if permission is denied, since an erase-only user can't read any tables. */
export async function unlessDenied<Result>(reading: Promise<Result>): Promise<Result | undefined> {
  try {
    return await reading
  } catch (error) {
    if (error instanceof SqlError && isPermissionDenied(error)) {
      return undefined
    }
    throw error
  }
}
