import { readManifest, readSchemaDefinition, schemaFile } from '../../../src/store/schema-files.js'
import type { SchemaDefinition } from '../../../src/store/schema/port.js'
import type { StatementEffect } from '../../../src/store/schema/statements.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'

/** Returns the schema of an imaginary later release, which has one more migration and edited function files. */
export function defineLaterRelease(
  engine: EngineName,
  migration: { sql: string; effects: StatementEffect[] },
  edits: Readonly<Record<string, (text: string) => string>>,
  addedEffects: Readonly<Record<string, StatementEffect[]>> = {},
): SchemaDefinition {
  const { migrations, functions, grants } = readSchemaDefinition(engine)
  const files = readManifest().files[engine]
  const later = schemaFile(engine, 'later.sql', migration.sql, migration.effects)
  return {
    migrations: [...migrations, { ...later, version: migrations.length + 1 }],
    functions: functions.map(({ name, text }) =>
      schemaFile(engine, name, edits[name]?.(text) ?? text, [...files[name]!.effects, ...(addedEffects[name] ?? [])]),
    ),
    grants,
  }
}
