import type { SqlCallOptions, SqlExecutor } from '../../core/ports/index.js'
import { resolveEngine } from '../engine.js'
import type { Repair } from '../shared/engine-port.js'
import { executeReadCommitted } from '../shared/read-committed.js'
import { boolean, integer, integerOrNull, single, text, textOrNull } from '../shared/row.js'
import { countInPages, type PagingOptions } from '../paging/keyset-pages.js'

/** Describes the health of the queue's tables. */
export interface QueueHealth {
  /** Whether the `enqueue` trigger is enabled. If it isn't, new events aren't queued. */
  readonly triggerOn: boolean
  /** Number of queue rows that refer to a manually deleted event. Null if row-level security may just hide them. */
  readonly orphans: number | null
  /** The age of the oldest open transaction. Vacuum can't reclaim rows deleted after it started. */
  readonly oldestTransactionSeconds: number
  /** Estimated number of dead rows in `queue`. */
  readonly deadRows: number
}

/** Describes the database user of a connection. */
export interface DatabaseLogin {
  readonly user: string
  /** MySQL only. The host part of the account name. */
  readonly host?: string
  /** The outbox roles that the user inherits privileges from. */
  readonly roles: readonly string[]
  /** Whether the user has an operator's privileges on this outbox, through a role or as its owner. */
  readonly mayOperate: boolean
}

export interface RepairPage {
  /** The cursor of the next page. It is null after the last page. */
  readonly nextAfter: string | null
  /** Number of events on this page that are in no queue and have no receipt. */
  readonly lost: number
}

export async function readQueueHealth(
  executor: SqlExecutor,
  schema: string,
  options?: PagingOptions,
): Promise<QueueHealth> {
  const { reports, quoted, dialect, migration } = await resolveEngine(executor, options)
  const row = single((await executor.execute(reports.health(schema), options)).rows)

  const isOrphan = dialect.notExists(`${quoted(schema)}.events e WHERE e.id = q.event_id`)
  const counts = await countInPages(executor, schema, isOrphan, options)
  const orphans = [...counts.values()].reduce((sum, events) => sum + events, 0)
  const mayBeHidden = orphans > 0 && (await migration.hasRowSecurity?.(executor, `${quoted(schema)}.events`, options))

  return {
    triggerOn: boolean(row, 'trigger_on'),
    orphans: mayBeHidden === true ? null : orphans,
    oldestTransactionSeconds: (integerOrNull(row, 'oldest_transaction_ms') ?? 0) / 1000,
    deadRows: integer(row, 'dead_rows'),
  }
}

/** Reads the current database user and its permissions on the outbox. */
export async function readLogin(
  executor: SqlExecutor,
  schema: string,
  options?: SqlCallOptions,
): Promise<DatabaseLogin> {
  const { migration } = await resolveEngine(executor, options)
  const row = single((await executor.execute(migration.login(schema), options)).rows)
  return {
    user: text(row, 'name'),
    ...('host' in row && { host: text(row, 'host') }),
    roles: JSON.parse(text(row, 'roles')) as string[],
    mayOperate: boolean(row, 'may_operate'),
  }
}

/**
 * Examines one page of events for those that were written while the trigger was disabled, and queues them. If `repair`
 * is null, it only counts them. The first page has `after: null`.
 *
 * @example
 * await repairPage(database, 'outbox', { after: null, scan: 1000 }, null)
 */
export async function repairPage(
  executor: SqlExecutor,
  schema: string,
  page: { readonly after: string | null; readonly scan: number },
  repair: Repair | null,
  options?: SqlCallOptions,
): Promise<RepairPage> {
  const { operations } = await resolveEngine(executor, options)
  const row = single((await executeReadCommitted(executor, operations.repair(schema, page, repair), options)).rows)
  return { nextAfter: textOrNull(row, 'next_after'), lost: integer(row, 'lost') }
}

/** Reads the database clock so that ages don't depend on the operator's local clock. */
export async function readDatabaseNowMs(executor: SqlExecutor, options?: SqlCallOptions): Promise<number> {
  const { reports } = await resolveEngine(executor, options)
  return integer(single((await executor.execute(reports.now(), options)).rows), 'now_ms')
}
