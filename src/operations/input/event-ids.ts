import { ConfigurationError } from '../../core/model/errors.js'
import type { SqlExecutor } from '../../core/ports/index.js'
import { findEventIds } from '../../store/list/events.js'
import { engineOf } from '../../store/engine.js'
import type { EventFilter } from '../../store/shared/engine-port.js'
import { isEventId, parseUuid } from './uuid.js'

/**
 * Returns the ids as the database stores them. On MySQL, an id is whatever text its service wrote, such as `17` or a UUID in
 * upper case. An id that no event has is returned as it is.
 *
 * @param field what an error calls the ids
 * @throws ConfigurationError if an id is not a UUID, on an engine that stores only those
 */
export async function resolveEventIds(
  executor: SqlExecutor,
  schema: string,
  typed: readonly string[],
  field: string,
): Promise<readonly string[]> {
  const ids = typed.map((id) => parseUuid(id) ?? id)
  if ((await engineOf(executor)).dialect.hasTextIds) {
    const inUpperCase = ids.flatMap((id) => (parseUuid(id) === null ? [] : [id.toUpperCase()]))
    const stored = new Set(await findEventIds(executor, schema, [...ids, ...inUpperCase]))
    return ids.map((id) => (!stored.has(id) && stored.has(id.toUpperCase()) && parseUuid(id) !== null ? id.toUpperCase() : id))
  }
  const invalid = ids.find((id) => parseUuid(id) === null)
  if (invalid === undefined) return ids
  throw new ConfigurationError(field, `${field} must be a UUID. Seen: ${JSON.stringify(invalid)}`)
}

/** Does the same for one id. */
export async function resolveEventId(executor: SqlExecutor, schema: string, typed: string, field: string): Promise<string> {
  const [id = typed] = await resolveEventIds(executor, schema, [typed], field)
  return id
}

/** Does the same for the ids of a filter. */
export async function resolveFilter<Filter extends EventFilter>(
  executor: SqlExecutor,
  schema: string,
  filter: Filter,
  field: string,
): Promise<Filter> {
  return filter.ids === undefined ? filter : { ...filter, ids: await resolveEventIds(executor, schema, filter.ids, field) }
}

/** Returns the id of the event that a text names, or null if there is none. Any text may be given. */
export async function findEventId(executor: SqlExecutor, schema: string, text: string): Promise<string | null> {
  const mayBeId = (await engineOf(executor)).dialect.hasTextIds ? isEventId(text) : parseUuid(text) !== null
  if (!mayBeId) return null
  const [id = null] = await findEventIds(executor, schema, await resolveEventIds(executor, schema, [text], 'id'))
  return id
}
