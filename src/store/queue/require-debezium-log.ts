import { debeziumTarget } from '../../core/model/debezium.js'
import { SchemaError } from '../../core/model/errors.js'
import { engineOf } from '../engine.js'
import type { MigrationContext } from '../schema/port.js'
import { text } from '../shared/row.js'

/**
 * Checks, before a migration with a Debezium destination changes anything, that records would reach the database's log.
 * Returns warnings. An outbox that uses Debezium already is not refused, because its other destinations need the deployment.
 *
 * @throws SchemaError that names each setting and how to correct it.
 */
export async function requireDebeziumLog(context: MigrationContext): Promise<readonly string[]> {
  const { debezium } = await engineOf(context.database, context)
  const { problems, warnings } = await debezium.inspectLog(context)
  const failure = "Debezium would not find its records in the database's log, because"
  if (problems.length > 0 && !(await hasDebeziumDestination(context))) throw new SchemaError(`${failure} ${problems.join('; ')}`)
  return [...problems.map((problem) => `${failure} ${problem}`), ...warnings.map((warning) => `for Debezium, ${warning}`)]
}

async function hasDebeziumDestination(context: MigrationContext): Promise<boolean> {
  const { database, schema } = context
  const { migration, quoted } = await engineOf(database, context)
  const tables = (await database.execute(migration.tables(schema), context)).rows.map((row) => text(row, 'name'))
  if (!tables.includes('debezium_feed') || !tables.includes('destinations')) return false
  const sql = `SELECT name FROM ${quoted(schema)}.destinations WHERE configured AND target LIKE :pattern`
  const { rows } = await database.execute({ sql, parameters: { pattern: debeziumTarget('%') }, repeatable: true }, context)
  return rows.length > 0
}
