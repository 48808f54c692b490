import { openDirect } from './direct/database.js'
import { drivers } from './drivers.js'
import type { DatabaseOptions } from './open-database.js'
import type { DatabaseHandle } from './shared/handle.js'

/** Opens a database, runs `work` on it and closes it, even if `work` throws. */
export async function usingDatabase<Result>(
  options: DatabaseOptions,
  work: (database: DatabaseHandle) => Promise<Result>,
): Promise<Result> {
  const database = await loadAndOpen(options)
  try {
    return await work(database)
  } finally {
    await database.close()
  }
}

/** Unlike `openDatabase`, loads the AWS SDK only for the Data API. The SDK would slow the start of every command. */
async function loadAndOpen(options: DatabaseOptions): Promise<DatabaseHandle> {
  if (options.kind === 'direct') {
    return openDirect(options, drivers)
  }

  const { openDatabase } = await import('./open-database.js')
  return openDatabase(options)
}
