import { randomUUID } from 'node:crypto'
import { deploymentActor } from '../../core/model/backlog.js'
import { SqlError } from '../../core/model/errors.js'
import type { SqlExecutor, SqlParameter } from '../../core/ports/index.js'
import { deadlineAfter } from '../../platform/deadline.js'
import { resolveEngine } from '../engine.js'
import { type PagingOptions, paginateQueue } from '../paging/keyset-pages.js'
import type { MigrationContext } from '../schema/port.js'
import { inPage, type KeysetPage } from '../shared/dialect.js'
import { text } from '../shared/row.js'

export interface BacklogContext extends Omit<MigrationContext, 'database'>, Pick<PagingOptions, 'pageRows'> {
  readonly database: SqlExecutor
}

/** Each batch's IDs are stored in its audit entry, which must fit the Data API's 64 KB row limit. */
const BATCH_EVENTS = 500
/**
 * The polling interval. It must exceed 100 ms because MySQL doesn't refresh its transaction list if it's read more
 * often.
 */
const POLL_MS = 200
const MAX_TRANSACTION_WAIT_MS = 30_000
/** Stop moving events this long before the deadline to leave time for the rest of the migration. */
const RESERVE_MS = 10_000

/**
 * Waits up to 30 seconds for currently open transactions, which can still commit events using the old routes after a
 * route change. This doesn't take any locks, so it never blocks writers.
 */
export async function waitForOpenTransactions(context: BacklogContext): Promise<void> {
  const waitDeadline = deadlineAfter(
    context.clock,
    Math.min(MAX_TRANSACTION_WAIT_MS, context.deadline.remainingMs() / 2),
  )
  let openIds = await readOpenTransactions(context)
  while (openIds.length > 0 && waitDeadline.remainingMs() > 0) {
    await context.clock.sleep(POLL_MS)
    const current = new Set(await readOpenTransactions(context))
    openIds = openIds.filter((id) => current.has(id))
  }
}

async function readOpenTransactions(context: BacklogContext): Promise<readonly string[]> {
  const { operations } = await resolveEngine(context.database, context)
  try {
    return (await context.database.execute(operations.openTransactions(), context)).rows.map((row) => text(row, 'id'))
  } catch (error) {
    // If the user can't see other sessions, wait for the full duration. SQLSTATE class 42 includes permission errors.
    if (error instanceof SqlError && error.sqlState?.startsWith('42') === true) {
      return ['unknown']
    }
    throw error
  }
}

/**
 * Reroutes all events from one queue to another, waiting for in-flight events. Returns false on timeout. Both
 * destinations must be paused because the batches are unordered.
 *
 * Rerouting also retries failed events, so we skip failed events that aren't blocking a key. Later events with the same
 * key may already have been delivered, and only an operator can decide to send an event out of order.
 */
export async function moveBacklog(context: BacklogContext, from: string, to: string): Promise<boolean> {
  for await (const page of paginateQueue(context.database, context.schema, context)) {
    if (!(await movePage(context, page, from, to))) {
      return false
    }
  }
  return true
}

async function movePage(
  context: BacklogContext,
  page: KeysetPage | undefined,
  from: string,
  to: string,
): Promise<boolean> {
  const { database, schema, clock, deadline, fenced = database } = context
  const { quoted, dialect, operations } = await resolveEngine(database, context)
  const parameters: Record<string, SqlParameter> = { destination: from }
  const sql = `SELECT ${dialect.asText('q.event_id')} AS id
    FROM ${quoted(schema)}.queue q
    WHERE q.destination = :destination
      AND (q.failed_at IS NULL OR q.ordering_key IS NOT NULL)
      AND ${inPage('q', page, parameters, dialect.queueOrder)}
    LIMIT ${BATCH_EVENTS}`
  const action = {
    action: 'reroute',
    maxRows: BATCH_EVENTS,
    actor: deploymentActor,
    reason: `Renamed to ${to}`,
  } as const

  do {
    const { rows } = await database.execute({ sql, parameters, repeatable: true }, context)
    if (rows.length === 0) {
      return true
    }

    const filter = { destination: from, to, ids: rows.map((row) => text(row, 'id')) }
    const movedCount = await operations.apply(fenced, schema, { ...action, filter, request: randomUUID() }, context)
    // Don't wait for an empty queue because services that specify the old destination explicitly may keep writing to
    // it.
    if (movedCount === rows.length && movedCount < BATCH_EVENTS) {
      return true
    }
    if (movedCount === 0) {
      await clock.sleep(POLL_MS)
    }
  } while (deadline.remainingMs() > RESERVE_MS)

  return false
}
