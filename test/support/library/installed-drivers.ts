// Adapts the libraries that test/rigs/libraries installs, which are too large to be dependencies of this package.
import { createRequire } from 'node:module'
import path from 'node:path'
import { afterAll } from 'vitest'
import type { InstalledService } from '../../rigs/libraries/plans.js'
import type { Build, EntryPoint } from './builds.js'
import type { PlanDatabase } from './database.js'
import { createDriver, startDirectNetwork, type Driver, type DriverName } from './drivers.js'
import { controlQueryTimeouts, QUERY_TIMEOUT_MS } from './lock-wait.js'

/** The part of adapters.mjs that plans use. */
interface Adapters {
  openLibrary(adapter: string, options: { url: string; version: string; queryTimeoutMs: number }): Promise<OpenLibrary>
}

interface OpenLibrary {
  readonly entry: EntryPoint
  readonly database: unknown
  readonly begin: Driver['transaction']
  readonly beginManually: Driver['manualTransaction']
  readonly run: Driver['send']
  readonly nest: Driver['nest']
  readonly close: () => Promise<unknown>
}

/** The other libraries send `commit` in lowercase. */
const UPPERCASE_LIBRARIES = ['pg', 'mysql2', 'knex', 'sequelize', 'typeorm', 'prisma', 'prisma-8']

/** `build` defaults to the one that's installed in each service. */
export async function createInstalledDrivers(
  database: PlanDatabase,
  services: readonly InstalledService[],
  build?: Build,
): Promise<readonly Driver[]> {
  const { url, createNetwork } = await startDirectNetwork(database)
  const drivers: Driver[] = []

  for (const { name, adapter, version, folder } of services.filter(({ engines }) =>
    engines.includes(database.engine),
  )) {
    const adapters = createRequire(import.meta.url)(path.join(folder, 'adapters.mjs')) as Adapters
    const library = await adapters.openLibrary(adapter, { url, version, queryTimeoutMs: QUERY_TIMEOUT_MS })
    afterAll(library.close)

    const installedBuild = { folder: path.join(folder, 'node_modules/aurora-outbox-relay') }
    const driver = await createDriver(
      { name: name as DriverName, share: 1, build: build ?? installedBuild },
      {
        entry: library.entry,
        usesPg: database.engine === 'postgres' && !adapter.includes('postgres'),
        database: library.database,
        transaction: library.begin,
        manualTransaction: library.beginManually,
        send: async (tx, sql) => await library.run(tx, sql),
        nest: library.nest,
      },
      createNetwork(UPPERCASE_LIBRARIES.includes(adapter) ? 'COMMIT' : 'commit'),
    )
    drivers.push({ ...driver, version, rejectsControlSql: adapter === 'prisma' && database.engine === 'mysql' })
  }

  controlQueryTimeouts()
  return drivers
}
