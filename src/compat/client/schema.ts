import type { SqlExecutor } from '../../core/ports/index.js'

/** The schema that the first release used when none was given. */
export const LEGACY_DEFAULT_SCHEMA = 'public'

/** Returns the schema that holds an outbox today, given the schema that the first release was configured with. */
export function currentSchemaOf(legacySchema: string): string {
  return legacySchema === LEGACY_DEFAULT_SCHEMA ? 'outbox' : legacySchema
}

/** Returns whether a table or view exists. Unlike `to_regclass`, this needs no permission on the schema. */
export async function relationExists(executor: Pick<SqlExecutor, 'execute'>, schema: string, name: string): Promise<boolean> {
  const { rows } = await executor.execute({
    sql: `
      SELECT 1 AS found
      FROM pg_catalog.pg_class AS relation
      JOIN pg_catalog.pg_namespace AS namespace ON namespace.oid = relation.relnamespace
      WHERE namespace.nspname = :schema
        AND relation.relname = :name`,
    parameters: { schema, name },
    repeatable: true,
  })
  return rows.length > 0
}
