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

export interface InsertResult {
  /** False if the event was recorded before. */
  readonly isNew: boolean
  /** Identifies this session to `endOtherSession`, so that no further statement needs to ask. */
  readonly sessionId: string | undefined
}

/**
 * `terminate` ends a session. `abort` leaves it open, in a failed transaction that refuses statements until it is rolled back.
 * MySQL has no such state, and always terminates.
 */
export type SessionEnd = 'terminate' | 'abort'

/** A session that has not answered its `endStatements`. */
export interface BusySession {
  readonly id: string
  readonly how: SessionEnd
  /** When those statements were sent, by `Date.now()`. */
  readonly askedAtMs: number
}

export interface PruneBatch {
  readonly olderThanDays: number
  /** Maximum number of records to delete. */
  readonly limit: number
  /** Leaves the records that another transaction has locked, instead of waiting for it. */
  readonly skipsLocked?: boolean
  /**
   * Allows the store to skip records that expired more than this many seconds ago. PostgreSQL would otherwise read the index
   * entries of every record pruned since the last vacuum. MySQL purges those entries continuously, so it ignores this.
   */
  readonly lookBackSeconds?: number | undefined
}

/** The inbox's SQL for one database engine. Each `run` executes in the consumer's open transaction. */
export interface InboxStore {
  /**
   * Records an event. Waits for another open transaction that has recorded it, and fails after `maxWaitMs` unless the store has
   * `awaitRecord`.
   */
  insert(run: Run, record: InboxRecord, capabilities: InboxCapabilities, maxWaitMs?: number): Promise<InsertResult>
  /** Waits until no other transaction holds the record, and fails after `maxWaitMs`. It needs a transaction of its own. */
  readonly awaitRecord?: (run: Run, record: InboxRecord, maxWaitMs?: number) => Promise<void>
  /** These roll the transaction back, and leave its session unable to run a statement. The last one fails. */
  endStatements(how: SessionEnd): readonly string[]
  /** Interrupts another session of the same user, unless it has moved on to other work. That needs no permission. */
  endOtherSession(run: Run, session: BusySession): Promise<void>
  /** Returns whether a record that this transaction inserted has survived, which it has not after a rollback. */
  isStillRecorded(run: Run, record: InboxRecord): Promise<boolean>
  /** Builds the statement that selects `columns` of a record. */
  selectStatement(record: InboxRecord, columns: string): SqlStatement
  /** Builds a query that finds a record only if this call inserted it. PostgreSQL's table does not say who did. */
  readonly ownRecordStatement?: (record: InboxRecord) => SqlStatement
  /** Returns whether the unnamed inbox has been migrated to have `queue_arn`, and this user may write and read it. */
  canStoreQueue(run: Run, schema: string): Promise<boolean>
  /** Deletes the oldest records, and returns their number. */
  prune(run: Run, scope: InboxScope, batch: PruneBatch): Promise<number>
}
