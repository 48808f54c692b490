import { openDataApi, type DataApiOptions } from './data-api/database.js'
import { openDirect, type DirectOptions } from './direct/database.js'
import { drivers } from './drivers.js'
import type { DatabaseHandle } from './shared/handle.js'

/** Connection options. Each connection type is implemented in a sibling folder. */
export type DatabaseOptions = DataApiOptions | DirectOptions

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
