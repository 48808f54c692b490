import { SchemaError } from '../../core/model/errors.js'
import type { OutboxMeta, SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import { integer, text, textOrNull } from '../shared/row.js'

/** Reads the schema's version and the installation that delivers from it. */
export async function readMeta(executor: SqlExecutor, schema: string, options?: SqlCallOptions): Promise<OutboxMeta> {
  const { quoted, migration } = await resolveEngine(executor, options)
  const sql = `SELECT schema_version, min_relay_version, installation FROM ${quoted(schema)}.meta`
  const [row] = (await executor.execute({ sql, repeatable: true }, options)).rows
  if (row === undefined && (await migration.hasRowSecurity?.(executor, `${quoted(schema)}.meta`, options))) {
    throw new SchemaError(
      `row-level security hides the row of the meta table in schema "${schema}" from this user: ` +
        `add policies that allow every row, or as the owner of the outbox, run ALTER TABLE ${quoted(schema)}.meta DISABLE ROW LEVEL SECURITY`,
    )
  }
  if (row === undefined) {
    throw new SchemaError(
      `the meta table in schema "${schema}" is empty, which can happen after a TRUNCATE or a restore without data: ` +
        'run the migration to restore it ' +
        '(on Lambda, invoke the migrate function; for a relay process, run outbox migrate --config <file>)',
    )
  }

  return {
    schemaVersion: integer(row, 'schema_version'),
    minRelayVersion: text(row, 'min_relay_version'),
    installation: textOrNull(row, 'installation'),
  }
}
