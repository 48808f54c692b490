import { relayVersion } from '../../core/model/version.js'
import type { OutboxMeta } from '../../core/ports/index.js'
import { checkSchema } from '../../store/shared/check-schema.js'

/** Says why this release cannot use the schema's version, or returns null. Operators may inspect any installation. */
export function findVersionProblem(meta: OutboxMeta, schema: string): string | null {
  const result = checkSchema(meta, { relayVersion, installation: meta.installation ?? '', schema })
  return result.ok ? null : result.reason
}
