import { SqlError } from '../../core/model/errors.js'
import { isPermissionDenied } from '../shared/check-schema.js'
import { detectEngineName } from '../shared/engine-name.js'
import { engines, resolveEngine } from '../engine.js'
import { allFiles, readInboxMigrations, readSchemaDefinition } from '../schema-files.js'
import { findAlteredInbox } from './altered-inbox.js'
import { findAlteredTables, type SchemaProblem } from './altered-tables.js'
import { findMissingRoutines } from './converge.js'
import { MAX_LISTED_ROUTINES, type Drift } from './drift-text.js'
import { compareDefinitions, isRoutineSetting, withTimeLimit, type DefinitionComparison } from './drift.js'
import {
  describeWrongGrants,
  findMissingState,
  buildMigrationTarget,
  readCatalog,
  readInstalledMeta,
  type MigrationTarget,
} from './installed-schema.js'
import { isMissing, findMissingIndexes } from '../schema/plan.js'
import type { Catalog, MigrationContext } from '../schema/port.js'
import { toCatalogKey } from '../schema/statements.js'

export interface SchemaInspection {
  /** Differences that the migration corrects. */
  readonly repairable: readonly string[]
  /** Differences that must be fixed manually. */
  readonly problems: readonly SchemaProblem[]
}

/** Compares the installed outbox with this release. Read-only, and only requires operator privileges. */
export async function inspectSchema(context: MigrationContext): Promise<SchemaInspection> {
  const engineName = await detectEngineName(context.database, context)
  const engine = engines[engineName]
  const target = buildMigrationTarget(context, engine, allFiles(readSchemaDefinition(engineName)))
  const catalog = await readAsOperator(target)

  const problems = findAlteredTables(engine, context.schema, target.statements, catalog)
  const objects = new Set([
    ...target.statements
      .filter((statement) => statement.kind !== 'index' && isMissing(statement, catalog))
      .map(toCatalogKey)
      .map((key) => `${key} ${catalog.has(key) ? 'differs from this release' : 'is missing'}`),
    ...findMissingIndexes(target.statements, catalog).map(({ name }) => `index ${name} is missing or invalid`),
  ])
  if (objects.size > 0 || problems.length > 0) {
    return { repairable: [...objects], problems }
  }

  const sharedRoles = (await readInstalledMeta(target, catalog))?.sharedRoles ?? true
  const grants = describeWrongGrants(target, await engine.migration.readPermissions(context), sharedRoles)
  const state = await findMissingState(target).catch((error: unknown) => {
    // Permission errors are reported separately by the role check.
    if (error instanceof SqlError && isPermissionDenied(error)) {
      return []
    }
    throw error
  })
  return { repairable: [...grants, ...state.map(({ name }) => `${name} must be restored`)], problems }
}

/** Compares the definitions of the outbox, and of an inbox in its schema, with this release. Read-only. */
export async function inspectDefinitions(context: MigrationContext): Promise<DefinitionComparison> {
  const engine = await resolveEngine(context.database, context)
  const target = buildMigrationTarget(context, engine, allFiles(readSchemaDefinition(engine.name)))
  const inbox = buildMigrationTarget(context, engine, readInboxMigrations(engine.name))

  const comparison = await compareDefinitions(target, inbox.statements)
  const alteredInbox = await findAlteredInbox(withTimeLimit(inbox), comparison.installed)

  const canRepairRoutines = engine.migration.planRoutineRepairs !== undefined
  const drift = canRepairRoutines ? comparison.drift.map(preferMigration) : comparison.drift
  return { ...comparison, drift: [...drift, ...alteredInbox] }
}

/** Replaces the statements for many routines with the migration, which runs them and prints any that fail. */
function preferMigration(drift: Drift): Drift {
  const { changes = [] } = drift
  const isSweep = changes.length > MAX_LISTED_ROUTINES && changes.every(isRoutineSetting)
  return isSweep ? { ...drift, statements: [], needsMigration: true } : drift
}

/** Returns whether a newer schema is missing this release's routines. Running this release's migration adds them. */
export async function isMissingReleaseRoutines(context: MigrationContext): Promise<boolean> {
  const engineName = await detectEngineName(context.database, context)
  const definition = readSchemaDefinition(engineName)
  const target = buildMigrationTarget(context, engines[engineName], allFiles(definition))
  return findMissingRoutines(target, definition, await readAsOperator(target)).length > 0
}

async function readAsOperator(target: MigrationTarget): Promise<Catalog> {
  const catalog = new Map(await readCatalog(target))
  for (const key of (await target.engine.migration.readHiddenObjects?.(target.context, catalog)) ?? []) {
    catalog.set(key, '')
  }
  return catalog
}
