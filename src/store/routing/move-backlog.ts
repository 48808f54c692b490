import { randomUUID } from 'node:crypto'
import { deploymentActor } from '../../core/model/backlog.js'
import { deadlineAfter } from '../../core/model/deadline.js'
import { SqlError } from '../../core/model/errors.js'
import type { SqlExecutor, SqlParameter } from '../../core/ports/index.js'
import { engineOf } from '../engine.js'
import { type PagingOptions, queuePages } from '../paging/keyset-pages.js'
import type { MigrationContext } from '../schema/port.js'
import { inPage, type KeysetPage } from '../shared/dialect.js'
import { text } from '../shared/row.js'

export interface BacklogContext extends Omit<MigrationContext, 'database'>, Pick<PagingOptions, 'pageRows'> {
  readonly database: SqlExecutor
}

/** The ids of a batch stand in its entry of the audit log, and a row of the Data API holds 64 KB. */
const BATCH_EVENTS = 500
/** MySQL refreshes its list of transactions only if nobody has read it for 100 ms. */
const POLL_MS = 200
const MAX_TRANSACTION_WAIT_MS = 30_000
/** This much of the deadline is left for the rest of the migration. */
const RESERVE_MS = 10_000

/**
 * Waits for the transactions that are open now, for at most 30 seconds. After a change of the routes, they can still commit
 * events that followed the old ones. It takes no lock, so no writer waits for it.
 */
export async function waitForOpenTransactions(context: BacklogContext): Promise<void> {
  const limit = deadlineAfter(context.clock, Math.min(MAX_TRANSACTION_WAIT_MS, context.deadline.remainingMs() / 2))
  let open = await readOpenTransactions(context)
  while (open.length > 0 && limit.remainingMs() > 0) {
    await context.clock.sleep(POLL_MS)
    const current = new Set(await readOpenTransactions(context))
    open = open.filter((id) => current.has(id))
  }
}

async function readOpenTransactions(context: BacklogContext): Promise<readonly string[]> {
  const { operations } = await engineOf(context.database, context)
  try {
    return (await context.database.execute(operations.openTransactions(), context)).rows.map((row) => text(row, 'id'))
  } catch (error) {
    // A user who may not see other sessions has to wait for the whole time. SQLSTATE class 42 covers missing privileges.
    if (error instanceof SqlError && error.sqlState?.startsWith('42') === true) return ['unknown']
    throw error
  }
}

/**
 * Reroutes the events of one queue to another, and waits for those in flight. Returns false if the time ran out.
 * Both destinations must be paused, because the batches come in no particular order.
 *
 * A reroute also retries a failed event. One that blocks no key therefore stays behind: later events of its key may have been
 * delivered, and only an operator may send it after them.
 */
export async function moveBacklog(context: BacklogContext, from: string, to: string): Promise<boolean> {
  for await (const page of queuePages(context.database, context.schema, context)) {
    if (!(await movePage(context, page, from, to))) return false
  }
  return true
}

async function movePage(context: BacklogContext, page: KeysetPage | undefined, from: string, to: string): Promise<boolean> {
  const { database, schema, clock, deadline, fenced = database } = context
  const { quoted, dialect, operations } = await engineOf(database, context)
  const parameters: Record<string, SqlParameter> = { destination: from }
  const sql = `SELECT ${dialect.asText('q.event_id')} AS id
    FROM ${quoted(schema)}.queue q
    WHERE q.destination = :destination
      AND (q.failed_at IS NULL OR q.ordering_key IS NOT NULL)
      AND ${inPage('q', page, parameters, dialect.queueOrder)}
    LIMIT ${BATCH_EVENTS}`
  const action = { action: 'reroute', maxRows: BATCH_EVENTS, actor: deploymentActor, reason: `Renamed to ${to}` } as const
  do {
    const { rows } = await database.execute({ sql, parameters, repeatable: true }, context)
    if (rows.length === 0) return true
    const filter = { destination: from, to, ids: rows.map((row) => text(row, 'id')) }
    const moved = await operations.apply(fenced, schema, { ...action, filter, request: randomUUID() }, context)
    // Services that name the old destination in their rows may go on writing, so the queue need never be empty.
    if (moved === rows.length && moved < BATCH_EVENTS) return true
    if (moved === 0) await clock.sleep(POLL_MS)
  } while (deadline.remainingMs() > RESERVE_MS)
  return false
}
