// The Data API commits whatever is left of a transaction and reports success, even if the database aborted it or an
// `outbox.write` failed. The clients therefore remember these failures and fail the commit themselves.
import { SqlError } from '../../core/model/errors.js'
import { processWide } from '../../platform/process-wide.js'
import { toTransactionLostError } from '../shared/transaction.js'
import { setsSavepoint, undoesChanges } from './statement-kind.js'

/** After a deadlock or an Aurora transaction timeout, MySQL has rolled back the whole transaction. */
const MYSQL_ROLLBACK_ERRORS: readonly (number | undefined)[] = [1213, 63952]
/** Bounds memory use if transactions are never ended, or are ended by a client that we don't see. */
const MAX_TRANSACTIONS = 10_000

/** Wraps the error because user code can throw any value, including undefined. */
interface Block {
  readonly error: unknown
}

/** Tracks whether one transaction may still commit. */
export class CommitBlocker {
  /** Whether the client that began the transaction calls `findBlock` before it commits. */
  readonly isEnforced: boolean
  /** Set after `createRdsDataClient()` rolls back instead of committing. */
  wasRolledBackAtCommit = false
  /** Cleared by a rollback to a savepoint. */
  #unfinishedWork: Block | undefined
  /** Cleared by any successful statement because an aborted PostgreSQL transaction accepts only a rollback. */
  #failedStatement: Block | undefined
  #mysqlRollback: Block | undefined

  constructor({ isEnforced }: { readonly isEnforced: boolean }) {
    this.isEnforced = isEnforced
  }

  /** Returns the error that a commit must throw, if any. */
  findBlock(): Block | undefined {
    return this.#mysqlRollback ?? this.#unfinishedWork ?? this.#failedStatement
  }

  /** Makes the commit throw `error` unless the caller first rolls back to an existing savepoint. */
  block(error: unknown): void {
    this.#unfinishedWork ??= { error }
  }

  /** Throws if a statement must not be sent. */
  checkStatement(sql: string): void {
    // The statement would autocommit.
    if (this.#mysqlRollback !== undefined) {
      throw this.#mysqlRollback.error
    }
    // Rolling back to this savepoint would clear the block without undoing the work.
    if (this.#unfinishedWork !== undefined && setsSavepoint(sql)) {
      throw this.#unfinishedWork.error
    }
  }

  /** Sends a statement and records its effect on the transaction. `classify` converts an SDK error to a `SqlError`. */
  async watch<Result>(
    sql: string,
    send: () => Promise<Result>,
    classify?: (error: unknown) => SqlError,
  ): Promise<Result> {
    // If calls overlap, a late response says nothing about the failures that were recorded in the meantime.
    const earlierWork = this.#unfinishedWork
    const earlierStatement = this.#failedStatement

    try {
      const result = await send()
      if (this.#failedStatement === earlierStatement) {
        this.#failedStatement = undefined
      }
      if (earlierWork !== undefined && this.#unfinishedWork === earlierWork && undoesChanges(sql)) {
        this.#unfinishedWork = undefined
      }
      return result
    } catch (error) {
      const failure = classify?.(error) ?? error
      if (failure instanceof SqlError) {
        this.#noteFailure(sql, failure)
      }
      throw error
    }
  }

  #noteFailure(sql: string, failure: SqlError): void {
    const { kind, sqlState, errorNumber } = failure
    const error = toTransactionLostError(failure, "the transaction can't commit because a statement failed")
    const isPostgresError = sqlState !== undefined && (errorNumber ?? 0) === 0

    if (MYSQL_ROLLBACK_ERRORS.includes(errorNumber)) {
      this.#mysqlRollback ??= { error }
    } else if (kind === 'ambiguous' || isPostgresError) {
      // Without a response, assume that the statement failed. Keep the first error because later ones result from it.
      this.#failedStatement = { error: this.#failedStatement?.error ?? error }
    }

    // The work that the caller meant to undo might still be part of the transaction.
    if ((kind === 'not-executed' || kind === 'ambiguous') && undoesChanges(sql)) {
      this.block(error)
    }
  }
}

/** Keyed by transaction ID because multiple clients, even from different copies of this package, can share one. */
const blockers = processWide('commit-blockers', () => new Map<string, CommitBlocker>())

export const findSharedBlocker = (transactionId: string): CommitBlocker | undefined => blockers.get(transactionId)

export function shareBlocker(transactionId: string, blocker: CommitBlocker): CommitBlocker {
  blockers.set(transactionId, blocker)

  const [oldestId] = blockers.keys()
  if (blockers.size > MAX_TRANSACTIONS && oldestId !== undefined) {
    blockers.delete(oldestId)
  }
  return blocker
}

export function forgetBlocker(transactionId: string): void {
  blockers.delete(transactionId)
}
