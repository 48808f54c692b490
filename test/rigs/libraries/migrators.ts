// Applies the printed PostgreSQL scripts using the libraries' own migrators, as docs/operate/schema.md describes.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import pg from 'pg'
import semver from 'semver'

export interface Migrator {
  /** These are installed at the same version. */
  readonly packages: readonly [string, ...string[]]
  /** The table that records the applied migrations. */
  readonly table: string
  /** The versions that can run a migration without a transaction, as an npm range. */
  readonly withoutTransaction?: string
}

/** The keys are the names in libraries.ts and migrate.mjs. */
export const migrators: Readonly<Record<string, Migrator>> = {
  drizzle: { packages: ['drizzle-orm'], table: 'drizzle.__drizzle_migrations' },
  kysely: { packages: ['kysely'], table: 'kysely_migration', withoutTransaction: '>=0.28' },
  knex: { packages: ['knex'], table: 'knex_migrations', withoutTransaction: '*' },
  typeorm: { packages: ['typeorm'], table: 'migrations', withoutTransaction: '*' },
  'mikro-orm': {
    packages: ['@mikro-orm/core', '@mikro-orm/postgresql', '@mikro-orm/migrations'],
    table: 'mikro_orm_migrations',
    withoutTransaction: '*',
  },
}

export interface Service {
  readonly adapter: string
  readonly version: string
  readonly migrator: Migrator
  /** The folder where the library is installed. */
  readonly cwd: string
  /** The folder with the build of this package. */
  readonly build: string
}

interface Migration {
  readonly statements: readonly string[]
  readonly hasTransaction: boolean
}

interface Ended {
  readonly code: number | null
  readonly out: string
  readonly err: string
}

type Check = (service: Service, url: string) => Promise<void>

const inTransaction = (sql: string): Migration => ({ statements: [sql], hasTransaction: true })
const earlier = inTransaction('CREATE TABLE earlier (id integer)')
/** This table ends up in the wrong schema if a script doesn't restore the search path. */
const later = inTransaction('CREATE TABLE later (id integer)')

export const migratorChecks: Readonly<Record<string, Check>> = {
  async 'The inbox is recorded'(service, url) {
    const { code, err } = await migrate(service, url, [earlier, inTransaction(await print(service, '--inbox')), later])

    assert.equal(code, 0, err)
    assert.deepEqual(await readState(service, url), {
      recorded: 3,
      tables: ['outbox.inbox_events', 'public.earlier', 'public.later'],
    })
  },

  async 'A later failure rolls it back'(service, url) {
    const inbox = inTransaction(await print(service, '--inbox'))

    const { err } = await migrate(service, url, [earlier, inbox, later, inTransaction('SELECT 1 / 0')])

    assert.match(err, /division by zero/)
    assert.deepEqual(await readState(service, url), { recorded: 0, tables: [] })
  },

  async 'The outbox passes doctor'(service, url) {
    const { withoutTransaction } = service.migrator
    const statements = [await print(service)]
    if (withoutTransaction !== undefined && semver.satisfies(service.version, withoutTransaction)) {
      // VACUUM fails inside a transaction, so this proves that the setting works.
      statements.unshift('VACUUM pg_catalog.pg_am')
    }

    const { code, err } = await migrate(service, url, [earlier, { statements, hasTransaction: false }, later])

    assert.equal(code, 0, err)
    assert.deepEqual(await readState(service, url), {
      recorded: 3,
      tables: ['outbox.events', 'public.earlier', 'public.later'],
    })

    // `doctor` also requires an installation name and a finished run. The outbox is empty, so nothing is sent.
    const config = path.join(service.cwd, 'outbox.json')
    const destinations = { orders: { type: 'webhook', url: 'http://127.0.0.1:9/events' } }
    await writeFile(config, JSON.stringify({ installation: 'shop', destinations }))
    const options = ['--config', config, '--database-url', url]

    const migration = JSON.parse(await runOutbox(service, 'migrate', '--json', ...options)) as { applied: unknown }
    assert.deepEqual(migration.applied, [])
    await runOutbox(service, 'run', '--once', ...options)
    await runOutbox(service, 'doctor', '--database-url', url)
  },
}

/** Creates an empty database on the same server and returns its connection string. */
export async function createDatabase(serverUrl: string): Promise<string> {
  const name = `migrator_${randomUUID().slice(0, 8)}`
  await query(serverUrl, `CREATE DATABASE ${name}`)
  return Object.assign(new URL(serverUrl), { pathname: name }).href
}

function migrate({ adapter, version, cwd }: Service, url: string, migrations: readonly Migration[]): Promise<Ended> {
  const env = { ...process.env, DATABASE_URL: url }
  return runNode(['migrate.mjs', adapter, version], { cwd, env }, JSON.stringify(migrations))
}

const print = (service: Service, ...flags: readonly string[]): Promise<string> =>
  runOutbox(service, 'migrate', '--print', ...flags)

/** Returns the command's output, or throws if it fails. */
async function runOutbox({ build }: Service, ...args: readonly string[]): Promise<string> {
  const { code, out, err } = await runNode([path.resolve(build, 'dist/esm/bin/outbox.js'), ...args], {})
  assert.equal(code, 0, `outbox ${args[0]} failed: ${out}${err}`)
  return out
}

function runNode(args: readonly string[], options: { cwd?: string; env?: NodeJS.ProcessEnv }, input = '') {
  return new Promise<Ended>((resolve) => {
    const limits = { maxBuffer: 16 * 2 ** 20, timeout: 300_000 }
    const child = execFile(process.execPath, args, { ...options, ...limits }, (_, out, err) =>
      resolve({ code: child.exitCode, out, err: err.slice(-1_000) }),
    )
    child.stdin?.on('error', () => undefined).end(input)
  })
}

async function readState({ migrator }: Service, url: string): Promise<{ recorded: number; tables: string[] }> {
  const records = await query(url, `SELECT FROM ${migrator.table}`)
  const tables = await query<{ name: string }>(
    url,
    `SELECT schemaname || '.' || tablename AS name
     FROM pg_tables
     WHERE tablename IN ('earlier', 'later', 'events', 'inbox_events')
     ORDER BY name`,
  )
  return { recorded: records.length, tables: tables.map(({ name }) => name) }
}

async function query<Row extends object>(url: string, sql: string): Promise<Row[]> {
  const client = new pg.Client({ connectionString: url })
  await client.connect()
  try {
    return (await client.query<Row>(sql)).rows
  } finally {
    await client.end()
  }
}
