import { ConfigurationError } from '../../core/model/errors.js'
import type { EngineName } from '../shared/engine-name.js'
import { engines } from '../engine.js'
import { raiseSchemaVersion } from './converge.js'
import { describeFiles } from './installed-schema.js'
import { isInstalledIn } from '../shared/manifest.js'
import { orderFunctions } from '../schema/plan.js'
import type { SchemaFile, ScriptStep } from '../schema/port.js'
import { plainStatement } from '../schema/statements.js'
import { allFiles, readInboxMigrations, readManifest, readSchemaDefinition } from '../schema-files.js'

export interface ScriptOptions {
  readonly schema: string
  /** Default `postgres`. */
  readonly engine?: EngineName | undefined
  /** The schema version to upgrade from. If absent, the script is for an empty schema. */
  readonly from?: number | undefined
}

/** The first schema version that was released. */
const OLDEST_OUTBOX_VERSION = 3

/**
 * Returns the installation or an upgrade as one SQL script, for teams that change databases only with their own tools.
 * The script records what it applies, so `migrate` has nothing to do afterwards.
 *
 * @example
 * writeFileSync('outbox.sql', schemaSql({ schema: 'outbox' })) // psql -v ON_ERROR_STOP=1 -f outbox.sql
 */
export function schemaSql({ schema, engine: engineName = 'postgres', from }: ScriptOptions): string {
  const engine = engines[engineName]
  const { migration } = engine
  const definition = readSchemaDefinition(engineName)
  const { releases } = readManifest()

  // Skip unchanged files. Reapplying one could wait for open write transactions and block new ones.
  const functions = definition.functions.filter(
    (file) => from === undefined || !isInstalledIn(releases, from, engineName, file),
  )
  const { additions, replacements } = orderFunctions(migration, functions, new Map())
  const files = [
    ...listMigrationsAfter(definition.migrations, from, OLDEST_OUTBOX_VERSION),
    ...additions,
    ...replacements,
  ]

  const desiredSchema = describeFiles(engine, allFiles(definition))
  // A new outbox doesn't contain routines from earlier releases.
  const applicableGrants = desiredSchema.grants.filter(({ ifExists }) => ifExists !== true || from !== undefined)
  const grants = [
    ...migration.grantStatements(schema, { ...desiredSchema, grants: applicableGrants }),
    ...migration.derivedGrants(schema).script,
  ]

  const steps: readonly ScriptStep[] = [
    ...(from === undefined
      ? [{ name: 'migrations', statements: migration.bootstrap(schema, new Map()).map(plainStatement) }]
      : []),
    ...files.map((file) => ({ name: file.name, statements: migration.describe(file), record: file })),
    {
      name: definition.grants.name,
      statements: [...grants, raiseSchemaVersion(engine.quoted(schema), definition.migrations.length)].map(
        plainStatement,
      ),
      record: definition.grants,
    },
  ]

  return migration.script(
    schema,
    steps,
    from === undefined ? 'install' : 'upgrade',
    releases.flatMap(({ mysqlTriggers }) => mysqlTriggers),
  )
}

/** Returns a SQL script that installs or upgrades the inbox in a consumer's database. */
export function inboxSql({ schema, engine = 'postgres', from }: ScriptOptions): string {
  const { migration } = engines[engine]
  const steps = listMigrationsAfter(readInboxMigrations(engine), from, 1).map((file) => ({
    name: file.name,
    statements: migration.describe(file),
  }))
  const grants = { name: 'grants', statements: migration.derivedGrants(schema).script.map(plainStatement) }
  return migration.script(schema, [...steps, grants], from === undefined ? 'install' : 'upgrade', [])
}

function listMigrationsAfter(
  migrations: readonly SchemaFile[],
  from: number | undefined,
  oldest: number,
): readonly SchemaFile[] {
  if (from === undefined || (from >= oldest && from <= migrations.length)) {
    return migrations.slice(from)
  }
  throw new ConfigurationError(
    '--from',
    `--from is ${from}. It must be a schema version from ${oldest} to ${migrations.length}`,
  )
}
