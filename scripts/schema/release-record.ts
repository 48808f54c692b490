// Keeps the record of what each release changed in the schema.
import { triggerName } from '../../src/store/mysql/catalogue.js'
import { checksumOf, type SqlSource, type SqlSources } from '../../src/store/schema-files.js'
import { isInstalledIn, shortChecksum, type Manifest, type Release } from '../../src/store/shared/manifest.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import { routinesIn, shortHashOf } from './routines.js'

export type AllSources = Readonly<Record<EngineName, SqlSources>>

export const shortChecksumOf = ({ text }: SqlSource): string => shortChecksum({ checksum: checksumOf(text) })

/** Returns the checksums of the function files and grants that differ from those of the latest of `releases`. */
export function changedFiles(releases: readonly Release[], sources: AllSources): Release['files'] {
  const changed = (engine: EngineName): Record<string, string> =>
    Object.fromEntries(
      [...sources[engine].functions, ...sources[engine].grants]
        .filter(({ path, text }) => !isInstalledIn(releases, Infinity, engine, { name: path, checksum: checksumOf(text) }))
        .map((source) => [source.path, shortChecksumOf(source)]),
    )
  return { postgres: changed('postgres'), mysql: changed('mysql') }
}

/** Describes the sources as the release that follows `earlier`. */
export function describeRelease(
  version: string,
  earlier: readonly Release[],
  sources: AllSources,
  files: Manifest['files'],
): Release {
  const { functions, migrations } = sources.mysql
  const routines = routinesIn(functions.map(({ text }) => text))
  const triggers = [...migrations, ...functions].flatMap(({ path, text }) =>
    (files.mysql[path]?.effects ?? [])
      .filter(({ kind }) => kind === 'trigger')
      .map(({ name }) => triggerName(name, { checksum: checksumOf(text) })),
  )
  return {
    version,
    schemaVersion: migrations.length,
    files: changedFiles(earlier, sources),
    mysqlRoutines: Object.fromEntries(
      routines
        .filter(({ name }) => !earlier.some(({ mysqlRoutines }) => Object.hasOwn(mysqlRoutines, name)))
        .map((routine) => [routine.name, shortHashOf(routine)]),
    ),
    mysqlTriggers: triggers.filter((name) => !earlier.some(({ mysqlTriggers }) => mysqlTriggers.includes(name))),
  }
}
