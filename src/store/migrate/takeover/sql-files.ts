import type { MigrationContext } from '../../schema/port.js'
import { engines } from '../../engine.js'
import { readTakeoverSql } from '../../schema-files.js'

const { migration } = engines.postgres

/** A table of format 1, and the schema that takes it over. */
export interface Takeover {
  readonly context: MigrationContext
  readonly oldSchema: string
  readonly table: 'outbox' | 'outbox_inbox'
}

/** Returns the table that says how far a takeover is. It exists only until the takeover is finished. */
export const progressTable = ({ oldSchema, table }: Takeover): string => `${engines.postgres.quoted(oldSchema)}.${table}_takeover`

/** Reads the statements of a file in `postgres/takeover/`. */
export function readStatements(file: string): readonly string[] {
  return migration.split(readTakeoverSql(file))
}

/** Reads the statements of a file, and fills in their placeholders. */
export function renderStatements(takeover: Takeover, file: string): readonly string[] {
  return readStatements(file).map((sql) =>
    sql
      .replaceAll('{{old}}', engines.postgres.quoted(takeover.oldSchema))
      .replaceAll('{{new}}', engines.postgres.quoted(takeover.context.schema))
      .replaceAll('{{progress}}', progressTable(takeover))
      .replaceAll('{{parked}}', "timestamptz '9999-01-01 UTC'"),
  )
}

/** Returns PL/pgSQL that runs the statements of a file. */
export function executeFile(takeover: Takeover, file: string): string {
  return renderStatements(takeover, file)
    .map((sql) => `EXECUTE $statement$${sql}$statement$;`)
    .join('\n')
}

/**
 * Runs PL/pgSQL in a transaction of its own, while other migrators are locked out. `EXIT work` leaves it early.
 * It is sent as one statement, so its locks are held for one round trip, that of the commit.
 */
export async function runBlock(takeover: Takeover, name: string, body: string): Promise<void> {
  const helpers = body.includes('CALL takeover_') ? executeFile(takeover, 'helpers') : ''
  const dropHelpers = [...helpers.matchAll(/CREATE (PROCEDURE [^(]+)/g)].map(([, procedure]) => `DROP ${procedure};`)
  const sql = `DO $takeover$
    BEGIN
      SET LOCAL jit = off;
      ${helpers}
      <<work>>
      BEGIN
        ${body}
      END;
      ${dropHelpers.join('\n')}
    END $takeover$`
  const title = `takeover of ${takeover.oldSchema}.${takeover.table} (${name})`
  await migration.run(takeover.context, title, () => Promise.resolve([sql]))
}
