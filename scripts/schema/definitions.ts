// Records the definitions that a guarantee depends on, so that `doctor` and `migrate` can compare an outbox with them.
import { deadlineAfter } from '../../src/platform/deadline.js'
import { openDatabase } from '../../src/db/open-database.js'
import { systemClock } from '../../src/platform/system-clock.js'
import { engines } from '../../src/store/engine.js'
import { schemaFile, type SqlSources } from '../../src/store/schema-files.js'
import { parseDefinitionKey, toRoutineName } from '../../src/store/schema/definitions.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import type { Installation } from './effects.js'

/** The sequences whose values determine the order of delivery. */
const orderingSequences = ['queue_seq', 'held_rows_position_seq']

/** Reads the installed definitions with the product's own query, and keeps those that it should compare. */
export async function recordDefinitions(
  engine: EngineName,
  sources: SqlSources,
  { effects }: Installation,
  url: string,
): Promise<Record<string, string>> {
  const { migration } = engines[engine]
  const describe = (group: keyof SqlSources, version: number | null) =>
    sources[group].flatMap(({ path, text }) =>
      migration.describe({ ...schemaFile(engine, path, text, effects.get(path)), version }),
    )
  const functions = describe('functions', null)
  const statements = [...describe('migrations', 1), ...functions, ...describe('inbox', 1)]

  // The scratch schema has MySQL's triggers under their plain names, to which a migration adds a checksum.
  const triggers = statements.filter(({ replaces }) => replaces !== undefined)
  const plainTriggers = triggers.map((trigger) => ({ ...trigger, name: trigger.name.replace(/_\w{8}$/, '') }))
  const withInstalledName = (key: string): string =>
    key.replace(/(?<=^trigger \w+\.)\w+/, (name) => triggers.find(({ replaces }) => replaces?.test(name))?.name ?? name)

  const database = openDatabase({ kind: 'direct', url })
  const context = { database, schema: 'outbox', clock: systemClock, deadline: deadlineAfter(systemClock, 60_000) }
  const definitions = await migration
    .readDefinitions(database, context, [...statements, ...plainTriggers])
    .finally(() => database.close())

  const isCompared = ([key, value]: readonly [string, string]): boolean => {
    const { attribute, object } = parseDefinitionKey(key)
    const hasFunctionFile = functions.some(({ kind, name }) => kind === 'routine' && name === toRoutineName(object))
    switch (attribute) {
      case 'primary key':
      case 'trigger':
      case 'firing':
      case 'row security':
      case 'visibility':
        return true
      case 'index':
        return value.startsWith('UNIQUE')
      // On MySQL, the routines in numbered migrations stand in for those of earlier releases, which an upgrade keeps.
      case 'body':
        return engine === 'postgres' || hasFunctionFile
      // On PostgreSQL, the routines in numbered migrations don't use any tables.
      case 'security':
      case 'search path':
        return hasFunctionFile
      case 'cache':
        return orderingSequences.includes(object)
      case 'persistence':
        return value === 'logged' && (object.startsWith('TABLE ') || object === 'SEQUENCE queue_seq')
      default:
        return false
    }
  }

  const entries = [...definitions].filter(isCompared).map(([key, value]) => [withInstalledName(key), value] as const)
  return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)))
}
