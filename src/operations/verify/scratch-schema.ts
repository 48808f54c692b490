import { randomBytes } from 'node:crypto'
import { SchemaError, SqlError } from '../../core/model/errors.js'
import type { Deadline } from '../../platform/deadline.js'
import { engines } from '../../store/engine.js'
import { describeFiles } from '../../store/migrate/installed-schema.js'
import { removal as mysql } from '../../store/mysql/removal.js'
import { removal as postgres } from '../../store/postgres/removal.js'
import { allFiles, readSchemaDefinition } from '../../store/schema-files.js'
import type { MigrationContext } from '../../store/schema/port.js'
import { isPermissionDenied } from '../../store/shared/check-schema.js'
import { detectEngineName } from '../../store/shared/engine-name.js'
import { errorLine } from '../format/error-line.js'

/** Removes a scratch schema and the roles that its migration created. Its error lists the statements that failed. */
export type RemoveScratchSchema = (deadline: Deadline) => Promise<void>

/** Returns a random name to avoid colliding with an existing schema. */
export function scratchSchemaName(): string {
  return `outbox_verify_${randomBytes(8).toString('hex')}`
}

/** Reads the existing roles without changing anything and returns a function that undoes the upcoming migration. */
export async function prepareRemoval(initialContext: MigrationContext): Promise<RemoveScratchSchema> {
  const { database, schema } = initialContext
  const engine = await detectEngineName(database, initialContext)
  const removal = { postgres, mysql }[engine]
  const { grants } = describeFiles(engines[engine], allFiles(readSchemaDefinition(engine)))

  const existingRoles = await removal.readSharedRoles(initialContext, 'all').catch((error: unknown) => {
    if (!(error instanceof SqlError && isPermissionDenied(error))) {
      throw error
    }
    throw new SchemaError(
      'the database user does not have permission to list roles: run outbox verify as an administrator, such as the master user',
    )
  })

  return async (deadline) => {
    const context = { ...initialContext, deadline }
    const sql = 'SELECT 1 AS present FROM information_schema.schemata WHERE schema_name = :schema'
    const { rows } = await database.execute({ sql, parameters: { schema }, repeatable: true }, context)
    // Migrations create the schema first. If it's missing, there's nothing to remove, and we may not have permission to
    // try.
    if (rows.length === 0) {
      return
    }

    await executeAll(context, await removal.planRemoval(context, grants))

    // Keep shared roles that still have privileges because a concurrently installed outbox is using them.
    const createdRoles = (await removal.readSharedRoles(context, 'unused')).filter(
      (role) => !existingRoles.includes(role),
    )
    await executeAll(
      context,
      createdRoles.map((role) => `DROP ROLE IF EXISTS ${role}`),
    )
  }
}

/** Continues after failures to remove as much as possible. */
async function executeAll(context: MigrationContext, statements: readonly string[]): Promise<void> {
  const failures: { readonly sql: string; readonly error: unknown }[] = []
  for (const sql of statements) {
    await context.database
      .execute({ sql, repeatable: true }, context)
      .catch((error: unknown) => failures.push({ sql, error }))
  }

  if (failures[0] === undefined) {
    return
  }
  throw new SchemaError(
    `${errorLine(failures[0].error)}. As an administrator, run: ${failures.map(({ sql }) => sql).join('; ')}`,
  )
}
