import type { SqlStatement } from '../../core/ports/index.js'
import type { InboxCapabilities, InboxRecord, InboxScope, InboxStore, PruneBatch } from '../shared/inbox-port.js'
import { inboxTableName, insertColumns, matchesAll, scopeColumns, selectRecord, valuesClause } from '../shared/inbox-sql.js'
import type { Run } from '../shared/writing-port.js'
import { quotedSchema } from './sql-name.js'

/** This setting holds the call id of the transaction's latest record. A rollback resets it together with the record. */
const LATEST_CALL = "'outbox.recorded_by'"

const CAN_MARK_CALL = `EXISTS (
  SELECT
  FROM pg_proc p
  JOIN pg_namespace n ON n.oid = p.pronamespace
  WHERE n.nspname = :schema
    AND p.proname = 'inbox_mark_call'
    AND has_function_privilege(p.oid, 'EXECUTE')
)`

export const inboxStore: InboxStore = { insert, isStillRecorded, selectStatement, canStoreQueue, prune }

function tableOf(scope: InboxScope): string {
  return `${quotedSchema(scope.schema)}.${inboxTableName(scope)}`
}

function selectStatement(record: InboxRecord, columns: string): SqlStatement {
  return selectRecord(tableOf(record), record, columns)
}

/**
 * Calls `set_config` through a function if the inbox has it, because RDS Proxy pins a session whose statement names it. The
 * question comes first, since a call of a missing function would abort the consumer's transaction.
 */
async function insert(run: Run, record: InboxRecord, capabilities: InboxCapabilities): Promise<boolean> {
  const { schema, callId } = record
  const columns = insertColumns(record)
  const hasFunction = (capabilities.canMarkCall ??= await canMarkCall(run, schema))
  const markCall = hasFunction
    ? `${quotedSchema(schema)}.inbox_mark_call(:call_id)`
    : `set_config(${LATEST_CALL}, :call_id, true)`
  // Until the function exists each insert looks for it, so that a running consumer notices the migration.
  const sql = `
    WITH inserted AS (
      INSERT INTO ${tableOf(record)} ${valuesClause(columns)}
      ON CONFLICT DO NOTHING
      RETURNING 1
    )
    SELECT
      :call_id = CASE
        WHEN EXISTS (SELECT FROM inserted) THEN ${markCall}
        ELSE current_setting(${LATEST_CALL}, true)
      END AS recorded,
      ${hasFunction ? 'true' : CAN_MARK_CALL} AS can_mark_call`
  const parameters = { ...columns, call_id: callId, ...(!hasFunction && { schema }) }
  // After a failure the next insert asks again, in case the database was restored to a state before its migration.
  const [row] = await run({ sql, parameters, repeatable: true }).catch((error: unknown) => {
    capabilities.canMarkCall = undefined
    throw error
  })
  capabilities.canMarkCall = row?.['can_mark_call'] === true
  return row?.['recorded'] === true
}

async function canMarkCall(run: Run, schema: string): Promise<boolean> {
  const [row] = await run({ sql: `SELECT ${CAN_MARK_CALL} AS can_mark_call`, parameters: { schema }, repeatable: true })
  return row?.['can_mark_call'] === true
}

/**
 * Reads the table only if the setting cannot answer. Under SERIALIZABLE a read takes a predicate lock on a whole index page,
 * which makes consumers of unrelated events fail.
 */
async function isStillRecorded(run: Run, record: InboxRecord): Promise<boolean> {
  const lookup = selectStatement(record, '1')
  const sql = `
    SELECT CASE
      WHEN current_setting(${LATEST_CALL}, true) = :call_id THEN true
      ELSE EXISTS (${lookup.sql})
    END AS recorded`
  const [row] = await run({ sql, parameters: { ...lookup.parameters, call_id: record.callId }, repeatable: true })
  return row?.['recorded'] === true
}

async function canStoreQueue(run: Run, schema: string): Promise<boolean> {
  const sql = `
    SELECT 1 AS present
    FROM pg_attribute a
    JOIN pg_class c ON c.oid = a.attrelid
    JOIN pg_namespace n ON n.oid = c.relnamespace
    WHERE n.nspname = :schema
      AND c.relname = 'inbox'
      AND a.attname = 'queue_arn'
      AND has_column_privilege(c.oid, a.attnum, 'INSERT')
      AND has_column_privilege(c.oid, a.attnum, 'SELECT')`
  return (await run({ sql, parameters: { schema }, repeatable: true })).length > 0
}

async function prune(run: Run, scope: InboxScope, { olderThanDays, limit }: PruneBatch): Promise<number> {
  const parameters = scopeColumns(scope)
  // An array of row addresses is fetched directly, whereas a join might scan the table.
  const sql = `
    WITH deleted AS (
      DELETE FROM ${tableOf(scope)}
      WHERE ctid = ANY (ARRAY(
        SELECT ctid
        FROM ${tableOf(scope)}
        WHERE ${matchesAll(parameters)}
          AND handled_at < now() - interval '${olderThanDays} days'
        ORDER BY handled_at
        LIMIT ${limit}
      ))
      RETURNING 1
    )
    SELECT count(*) AS deleted
    FROM deleted`
  const [row] = await run({ sql, parameters, repeatable: true })
  return Number(row?.['deleted'])
}
