import type { OutboxMeta, SqlExecutor } from '../../core/ports/index.js'
import { readHighestSeq } from '../paging/keyset-pages.js'
import { readInboxMigrations } from '../schema-files.js'
import type { Engine } from '../shared/engine-port.js'
import { boolean, integer, integerOrNull, single, text, textOrNull } from '../shared/row.js'
import { compareGrants, grantKey, type Grant, type Permissions } from '../schema/grants.js'
import { listObjectNames } from '../schema/plan.js'
import type { Catalog, MigrationContext, RequiredState, SchemaFile } from '../schema/port.js'
import type { SchemaStatement } from '../schema/statements.js'

/** A schema in a database, together with what this release expects to find there. */
export interface MigrationTarget {
  readonly context: MigrationContext
  readonly engine: Engine
  readonly statements: readonly SchemaStatement[]
  readonly grants: readonly Grant[]
  readonly routines: readonly string[]
}

export function buildMigrationTarget(
  context: MigrationContext,
  engine: Engine,
  files: readonly SchemaFile[],
): MigrationTarget {
  return { context, engine, ...describeFiles(engine, files) }
}

export function describeFiles(
  engine: Engine,
  files: readonly SchemaFile[],
): Omit<MigrationTarget, 'context' | 'engine'> {
  const statements = files.flatMap((file) => engine.migration.describe(file))
  return {
    statements,
    grants: files.flatMap((file) => file.grants),
    routines: listObjectNames(statements.filter(({ kind }) => kind === 'routine')),
  }
}

/** Describes the inbox, which can share the outbox's schema. */
export const describeInbox = (engine: Engine): readonly SchemaStatement[] =>
  describeFiles(engine, readInboxMigrations(engine.name)).statements

export function readCatalog(
  { context, engine, statements }: MigrationTarget,
  executor?: SqlExecutor,
): Promise<Catalog> {
  return engine.migration.readCatalog(executor ?? context.database, context, [
    'migrations',
    ...listObjectNames(statements),
  ])
}

/**
 * Reads only the catalog entries needed to plan these statements, since an initial migration does this for every file.
 */
export function readCatalogForStatements(
  target: MigrationTarget,
  statements: readonly SchemaStatement[],
  executor: SqlExecutor,
): Promise<Catalog> {
  // Triggers are looked up by table, which the statement doesn't record, so read everything.
  if (statements.some(({ kind }) => kind === 'trigger')) {
    return readCatalog(target, executor)
  }

  // Column and index names are prefixed with their table name.
  const objects = statements.map((statement) => ({ ...statement, name: statement.name.replace(/\..*/, '') }))
  return readCatalog({ ...target, statements: objects }, executor)
}

export type RecordedFile = Pick<SchemaFile, 'name' | 'version' | 'checksum'>

export async function readRecordedFiles(
  { context, engine }: MigrationTarget,
  catalog: Catalog,
): Promise<readonly RecordedFile[]> {
  // Many tools create a `migrations` table. We recognize ours by its checksum column.
  if (!catalog.has('column migrations.checksum')) {
    return []
  }

  const sql = `SELECT name, version, checksum FROM ${engine.quoted(context.schema)}.migrations ORDER BY name`
  const { rows } = await context.database.execute({ sql, repeatable: true }, context)
  return rows.map((row) => ({
    name: text(row, 'name'),
    version: integerOrNull(row, 'version'),
    checksum: text(row, 'checksum'),
  }))
}

export interface InstalledMeta extends OutboxMeta {
  readonly sharedRoles: boolean
}

/** Reads `meta` on any schema version. Returns null if the table or its row is missing. */
export async function readInstalledMeta(
  { context, engine }: MigrationTarget,
  catalog: Catalog,
): Promise<InstalledMeta | null> {
  if (!catalog.has('column meta.min_relay_version')) {
    return null
  }

  const sharedRoles = catalog.has('column meta.shared_roles') ? 'shared_roles' : 'TRUE AS shared_roles'
  const sql = `SELECT schema_version, min_relay_version, installation, ${sharedRoles} FROM ${engine.quoted(context.schema)}.meta`
  const [row] = (await context.database.execute({ sql, repeatable: true }, context)).rows
  if (row === undefined) {
    return null
  }

  return {
    schemaVersion: integer(row, 'schema_version'),
    minRelayVersion: text(row, 'min_relay_version'),
    installation: textOrNull(row, 'installation'),
    sharedRoles: boolean(row, 'shared_roles'),
  }
}

export async function findMissingState({ context, engine }: MigrationTarget): Promise<readonly RequiredState[]> {
  const { database, schema } = context
  const required = await engine.migration.requiredState(context, () => readHighestSeq(database, schema, context))
  const sql = `SELECT ${required.map(({ isMissing }, index) => `(${isMissing}) IS TRUE AS missing_${index}`).join(', ')}`
  const row = single((await database.execute({ sql, repeatable: true }, context)).rows)
  return required.filter((_, index) => boolean(row, `missing_${index}`))
}

/** Describes each privilege that is known to be missing or surplus. */
export function describeWrongGrants(
  target: MigrationTarget,
  permissions: Permissions,
  sharedRoles: boolean,
): readonly string[] {
  const { held } = permissions
  if (held === null) {
    return []
  }

  const { missing, surplus } = compareGrants(target.grants, permissions, sharedRoles)
  const publicGrants = target.routines
    .map((object) => grantKey({ role: 'PUBLIC', privilege: 'EXECUTE', object, column: undefined }))
    .filter((key) => held.has(key))
  return [
    ...missing.map((grant) => `${grantKey(grant)} is missing`),
    ...[...surplus.map(grantKey), ...publicGrants].map((key) => `${key} must be revoked`),
  ]
}
