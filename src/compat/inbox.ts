// The deprecated entry point aurora-outbox-relay/inbox.
import type { Handled } from '../client/inbox/inbox.js'
import { ConfigurationError, InvalidEventError } from '../core/model/errors.js'
import type { SqlExecutor, SqlStatement } from '../core/ports/index.js'
import { hasTransactionId, type DataApiTransaction } from '../db/data-api/transaction.js'
import { quotedSchema } from '../store/postgres/sql-name.js'
import { requireSchema } from '../store/shared/schema-name.js'
import type { DataApiDatabase } from './client/database.js'
import { relationExists, toCurrentSchema, LEGACY_DEFAULT_SCHEMA } from './client/schema.js'

export * from './client/exports.js'
export type { Handled }

const MAX_ID_BYTES = 1_024

/** An open Data API transaction. */
export interface InboxTransaction extends Pick<SqlExecutor, 'execute'> {
  /** The ID that `BeginTransaction` returned. */
  readonly transactionId: string
}

/** The options of `createInbox`. */
export interface InboxOptions {
  /** The schema that contains the `outbox_inbox` table. The default is `public`. */
  readonly schema?: string | undefined
}

/** The first release's inbox. In new code, use the inbox from `aurora-outbox-relay/data-api`. */
export interface Inbox {
  /** Runs `effect` in a new transaction unless the event was already handled. */
  handleOnce<Value>(eventId: string, effect: (tx: DataApiTransaction) => Promise<Value>): Promise<Handled<Value>>
}

/**
 * Runs `effect` unless the event was handled before, and records the event in the same transaction. Roll back if it
 * throws.
 *
 * @deprecated Use `createInbox().once(tx, event, effect)` from `aurora-outbox-relay/data-api`.
 */
export async function handleOnce<Tx extends InboxTransaction, Value>(
  tx: Tx,
  eventId: string,
  effect: (tx: Tx) => Promise<Value>,
  { schema = LEGACY_DEFAULT_SCHEMA }: InboxOptions = {},
): Promise<Handled<Value>> {
  if (!hasTransactionId(tx)) {
    throw new ConfigurationError('tx', 'tx must be an open transaction with a transactionId, not a database')
  }

  const { isFirst } = await recordEvent(tx, eventId, requireSchema(schema))
  return isFirst ? { handled: true, value: await effect(tx) } : { handled: false }
}

/**
 * Creates a consumer's inbox on PostgreSQL through the RDS Data API.
 *
 * @deprecated Use `createInbox().handle(event, effect)` from `aurora-outbox-relay/data-api`.
 */
export function createInbox({
  database,
  schema = LEGACY_DEFAULT_SCHEMA,
}: InboxOptions & { readonly database: DataApiDatabase }): Inbox {
  requireSchema(schema)
  return {
    handleOnce: (eventId, effect) =>
      database.transaction(async (tx) => {
        const { isFirst, lookup } = await recordEvent(tx, eventId, schema)
        tx.provenBy({ statement: lookup, byRow: true })
        return isFirst ? { handled: true, value: await effect(tx) } : { handled: false }
      }),
  }
}

/**
 * Records an event in `outbox_inbox`, which plain SQL consumers also use. Falls back to the current inbox if that table
 * doesn't exist.
 */
async function recordEvent(
  tx: InboxTransaction,
  eventId: string,
  schema: string,
): Promise<{ readonly isFirst: boolean; readonly lookup: SqlStatement }> {
  checkEventId(eventId)
  const table = (await relationExists(tx, schema, 'outbox_inbox'))
    ? `${quotedSchema(schema)}.outbox_inbox`
    : `${quotedSchema(toCurrentSchema(schema))}.inbox`

  // A proxy may send the statement twice. The first execution stores a call ID in a setting so that the second can
  // recognize the row as its own.
  const { rows } = await tx.execute({
    sql: `
      WITH inserted AS (
        INSERT INTO ${table} (event_id)
        VALUES (:event_id)
        ON CONFLICT DO NOTHING
        RETURNING set_config('outbox.recorded_by', :call, true) AS recorded_by
      )
      SELECT COALESCE((SELECT recorded_by FROM inserted), current_setting('outbox.recorded_by', true), '') = :call AS recorded`,
    parameters: { event_id: eventId, call: crypto.randomUUID() },
    repeatable: true,
  })

  const sql = `SELECT 1 AS handled FROM ${table} WHERE event_id = :event_id`
  return {
    isFirst: rows[0]?.['recorded'] === true,
    lookup: { sql, parameters: { event_id: eventId }, repeatable: true },
  }
}

function checkEventId(eventId: unknown): void {
  if (typeof eventId !== 'string') {
    throw new InvalidEventError('eventId', `eventId must be a string, not a value of type ${typeof eventId}`)
  }

  const bytes = Buffer.byteLength(eventId)
  if (bytes < 1 || bytes > MAX_ID_BYTES) {
    throw new InvalidEventError('eventId', `eventId must be 1 to ${MAX_ID_BYTES} bytes long, not ${bytes}`)
  }
}
