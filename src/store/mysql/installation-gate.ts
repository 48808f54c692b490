// MySQL cannot create a table together with its triggers, and an event that is written in between would never be queued. So
// `events` is created with one more column, whose default raises an error. The migration drops it when the outbox is ready.
//
// A CHECK constraint would be simpler, but INSERT IGNORE turns its error into a warning and drops the event.

import type { SqlExecutor } from '../../core/ports/index.js'
import type { MigrationContext } from '../schema/port.js'
import type { SchemaStatement } from '../schema/statements.js'
import { quotedSchema } from './sql-name.js'

const COLUMN = 'being_installed'

/** Earlier releases cannot install their routines on a later schema, so they must refuse a new outbox. Never raise this. */
const MIN_RELAY_VERSION = '0.6.0'

/** The function refuses this text, and repeats it in its error. */
const FAILING_DEFAULT = "UUID_TO_BIN('the outbox is being installed, so try again when its migration has ended')"

export const createsEvents = ({ kind, name, sql }: SchemaStatement): boolean =>
  kind === 'table' && name === 'events' && sql.startsWith('CREATE ')

/** Makes the statement that creates `events` create a table that refuses every row. */
export function withGate(createEvents: string): string {
  return createEvents.replace('(', `(\n  ${COLUMN} BINARY(16) DEFAULT (${FAILING_DEFAULT}),`)
}

/** Returns a SQL condition that is true if `events` refuses rows although its trigger exists. */
export const mayOpenGate = (schema: string): string => `EXISTS (
    SELECT 1
    FROM information_schema.columns
    WHERE table_schema = '${schema}' AND table_name = 'events' AND column_name = '${COLUMN}'
  ) AND EXISTS (
    SELECT 1
    FROM information_schema.triggers
    WHERE trigger_schema = '${schema}' AND event_object_table = 'events' AND trigger_name LIKE 'enqueue%'
  )`

/** Returns the statements that make `events` accept rows. They rebuild the table, which is empty. */
export function openGate(schema: string): readonly string[] {
  return [
    // Only a first installation has this version here. The table is also created again if it was dropped.
    `UPDATE ${quotedSchema(schema)}.meta
      SET refuses_other_databases = TRUE, min_relay_version = '${MIN_RELAY_VERSION}'
      WHERE one = TRUE AND schema_version = 1`,
    `ALTER TABLE ${quotedSchema(schema)}.events DROP COLUMN ${COLUMN}, ALGORITHM=COPY`,
  ]
}

/** Returns the statements of `openGate`, or none if `events` accepts rows already. */
export async function planOpenGate(executor: SqlExecutor, context: MigrationContext): Promise<readonly string[]> {
  const sql = `SELECT 1 AS is_closed FROM DUAL WHERE ${mayOpenGate(context.schema)}`
  return (await executor.execute({ sql, repeatable: true }, context)).rows.length === 0 ? [] : openGate(context.schema)
}
