// Runs a short writer and inbox contract against each database library's oldest version, its newest version and any
// that failed in the past. Then runs the randomized and failure tests on the newest versions, and applies the printed
// scripts using the libraries' migrators. Requires `mysqld` on the PATH and `npm run build`.
//
//   npx tsx test/rigs/libraries/run.ts [--only contract|plans|comparison|migrators] [--build FOLDER] [--cache FOLDER]
//     [kysely prisma@6.19.0 ...]
//
// --build tests another build, and --cache keeps the installations for the next run. See adapters.mjs for the names.
// The comparison with the previous release only runs on request. The migrators don't require MySQL.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { parseArgs } from 'node:util'
import mysql from 'mysql2/promise'
import pg from 'pg'
import semver from 'semver'
import { CleanUp } from '../../../scripts/support/cleanup.js'
import { runScript } from '../../../scripts/support/script.js'
import { startLocalStack } from '../../../src/local/stack.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { installService, fetchNewestVersion } from './install.js'
import { differencesFromTable, libraries, type Library } from './libraries.js'
import { createDatabase, migratorChecks, migrators, type Service } from './migrators.js'
import { runPlanTest, type InstalledService } from './plans.js'

/** A line of output from contract.mjs. */
interface CheckResult {
  readonly name: string
  readonly id: string
  readonly expected?: { readonly effects?: number; readonly events?: number }
  readonly error?: string
}

interface Database {
  readonly engine: EngineName
  readonly url: string
  count(from: string): Promise<number>
}

const ENGINES = ['postgres', 'mysql'] as const
const PARTS = ['contract', 'plans', 'comparison', 'migrators']
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { build: { type: 'string', default: '.' }, cache: { type: 'string' }, only: { type: 'string' } },
})
if (values.only !== undefined && !PARTS.includes(values.only)) {
  throw new Error(`--only is ${values.only}; allowed: ${PARTS.join(', ')}`)
}
const parts = values.only === undefined ? PARTS.filter((part) => part !== 'comparison') : [values.only]
const selectedLibraries = positionals.map((name) => name.split('@'))
const unknown = selectedLibraries.find(([name]) => !libraries.some(({ adapter }) => adapter === name))
if (unknown) {
  throw new Error(`${unknown[0]} is none of ${libraries.map(({ adapter }) => adapter).join(', ')}`)
}

const cleanUp = new CleanUp()
const failures = [...differencesFromTable()]

async function startDatabase(engine: EngineName): Promise<Database> {
  const stack = await startLocalStack({ port: 0, relays: 0, engine })
  cleanUp.add(() => stack.stop())

  const url = stack.description.databaseUrl
  const pool = engine === 'mysql' ? mysql.createPool(url) : new pg.Pool({ connectionString: url })
  cleanUp.add(() => pool.end())

  const query = async (sql: string) =>
    (pool instanceof pg.Pool ? (await pool.query(sql)).rows : (await pool.query(sql))[0]) as readonly { n: unknown }[]
  await query('CREATE TABLE effects (id varchar(40))')
  return { engine, url, count: async (from) => Number((await query(`SELECT count(*) AS n FROM ${from}`))[0]?.n) }
}

/** Returns the versions named on the command line, or else `earlierVersions` and the newest one. */
async function resolveVersions(
  library: Library,
  earlierVersions = [library.oldest, ...(library.failed ?? [])],
): Promise<readonly string[]> {
  const requestedVersions = selectedLibraries.filter(([name]) => name === library.adapter).map(([, version]) => version)
  if (selectedLibraries.length > 0 && !requestedVersions.includes(undefined)) {
    return requestedVersions as string[]
  }
  return [...new Set([...earlierVersions, await fetchNewestVersion(library)])]
}

/** Returns a cell for the results table. */
async function tryVersion(library: Library, version: string, cwd: string, database: Database): Promise<string> {
  const { adapter, engines = ENGINES, gaps = [] } = library
  const { engine } = database
  if (!engines.includes(engine)) {
    return ''
  }

  const env = { ...process.env, DATABASE_URL: database.url }
  const child = spawn(process.execPath, ['contract.mjs', adapter, version], {
    cwd,
    env,
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const [output, log] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')])

  const lines = output.split('\n').filter((line) => line.startsWith('{"name"'))
  const versionGaps = gaps.filter((gap) => semver.satisfies(version, gap.versions) && (gap.engine ?? engine) === engine)
  const gapChecks = versionGaps.flatMap(({ checks }) => checks)

  const failed: string[] = []
  const fail = (name: string, reason: string) => {
    failed.push(name)
    failures.push(`${adapter} ${version} on ${engine}, ${name}: ${reason}`)
  }
  let passed = 0
  for (const { name, id, expected, error } of lines.map((line) => JSON.parse(line) as CheckResult)) {
    const gap = versionGaps.find(({ checks }) => checks.includes(name))
    if (error !== gap?.error) {
      fail(name, error ?? "it didn't end with its gap's error")
      continue
    }
    if (expected === undefined) {
      continue
    }

    const effects = await database.count(`effects WHERE id = '${id}'`)
    const events = await database.count(`outbox.events WHERE aggregate_id = '${id}'`)
    const extra = gap !== undefined && gap.error === undefined ? (gap.extra ?? 'effect') : undefined
    const [actualCounts, expectedCounts] = [
      [effects, events],
      [(expected.effects ?? 0) + Number(extra === 'effect'), (expected.events ?? 0) + Number(extra === 'event')],
    ]
    if (actualCounts.join() === expectedCounts.join()) {
      passed += Number(gap === undefined)
    } else {
      fail(
        name,
        `${actualCounts.join(' effects and ')} events, not ${expectedCounts.join(' and ')}${extra === undefined ? '' : ' as its gap would give'}`,
      )
    }
  }

  if (child.exitCode !== 0) {
    fail('crash', `after ${lines.length} checks: ${log.slice(-1_000)}`)
  }
  if (failed.length > 0) {
    return `FAILED: ${failed.join(', ')}`
  }
  return `${passed} pass${gapChecks.length > 0 ? `; gaps: ${gapChecks.join(', ')}` : ''}`
}

async function runContracts(databases: readonly Database[], cache: string): Promise<void> {
  console.log('| Library | Version | PostgreSQL | MySQL |\n| --- | --- | --- | --- |')
  for (const baseLibrary of libraries) {
    for (const version of await resolveVersions(baseLibrary)) {
      const library = { ...baseLibrary, ...baseLibrary.exceptions?.[version] }
      const cells = await installService(library, version, values.build, cache).then(
        (cwd) => Promise.all(databases.map((database) => tryVersion(library, version, cwd, database))),
        (error: unknown) => {
          failures.push(`${library.adapter} ${version} could not be installed: ${String(error)}`)
          return ENGINES.map(() => 'FAILED: installation')
        },
      )
      console.log(`| ${[library.adapter, version, ...cells].join(' | ')} |`)
    }
  }
}

async function runPlans(file: string, cache: string): Promise<void> {
  const services: InstalledService[] = []
  for (const library of libraries.filter(({ runsPlans }) => runsPlans === true)) {
    const { row: name, adapter, engines = ENGINES } = library
    for (const version of await resolveVersions(library, [])) {
      await installService(library, version, values.build, cache).then(
        (folder) => services.push({ name, adapter, version, engines, folder }),
        (error: unknown) => failures.push(`${adapter} ${version} could not be installed: ${String(error)}`),
      )
    }
  }

  if (services.length > 0 && !(await runPlanTest(file, services))) {
    failures.push(`${file}: see Vitest's report above`)
  }
}

/** Returns the cells for a row of the migrators' table. */
async function tryMigrator(service: Service, database: Database): Promise<readonly string[]> {
  const cells: string[] = []
  for (const [name, check] of Object.entries(migratorChecks)) {
    try {
      await check(service, await createDatabase(database.url))
      cells.push('pass')
    } catch (error) {
      failures.push(`the migrator of ${service.adapter} ${service.version}, "${name}": ${String(error)}`)
      cells.push('FAILED')
    }
  }
  return cells
}

async function runMigrators(database: Database, cache: string): Promise<void> {
  const headings = ['Migrator', 'Version', ...Object.keys(migratorChecks)]
  console.log(`\n| ${headings.join(' | ')} |\n|${' --- |'.repeat(headings.length)}`)

  for (const baseLibrary of libraries) {
    const { adapter } = baseLibrary
    const migrator = migrators[adapter]
    if (migrator === undefined) {
      continue
    }

    // The versions in `failed` only concern the contract.
    const library = { ...baseLibrary, packages: migrator.packages, drivers: ['pg'], failed: [] }
    for (const version of await resolveVersions(library)) {
      const cells = await installService(library, version, values.build, path.join(cache, 'migrators')).then(
        (cwd) => tryMigrator({ adapter, version, migrator, cwd, build: values.build }, database),
        (error: unknown) => {
          failures.push(`the migrator of ${adapter} ${version} could not be installed: ${String(error)}`)
          return ['FAILED: installation']
        },
      )
      console.log(`| ${[adapter, version, ...cells].join(' | ')} |`)
    }
  }
}

await runScript('libraries', async (tools) => {
  tools.atEnd(() => cleanUp.run())
  const cache = path.resolve(values.cache ?? (await cleanUp.directory()))

  let postgres: Database | undefined
  if (parts.includes('contract')) {
    postgres = await startDatabase('postgres')
    await runContracts([postgres, await startDatabase('mysql')], cache)
  }
  if (parts.includes('plans')) {
    await runPlans('test/db/library.test.ts', cache)
    await runPlans('test/db/failure-recording.test.ts', cache)
  }
  if (parts.includes('comparison')) {
    await runPlans('test/db/library-comparison.slow.test.ts', cache)
  }
  if (parts.includes('migrators')) {
    await runMigrators(postgres ?? (await startDatabase('postgres')), cache)
  }
  return { lines: [], violations: failures }
})
