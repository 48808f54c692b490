import { relayVersion } from '../../core/model/version.js'
import type { OutboxMeta, OutboxStore } from '../../core/ports/index.js'
import { checkSchema, schemaVersion } from '../../store/shared/check-schema.js'

/** Says why this release cannot use the schema's version, or returns null. Operators may inspect any installation. */
export function findVersionProblem(meta: OutboxMeta, schema: string): string | null {
  const result = checkSchema(meta, { relayVersion, installation: meta.installation ?? '', schema })
  return result.ok ? null : result.reason
}

/** Tells whether the schema has this release's routines. On MySQL, the call of a missing one is retried until its deadline. */
export async function isSchemaCurrent(store: Pick<OutboxStore, 'meta'>): Promise<boolean> {
  return (await store.meta()).schemaVersion >= schemaVersion
}
