import { OutboxError, SchemaError } from '../../core/model/errors.js'
import { findAlteredTables, type SchemaProblem } from './altered-tables.js'
import { appearsToDisableSharedRoles } from '../schema/grants.js'
import {
  describeWrongGrants,
  findMissingState,
  readCatalog,
  readCatalogForStatements,
  readInstalledMeta,
  type MigrationTarget,
  type RecordedFile,
} from './installed-schema.js'
import { isMissing, findMissingIndexes, orderFunctions, planFile } from '../schema/plan.js'
import type { Catalog, PlanFile, PlanStatements, RequiredState, SchemaDefinition, SchemaFile } from '../schema/port.js'
import type { IndexDefinition } from '../schema/statements.js'

export interface Convergence {
  /** The files that this call executed or recorded, in order. */
  readonly applied: readonly string[]
  /** The rows, sequences and indexes that this call restored. */
  readonly restored: readonly string[]
  /** Remaining problems that must be fixed manually. */
  readonly problems: readonly SchemaProblem[]
}

/**
 * Creates any parts of `definition` that are missing. The migration can be interrupted after any step, so the order
 * matters:
 *
 * 1. Numbered migrations run first. Once one is recorded, an older release's migrator won't modify the schema.
 * 2. New indexes, routines and their grants are created before the replacements that use them.
 * 3. A new `events` table only accepts rows once its triggers exist.
 * 4. `schema_version` is updated after these steps so that this release's relays won't run on a partial upgrade.
 * 5. Lost indexes are rebuilt last because that can use up the remaining time, unless a view requires them.
 */
export async function converge(
  target: MigrationTarget,
  definition: SchemaDefinition,
  installed: { readonly catalog: Catalog; readonly recorded: readonly RecordedFile[] },
): Promise<Convergence> {
  const { context, engine } = target
  const { migration } = engine
  const applied: string[] = []
  let { catalog } = installed

  const isRecorded = (file: SchemaFile): boolean =>
    installed.recorded.some(({ name, checksum }) => name === file.name && checksum === file.checksum)
  const isPending = (file: SchemaFile): boolean =>
    !isRecorded(file) || planFile(migration.describe(file), catalog, true).length > 0

  const applyFiles = async (
    files: readonly SchemaFile[],
    mode: 'together' | 'one by one' = 'one by one',
  ): Promise<void> => {
    const pending = files.filter(isPending)
    if (pending.length === 0) {
      return
    }

    const batches = mode === 'together' ? [pending] : pending.map((file) => [file])
    for (const batch of batches) {
      applied.push(...(await applyBatch(target, batch, catalog)))
    }
    catalog = await readCatalog(target)
  }

  const bootstrap = migration.bootstrap(context.schema, catalog)
  if (bootstrap.length > 0) {
    await migration.run(context, 'migrations', () => Promise.resolve(bootstrap))
  }

  // Upgrades apply one file at a time to avoid holding one table lock while waiting for another. New tables aren't in
  // use yet.
  const isNew = installed.recorded.length === 0 && !catalog.has('table events')
  await applyFiles(definition.migrations, isNew && migration.hasTransactionalDdl ? 'together' : 'one by one')

  // Skip the first-installation changes if a trigger exists. They block writers, and even an empty outbox may be in
  // use.
  if (![...catalog.keys()].some((key) => key.startsWith('trigger '))) {
    await migration.completeFirstInstallation?.(context)
  }
  const state = await restoreState(target, catalog)

  const forcedIndexes = findForcedIndexes(target, definition.functions.filter(isPending), catalog)
  catalog = await buildRequiredIndexes(target, forcedIndexes, catalog)
  catalog = await buildRequiredIndexes(target, await findNewIndexes(target, definition, catalog), catalog)

  const { additions, replacements } = orderFunctions(migration, definition.functions, catalog)
  // Creating routines doesn't lock anything that's in use, so they can share a transaction.
  await applyFiles(additions, 'together')

  const isInUse = installed.recorded.some(({ name }) => name === definition.grants.name)
  if (isInUse && !replacements.every(isRecorded)) {
    const grants = target.grants.filter(({ object }) => catalog.has(`routine ${object}`))
    const { statements } = await planGrants({ ...target, grants }, catalog)
    await migration.run(context, definition.grants.name, () => Promise.resolve(statements))
  }

  await migration.backfill?.(context, catalog)
  await applyFiles(replacements)
  await migration.backfill?.(context, catalog)
  await acceptEvents(target)

  const grants = await planGrants(target, catalog)
  if (!isRecorded(definition.grants) || grants.status === 'wrong') {
    // If a concurrent migrator recorded the grants file, it also applied the grants, so there's nothing left to run.
    const plan: PlanFile = (_executor, _file, isRecordedNow) =>
      Promise.resolve(isRecordedNow && !isRecorded(definition.grants) ? [] : grants.statements)
    applied.push(...(await migration.apply(context, [definition.grants], plan)))
  } else if (grants.status === 'unreadable') {
    await migration.run(context, definition.grants.name, () => Promise.resolve(grants.statements))
  }

  const sql = raiseSchemaVersion(engine.quoted(context.schema), definition.migrations.length)
  await context.database.execute({ sql, repeatable: true }, context)

  const lastState = await restore(
    target,
    (await findMissingState(target)).filter(({ isRestoredLast }) => isRestoredLast === true),
  )
  const indexes = await buildIndexes(target, catalog)

  return {
    applied,
    restored: [...state, ...lastState, ...forcedIndexes.map(({ name }) => `index ${name}`), ...indexes.restored],
    problems: [...findAlteredTables(engine, context.schema, target.statements, catalog), ...indexes.problems],
  }
}

/**
 * Returns the files for this release's routines that a newer schema is missing. Always empty if routine names aren't
 * versioned.
 */
export function findMissingRoutines(
  { engine: { migration } }: MigrationTarget,
  definition: SchemaDefinition,
  catalog: Catalog,
): readonly SchemaFile[] {
  if (migration.withInstalledNames === undefined) {
    return []
  }
  return definition.functions
    .map((file) => ({ ...file, statements: file.statements.filter(({ kind }) => kind === 'routine') }))
    .filter(({ statements }) => statements.some((statement) => isMissing(statement, catalog)))
}

/**
 * Adds this release's routines and their grants to a schema that a later release installed or upgraded. Everything else
 * is left unchanged, including the `migrations` table. Returns the files that had missing routines.
 */
export async function addReleaseRoutines(
  target: MigrationTarget,
  definition: SchemaDefinition,
  catalog: Catalog,
): Promise<readonly string[]> {
  const { context, engine } = target
  const { migration } = engine
  if (migration.withInstalledNames === undefined) {
    return []
  }

  const files = findMissingRoutines(target, definition, catalog)
  const missing = files.flatMap((file) => migration.describe(file))
  if (missing.length > 0) {
    await migration.requirePreconditions?.(context, missing)
    await migration.run(context, 'new functions', async (executor) =>
      planFile(missing, await readCatalog(target, executor), false),
    )
  }

  // Check the grants even if no routines were missing, since an interrupted run may have created them without grants.
  const routineGrants = target.grants.filter(({ object }) => target.routines.includes(object))
  const grants = await planGrants({ ...target, grants: routineGrants }, catalog)
  if (grants.status !== 'right') {
    await migration.run(context, definition.grants.name, () => Promise.resolve(grants.statements))
  }

  return files.map(({ name }) => name)
}

/**
 * Returns the missing indexes that these files' views reference in FORCE INDEX. MySQL can't create the views without
 * them.
 */
function findForcedIndexes(
  target: MigrationTarget,
  files: readonly SchemaFile[],
  catalog: Catalog,
): readonly IndexDefinition[] {
  const views = files.flatMap(({ statements }) => statements).filter(({ kind }) => kind === 'view')
  return findMissingIndexes(target.statements, catalog).filter(({ name }) =>
    views.some(({ sql }) => sql.includes(`FORCE INDEX (${name})`)),
  )
}

/**
 * Returns the missing indexes that this upgrade adds. They must be built before the new functions are installed, or
 * every claim would scan the whole backlog.
 */
async function findNewIndexes(
  target: MigrationTarget,
  definition: SchemaDefinition,
  catalog: Catalog,
): Promise<readonly IndexDefinition[]> {
  const installedVersion = (await readInstalledMeta(target, catalog))?.schemaVersion ?? 0
  const statements = definition.migrations
    .slice(installedVersion)
    .flatMap((file) => target.engine.migration.describe(file))
  return findMissingIndexes(
    statements.filter(({ isConcurrent }) => isConcurrent === true),
    catalog,
  )
}

/** Builds indexes that the upgrade depends on and returns the updated catalog. Throws if a build fails. */
async function buildRequiredIndexes(
  target: MigrationTarget,
  indexes: readonly IndexDefinition[],
  catalog: Catalog,
): Promise<Catalog> {
  if (indexes.length === 0) {
    return catalog
  }

  const [failure] = (await buildIndexes(target, catalog, indexes)).problems
  if (failure === undefined) {
    return readCatalog(target)
  }
  throw new SchemaError(
    `${failure.problem}. The upgrade requires this index. Run the migration again, or first build the index manually: ${failure.cure}`,
  )
}

async function acceptEvents({ context, engine: { migration } }: MigrationTarget): Promise<void> {
  const plan: PlanStatements = async (executor) => (await migration.planAcceptingEvents?.(executor, context)) ?? []
  if ((await plan(context.database)).length > 0) {
    await migration.run(context, 'the events table', plan)
  }
}

export const raiseSchemaVersion = (outbox: string, version: number): string =>
  `UPDATE ${outbox}.meta SET schema_version = ${version} WHERE one = TRUE AND schema_version < ${version}`

function applyBatch(
  target: MigrationTarget,
  files: readonly SchemaFile[],
  catalog: Catalog,
): Promise<readonly string[]> {
  const { migration } = target.engine
  return migration.apply(target.context, files, async (executor, file, isRecorded) => {
    const statements = migration.describe(file)
    const isRepeatable = file.version === null && statements.every(({ kind }) => kind === 'routine' || kind === 'view')
    // Reread the catalog unless the whole file is safe to rerun. Another migrator or an earlier attempt may have
    // applied part of it.
    const current = isRepeatable && !isRecorded ? catalog : await readCatalogForStatements(target, statements, executor)
    return planFile(statements, current, isRecorded)
  })
}

async function planGrants(
  target: MigrationTarget,
  catalog: Catalog,
): Promise<{ readonly status: 'right' | 'wrong' | 'unreadable'; readonly statements: readonly string[] }> {
  const { context, engine } = target
  const permissions = await engine.migration.readPermissions(context)
  const sharedRoles = (await readInstalledMeta(target, catalog))?.sharedRoles ?? true
  const statements = engine.migration.grantStatements(context.schema, target, { permissions, sharedRoles })

  if (permissions.held === null) {
    return { status: 'unreadable', statements }
  }
  return { status: describeWrongGrants(target, permissions, sharedRoles).length > 0 ? 'wrong' : 'right', statements }
}

type Restoration = Pick<RequiredState, 'name' | 'restore'>

async function restoreState(target: MigrationTarget, catalog: Catalog): Promise<readonly string[]> {
  const { context, engine } = target
  const missing: Restoration[] = (await findMissingState(target)).filter(
    ({ isRestoredLast }) => isRestoredLast !== true,
  )

  if ((await readInstalledMeta(target, catalog)) === null) {
    const meta = `${engine.quoted(context.schema)}.meta`
    const sharedRoles = !appearsToDisableSharedRoles(await engine.migration.readPermissions(context))
    const sql = `INSERT INTO ${meta} (schema_version, min_relay_version, shared_roles)
      SELECT 1, '0.1.0', ${sharedRoles}
      WHERE NOT EXISTS (SELECT 1 FROM ${meta})`
    missing.push({ name: 'the row of meta', restore: sql })
  }

  return restore(target, missing)
}

async function restore(
  { context, engine }: MigrationTarget,
  missing: readonly Restoration[],
): Promise<readonly string[]> {
  for (const { name, restore: sql } of missing) {
    await engine.migration.run(context, name, () => Promise.resolve([sql]))
  }
  return missing.map(({ name }) => name)
}

/**
 * Builds missing indexes on existing tables. On a large table, this can exceed the Data API's statement timeout. That
 * must not fail the deployment, so failures are returned as problems, along with the SQL to run over a direct
 * connection.
 */
export async function buildIndexes(
  target: MigrationTarget,
  catalog: Catalog,
  indexes = findMissingIndexes(target.statements, catalog),
): Promise<Omit<Convergence, 'applied'>> {
  const { context, engine } = target
  const restored: string[] = []
  const problems: SchemaProblem[] = []

  for (const index of indexes) {
    let reason = 'the build has not finished'
    try {
      await engine.migration.buildIndex(context, engine.migration.indexStatements(context.schema, index, catalog))
    } catch (error) {
      if (!(error instanceof OutboxError)) {
        throw error
      }
      reason = error.message
    }

    const updatedCatalog = await readCatalog(target)
    if (updatedCatalog.has(`index ${index.table}.${index.name}`)) {
      restored.push(`index ${index.name}`)
    } else {
      const cure = engine.migration.indexStatements(context.schema, index, updatedCatalog).join('; ')
      problems.push({ problem: `index ${index.name} could not be built (${reason})`, cure, unbuiltIndex: index.name })
    }
  }

  return { restored, problems }
}
