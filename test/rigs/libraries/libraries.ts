// The tested library versions and their expected behavior. Keep in sync with docs/reference/support.md.
import { readFileSync } from 'node:fs'
import type { EngineName } from '../../../src/store/shared/engine-name.js'

const PAGE = 'docs/reference/support.md'

export interface Library {
  /** The first cell of its row in the table, without backticks. */
  readonly row: string
  /** Its name in adapters.mjs. */
  readonly adapter: string
  /** These are installed at the same version. */
  readonly packages: readonly [string, ...string[]]
  /** These are installed at their newest version. The default is `pg` and `mysql2`. */
  readonly drivers?: readonly string[]
  /** The default is both. */
  readonly engines?: readonly EngineName[]
  readonly oldest: string
  /** Intermediate versions that failed a check in the past, or that are the first to support a protection. */
  readonly failed?: readonly string[]
  /** Overrides for specific versions. */
  readonly exceptions?: Readonly<Record<string, Pick<Library, 'packages' | 'engines'>>>
  /** Defaults to the `latest` tag. */
  readonly newest?: string
  readonly gaps?: readonly Gap[]
  /** Whether the stage runs the randomized library test on its newest version. Regular CI covers the other libraries. */
  readonly runsPlans?: boolean
}

/** With these versions, the checks must find one effect or event too many, or end with `error`. */
interface Gap {
  /** An npm version range. */
  readonly versions: string
  readonly engine?: EngineName
  readonly checks: readonly string[]
  /** Defaults to `effect`. */
  readonly extra?: 'effect' | 'event'
  readonly error?: string
}

const postgresJs = { drivers: [], engines: ['postgres'] } as const
const mikroOrmOnPostgres = { packages: ['@mikro-orm/core', '@mikro-orm/postgresql'], engines: ['postgres'] } as const

export const libraries: readonly Library[] = [
  { row: 'pg', adapter: 'pg', packages: ['pg'], drivers: [], engines: ['postgres'], oldest: '8.11.0' },
  { row: 'mysql2', adapter: 'mysql2', packages: ['mysql2'], drivers: [], engines: ['mysql'], oldest: '3.10.0' },
  {
    ...postgresJs,
    row: 'postgres.js',
    adapter: 'postgres',
    packages: ['postgres'],
    oldest: '3.4.0',
    failed: ['3.4.12'],
    runsPlans: true,
    // A statement that's still pending in `Promise.all` can commit after a timeout or an error.
    gaps: [
      { versions: '3', checks: ['late-part', 'late-nested-part', 'part-after-error'] },
      { versions: '3', checks: ['write-beside-nested-error'], extra: 'event' },
    ],
  },
  {
    row: 'Drizzle',
    adapter: 'drizzle',
    packages: ['drizzle-orm'],
    drivers: ['pg', 'mysql2', '@aws-sdk/client-rds-data'],
    oldest: '0.36.0',
  },
  {
    ...postgresJs,
    row: 'Drizzle',
    adapter: 'drizzle-on-postgres-js',
    packages: ['drizzle-orm'],
    drivers: ['postgres'],
    oldest: '0.36.0',
  },
  { row: 'Kysely', adapter: 'kysely', packages: ['kysely'], oldest: '0.27.0', failed: ['0.28.8', '0.28.17', '0.29.7'] },
  {
    row: 'Knex',
    adapter: 'knex',
    packages: ['knex'],
    oldest: '2.4.0',
    // A nested transaction doesn't lead to its parent, whose commit() resolves although it stored nothing.
    gaps: [
      { versions: '<2.5', checks: ['manual-error-caught-in-nested'], error: 'Error: the commit reported success' },
    ],
    runsPlans: true,
  },
  { row: 'Sequelize', adapter: 'sequelize', packages: ['sequelize'], oldest: '6.32.0', runsPlans: true },
  { row: 'TypeORM', adapter: 'typeorm', packages: ['typeorm'], oldest: '0.3.17', runsPlans: true },
  {
    row: 'MikroORM',
    adapter: 'mikro-orm',
    packages: ['@mikro-orm/core', '@mikro-orm/postgresql', '@mikro-orm/mysql'],
    oldest: '5.9.0',
    runsPlans: true,
    failed: ['7.0.6', '7.0.17', '7.1.7'],
    // These versions only failed on PostgreSQL, and some registries don't have their MySQL package.
    exceptions: { '7.0.6': mikroOrmOnPostgres, '7.1.7': mikroOrmOnPostgres },
  },
  {
    row: 'Prisma 6 and 7',
    adapter: 'prisma',
    packages: ['prisma', '@prisma/client', '@prisma/adapter-pg', '@prisma/adapter-mariadb'],
    oldest: '6.16.1',
    failed: ['7.5.0'],
    newest: '7',
    gaps: [
      // Prisma hides its connection, and these versions have no other way to stop the commit after a failed write.
      { versions: '<7.5', engine: 'mysql', checks: ['write-error-caught'] },
      // Prisma sends a nested transaction's rollback ahead of its pending statements, including the service's own.
      { versions: '>=7.5', checks: ['write-beside-nested-error'], extra: 'event' },
      // Prisma 6 never releases the connection of a commit that fails, even for a deferred constraint.
      { versions: '6', engine: 'postgres', checks: ['write-error-caught'], error: 'the pool has lost a connection' },
    ],
    runsPlans: true,
  },
  {
    row: 'Prisma 8',
    adapter: 'prisma-8',
    packages: ['@prisma/orm-postgres'],
    drivers: ['pg'],
    engines: ['postgres'],
    oldest: '8.0.1',
    runsPlans: true,
  },
]

/** Lists the differences between the documented libraries and versions and the ones above. */
export function differencesFromTable(
  page = readFileSync(new URL(`../../../${PAGE}`, import.meta.url), 'utf8'),
): readonly string[] {
  const rows = page.split('\n').map((line) => line.split('|').map((cell) => cell.trim()))
  // Only library rows have an entry point after the name.
  const documentedRows = rows.flatMap(([, name = '', versions = '']) => {
    const [, row] = /^(.+), through `\//.exec(name) ?? []
    return row === undefined ? [] : [{ row: row.replaceAll('`', ''), oldest: /\d[\d.]*\d/.exec(versions)?.[0] }]
  })
  const untried = documentedRows.filter(({ row }) => !libraries.some((library) => library.row === row))
  return [
    ...untried.map(({ row }) => `${PAGE} has ${row}, which the stage does not try`),
    ...libraries.flatMap(({ row, oldest }) => {
      const found = documentedRows.find((entry) => entry.row === row)
      if (found?.oldest !== oldest) {
        return `${PAGE} supports ${row} from ${found?.oldest ?? 'no version'}, and the stage from ${oldest}`
      }
      return []
    }),
  ]
}
