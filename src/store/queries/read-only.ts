import type { SqlExecutor } from '../../core/ports/index.js'
import { nameOfEngine } from '../shared/engine-name.js'
import { boolean, single } from '../shared/row.js'

const readOnlySql = {
  postgres: 'SELECT pg_is_in_recovery() AS read_only',
  // Aurora's readers have only innodb_read_only.
  mysql: 'SELECT @@GLOBAL.read_only OR @@GLOBAL.innodb_read_only AS read_only',
}

/** Tells whether the whole server refuses writes, as a replica does. */
export async function isServerReadOnly(executor: SqlExecutor): Promise<boolean> {
  const sql = readOnlySql[await nameOfEngine(executor)]
  return boolean(single((await executor.execute({ sql, repeatable: true })).rows), 'read_only')
}
