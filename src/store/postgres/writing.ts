import type { CommitProof, SqlRow, SqlStatement } from '../../core/ports/index.js'
import { eventsJson } from '../shared/events-json.js'
import type { NewEventRow, Run, TransactionTrace, WrittenEvents, Writing } from '../shared/writing-port.js'
import { text } from '../shared/row.js'
import { quotedSchema } from './sql-name.js'

export const writing: Writing = { quotedSchema, insertEvents }

/** This many ids, or keys of any length, fit into one response of the Data API. */
const MAX_RETURNED_IDS = 5_000
const MAX_RETURNED_KEYS = 500

/** Writes all rows in one statement: it locks all their ordering keys at once, in an order that cannot deadlock. */
async function insertEvents(run: Run, rows: readonly NewEventRow[], schema: string): Promise<WrittenEvents> {
  const idByKey = new Map<string, string>()
  let eventId: string | undefined
  let transactionRow: SqlRow | undefined
  let open = rows
  while (open.length > 0) {
    const insert = insertEventsStatement(open, schema)
    // The limit does not stop the insert. An event whose id is not returned is found by its key below.
    const limited = `WITH written AS (${insert.sql}) SELECT * FROM written LIMIT ${MAX_RETURNED_IDS}`
    const written = await run(open.length > MAX_RETURNED_IDS ? { ...insert, sql: limited } : insert)
    const writtenIds = new Set(written.map((row) => text(row, 'id')))
    transactionRow ??= written[0]
    // A row without an idempotency key can only conflict with itself, after a transparent retry of the insert.
    eventId ??= open.find((row) => row.idempotencyKey === undefined || writtenIds.has(row.id))?.id
    open = open.filter((row) => row.idempotencyKey !== undefined && !writtenIds.has(row.id))
    if (open.length === 0) break

    const keys = open.map((row) => row.idempotencyKey ?? '')
    while (keys.length > 0) {
      for (const row of await findEventsByIdempotencyKey(run, keys.splice(0, MAX_RETURNED_KEYS), schema)) {
        idByKey.set(text(row, 'idempotency'), text(row, 'id'))
        transactionRow ??= row
      }
    }
    // If cleanup has deleted the conflicting event meanwhile, the key is free and the insert is repeated.
    open = open.filter((row) => !idByKey.has(row.idempotencyKey ?? ''))
  }
  transactionRow ??= (await run(transactionStatement))[0] ?? {}
  return {
    ids: rows.map((row) => (row.idempotencyKey === undefined ? row.id : (idByKey.get(row.idempotencyKey) ?? row.id))),
    trace: { eventId, postgres: { xid: text(transactionRow, 'xid'), server: text(transactionRow, 'server') } },
  }
}

/** Identifies a server by its start time. It is a number, because the format of a date depends on the session. */
const server = 'CAST(extract(epoch FROM pg_postmaster_start_time()) AS text)'
const currentTransaction = `CAST(pg_current_xact_id() AS text) AS xid, ${server} AS server`

const EVENT_COLUMNS = `id, event_type, event_version, aggregate_type, aggregate_id, ordering_key,
  destination, headers, payload, idempotency_key, available_at`

/** Binds JSON text as `text` first, because postgres.js would encode a parameter of type `json` a second time. */
const asJson = (parameter: string): string => `CAST(CAST(${parameter} AS text) AS json)`

/**
 * Builds the statement that inserts `events` in order. It returns `id`, `xid` and `server` for each event that it wrote.
 *
 * An event whose id or idempotency key exists is skipped, so the statement can be retried. It waits for any open transaction
 * that wrote the same key.
 */
export function insertEventsStatement(events: readonly NewEventRow[], schema: string): SqlStatement {
  return {
    // Within an ordering key, the position in the list is the order of delivery.
    sql: `INSERT INTO ${quotedSchema(schema)}.events (${EVENT_COLUMNS})
      SELECT e.id, e.event_type, COALESCE(e.event_version, 1), e.aggregate_type, e.aggregate_id, e.ordering_key,
        e.destination, e.headers, e.payload, e.idempotency_key, e.available_at
      FROM ROWS FROM (
        json_to_recordset(${asJson(':events')}) AS (
          id uuid, event_type text, event_version integer, aggregate_type text, aggregate_id text, ordering_key text,
          destination text, headers text, payload text, idempotency_key text, available_at timestamptz
        )
      ) WITH ORDINALITY AS e(${EVENT_COLUMNS}, position)
      ORDER BY e.position
      ON CONFLICT DO NOTHING
      RETURNING CAST(id AS text) AS id, ${currentTransaction}`,
    parameters: { events: eventsJson(events) },
    repeatable: true,
  }
}

/**
 * Returns the events that have these idempotency keys, with the columns `idempotency`, `id`, `xid` and `server`. This cannot be
 * part of the insert, because a statement that waited for another transaction does not see what that one wrote.
 */
async function findEventsByIdempotencyKey(run: Run, keys: readonly string[], schema: string): Promise<readonly SqlRow[]> {
  const rows = await run(eventsByIdempotencyKeyStatement(keys, schema))
  if (rows[0]?.['id'] !== null) return rows
  const sql = `
    SELECT wanted.idempotency, CAST(found.id AS text) AS id, ${currentTransaction}
    FROM json_array_elements_text(${asJson(':keys')}) AS wanted(idempotency)
    CROSS JOIN LATERAL ${quotedSchema(schema)}.find_event_id(wanted.idempotency) AS found(id)
    WHERE found.id IS NOT NULL`
  return run({ sql, parameters: { keys: JSON.stringify(keys) }, repeatable: true })
}

/**
 * Selects events by idempotency key. Under SERIALIZABLE that read could fail unrelated transactions, so the statement skips it
 * and returns one row with a null id, which means "call `find_event_id`". It still reads if the schema predates that function.
 */
export function eventsByIdempotencyKeyStatement(keys: readonly string[], schema: string): SqlStatement {
  const mustAvoidRead = `(
    current_setting('transaction_isolation') = 'serializable'
    AND has_function_privilege(to_regprocedure('${quotedSchema(schema)}.find_event_id(text)'), 'EXECUTE') IS TRUE
  )`
  // Unlike a join, the array makes the planner use the index even if the statistics are stale.
  const sql = `
    SELECT idempotency_key AS idempotency, CAST(id AS text) AS id, ${currentTransaction}
    FROM ${quotedSchema(schema)}.events
    WHERE idempotency_key = ANY (ARRAY(SELECT json_array_elements_text(${asJson(':keys')})))
      AND NOT ${mustAvoidRead}
    UNION ALL
    SELECT NULL, NULL, NULL, NULL
    WHERE ${mustAvoidRead}`
  return { sql, parameters: { keys: JSON.stringify(keys) }, repeatable: true }
}

/** Selects `xid` and `server` of the current transaction. */
const transactionStatement: SqlStatement = { sql: `SELECT ${currentTransaction}`, repeatable: true }

/**
 * Selects the `outcome` of a transaction: `committed`, `aborted`, `in progress` or `absent`.
 *
 * Its event proves a commit. Otherwise the server is asked, but after a restart it only knows that the event is absent. The
 * outcome is null if the transaction is too old, or if it wrote no event and the server has restarted.
 */
export function commitProof({ eventId, postgres }: TransactionTrace, schema: string): CommitProof {
  const statement = {
    // If the id counts as committed but the event is not visible, it committed during this statement or is not ours.
    sql: `SELECT CASE
        WHEN EXISTS (SELECT 1 FROM ${quotedSchema(schema)}.events WHERE id = CAST(:id AS uuid)) THEN 'committed'
        WHEN :server <> ${server} THEN CASE WHEN CAST(:id AS uuid) IS NOT NULL THEN 'absent' END
        WHEN CAST(:id AS uuid) IS NULL THEN pg_xact_status(CAST(:xid AS xid8))
        ELSE replace(pg_xact_status(CAST(:xid AS xid8)), 'committed', 'in progress')
      END AS outcome`,
    parameters: { id: eventId ?? null, ...postgres },
    repeatable: true,
  }
  return { statement, byRow: eventId !== undefined }
}
