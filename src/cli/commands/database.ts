import type { SqlDatabase } from '../../core/ports/index.js'
import { usingDatabase } from '../../db/open-database.js'
import { explainMissingRoles } from '../../store/queries/privilege-advice.js'
import type { Connection } from '../options/connection.js'
import { requireListener } from './listener.js'

/**
 * Runs `work` on the database that the connection names, and closes the connection's sockets.
 *
 * @param roles - the roles that `work` needs. If it is refused, the error says how to grant them.
 */
export async function withDatabase<Result>(
  { databaseOptions, schema }: Connection,
  work: (database: SqlDatabase) => Promise<Result>,
  roles: readonly string[] = ['outbox_operator'],
): Promise<Result> {
  await requireListener(databaseOptions, process.env)
  return usingDatabase(databaseOptions, (database) =>
    work(database).catch((error: unknown) => explainMissingRoles(error, { database, schema }, roles)),
  )
}
