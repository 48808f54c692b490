// A wrong `schema` would install a second, empty outbox, and nothing would deliver or monitor the events in the first.
import { SchemaError } from '../../core/model/errors.js'
import { resolveEngine } from '../engine.js'
import type { MigrationContext } from '../schema/port.js'
import { nullIfUnreadable } from '../shared/check-schema.js'
import { textOrNull } from '../shared/row.js'
import type { InstallationClaim } from './installation.js'

/** In the legacy version's configuration files, `"schema": "managed"` specified who migrates the schema. */
export const LEGACY_SCHEMA_SETTING = 'managed'

export const LEGACY_SCHEMA_ADVICE =
  `If "${LEGACY_SCHEMA_SETTING}" was meant to specify who migrates the schema, remove it. ` +
  'That setting is named schemaManagement, and its default migrates the schema at each deployment'

/**
 * Throws `SchemaError` if a new outbox in the context's schema would be the installation's second one in this database.
 * To allow it, set `takeOverFrom` to the installation's own name.
 */
export async function checkNoOtherOutbox(
  context: MigrationContext,
  { installation, takeOverFrom }: InstallationClaim,
): Promise<void> {
  const isLegacySetting = context.schema === LEGACY_SCHEMA_SETTING
  const isConfirmed = installation !== undefined && takeOverFrom === installation
  if (isConfirmed || (installation === undefined && !isLegacySetting)) {
    return
  }

  for (const { schema, owner } of await listOtherOutboxes(context)) {
    const fix = `Set schema to "${schema}". For a separate outbox, specify a different installation name for each one`

    // Legacy files rarely name the installation, so assume that it's the same unless both names are known.
    if (isLegacySetting && (owner === installation || owner === null || installation === undefined)) {
      throw new SchemaError(
        `schema is "${context.schema}", but this database already has an outbox in schema "${schema}". ` +
          `${LEGACY_SCHEMA_ADVICE}. ${fix}`,
      )
    }
    if (owner === installation) {
      throw new SchemaError(
        `installation "${owner}" already has an outbox in schema "${schema}", so a second one was not installed in "${context.schema}". ` +
          `${fix}. To abandon the outbox in "${schema}", stop writing to it, wait until outbox status shows no events there, ` +
          `and set takeOverFrom (--take-over-from) to "${owner}" for one migration`,
      )
    }
  }
}

/** Lists the outboxes in the service's database that this user can read, with their installations. */
async function listOtherOutboxes(
  context: MigrationContext,
): Promise<readonly { readonly schema: string; readonly owner: string | null }[]> {
  const { migration, quoted } = await resolveEngine(context.database, context)
  const schemas = (await migration.listOutboxes(context)).filter((schema) => schema !== context.schema)

  const outboxes = []
  for (const schema of schemas) {
    const sql = `SELECT installation FROM ${quoted(schema)}.meta LIMIT 1`
    const result = await context.database.execute({ sql, repeatable: true }, context).catch(nullIfUnreadable)
    const row = result?.rows[0]
    if (row !== undefined) {
      outboxes.push({ schema, owner: textOrNull(row, 'installation') })
    }
  }
  return outboxes
}
