import { openDataApi, type DataApiOptions } from './data-api/database.js'
import { openDirect, type DirectOptions } from './direct/database.js'
import type { DriverLoaders } from './direct/driver.js'
import type { DatabaseHandle } from './shared/handle.js'

/** Connection options. Each connection type is implemented in a sibling folder. */
export type DatabaseOptions = DataApiOptions | DirectOptions

const drivers: DriverLoaders = {
  postgres: async () => (await import('./pg/driver.js')).loadDriver(),
  mysql: async () => (await import('./mysql2/driver.js')).loadDriver(),
}

/**
 * Returns a handle to a database. Nothing connects before the first call, so this succeeds while the database is down.
 *
 * @throws ConfigurationError if a database URL is invalid
 * @example
 * const database = openDatabase({ kind: 'data-api', resourceArn, secretArn, database: 'orders' })
 */
export function openDatabase(options: DatabaseOptions): DatabaseHandle {
  return options.kind === 'direct' ? openDirect(options, drivers) : openDataApi(options)
}

/** Opens a database, runs `work` on it and closes it, even if `work` throws. */
export async function usingDatabase<Result>(
  options: DatabaseOptions,
  work: (database: DatabaseHandle) => Promise<Result>,
): Promise<Result> {
  const database = openDatabase(options)
  try {
    return await work(database)
  } finally {
    await database.close()
  }
}
