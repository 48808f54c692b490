import type { SqlStatement } from '../../core/ports/index.js'
import type { Run } from './writing-port.js'

/** Identifies the records of one consumer. */
export interface InboxScope {
  readonly schema: string
  /** Undefined selects the unnamed inbox, which has a table of its own. */
  readonly consumer: string | undefined
}

/** The record that a consumer has handled an event. */
export interface InboxRecord extends InboxScope {
  readonly eventId: string
  /** Empty, unless the event is replayed to take effect again. */
  readonly replayId: string
  /** Unique to each insert, so that an insert that a proxy sends twice recognises its own row. */
  readonly callId: string
  /** The queue that delivered the event. Only the unnamed inbox stores it, and only if `canStoreQueue` is true. */
  readonly queueArn: string | undefined
}

/** What one inbox has found out about its database. A store fills it in, so that it need not ask for each event. */
export interface InboxCapabilities {
  /** Whether this user can call PostgreSQL's `inbox_mark_call`, which an inbox lacks until it is migrated. */
  canMarkCall?: boolean | undefined
}

export interface PruneBatch {
  readonly olderThanDays: number
  /** Maximum number of records to delete. */
  readonly limit: number
}

/** The inbox's SQL for one database engine. Each `run` executes in the consumer's open transaction. */
export interface InboxStore {
  /**
   * Returns false if the event was recorded before. Waits for another open transaction that has recorded it, and fails after
   * `maxWaitMs` unless the store has `awaitRecord`.
   */
  insert(run: Run, record: InboxRecord, capabilities: InboxCapabilities, maxWaitMs?: number): Promise<boolean>
  /** Waits until no other transaction holds the record, and fails after `maxWaitMs`. It needs a transaction of its own. */
  readonly awaitRecord?: (run: Run, record: InboxRecord, maxWaitMs?: number) => Promise<void>
  /** These roll the transaction back, and leave its session unable to run a statement. The last one fails. */
  readonly abortStatements: readonly string[]
  /** Returns whether a record that this transaction inserted has survived, which it has not after a rollback. */
  isStillRecorded(run: Run, record: InboxRecord): Promise<boolean>
  /** Builds the statement that selects `columns` of a record. */
  selectStatement(record: InboxRecord, columns: string): SqlStatement
  /** Returns whether the unnamed inbox has been migrated to have `queue_arn`, and this user may write and read it. */
  canStoreQueue(run: Run, schema: string): Promise<boolean>
  /** Deletes the oldest records, and returns their number. */
  prune(run: Run, scope: InboxScope, batch: PruneBatch): Promise<number>
}
