// The database engine of the current Vitest project.
import { inject } from 'vitest'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { freshDatabase } from './postgres.js'

/** The superuser's connection string for the shared MySQL server. It's only defined if `isMysql` is true. */
export const mysqlUrl: string = inject('mysqlUrl')
export const isMysql: boolean = (mysqlUrl as string | undefined) !== undefined
export const engine: EngineName = isMysql ? 'mysql' : 'postgres'

/** Returns the connection string for the shared MySQL server or for a new PostgreSQL database. */
export async function prepareDatabaseUrl(name: string): Promise<string> {
  return isMysql ? mysqlUrl : (await freshDatabase(name)).url()
}
