// The Data API doesn't report that a statement ended its transaction, so we infer it from the SQL. Statements are sent
// unchanged because rejecting them or translating them to savepoints would break helpers that commit last.
import { SqlError } from '../../core/model/errors.js'
import type { SqlCallOptions } from '../../core/ports/index.js'
import type { Connection } from './connection.js'
import { type AffectedEngines, RestartTracker } from './restarts.js'
import { affectsOnlySession, findTransactionControl, type TransactionControl } from './statement-kind.js'

/** A call to `commit` that failed after it was sent, so it might have taken effect. */
interface FailedCommit {
  readonly error: SqlError
  readonly sentAtMs: number
}

/** Tracks whether a transaction's user ended it before its owner did. A rollback then can't undo all of its changes. */
export class EarlyEndTracker {
  wasCommitCalled = false
  failedCommit: FailedCommit | undefined
  /** Whether another client might have sent statements that this tracker hasn't seen. */
  isShared = false

  readonly #connection: Connection
  readonly #restarts = new RestartTracker()
  #end: AffectedEngines = 'none'
  #wasLastCallCommit = false
  #mightHaveWork = false
  #hasChanges = false
  #hadChangesAtBegin = false

  constructor(connection: Connection) {
    this.#connection = connection
  }

  /**
   * Returns an error if the statement undid more than its sender intended. PostgreSQL ignores a nested `BEGIN`, so the
   * matching `ROLLBACK` also discards the changes before it.
   */
  async noteSuccess(sql: string, hasChangedRows: boolean, options?: SqlCallOptions): Promise<SqlError | undefined> {
    const control = findTransactionControl(sql)
    const isNestedRollback = control === 'rollback' && this.#hadChangesAtBegin && this.#end !== 'on-any-engine'
    if (isNestedRollback && (await this.#isPostgres(options))) {
      // Also warn because another client that commits this transaction might never see the error.
      this.#connection.onProblem?.('early-end')
      const message = 'ROLLBACK also discarded the changes made before the nested BEGIN: use a savepoint instead'
      return new SqlError('permanent', message, { errorName: 'TransactionOver' })
    }

    this.#hadChangesAtBegin ||= control === 'begin' && this.#hasChanges
    this.#hasChanges ||= hasChangedRows
    this.#noteStatement(sql, control)
    return undefined
  }

  /** A `COMMIT` can succeed although its response is lost, and MySQL commits before it tries to run DDL. */
  noteFailure(sql: string, { kind }: SqlError): void {
    const control = findTransactionControl(sql)
    const wasCommitRejected = control === 'commit' && (kind === 'rolled-back' || kind === 'permanent')
    if (control !== 'rollback' && !wasCommitRejected) {
      this.#noteStatement(sql, control)
    }
  }

  noteConfirmedCommit(): void {
    this.#end = 'on-any-engine'
    this.#wasLastCallCommit = true
    this.#restarts.noteStatement('COMMIT', 'commit', undefined)
  }

  /** Returns whether the transaction ended early in a way that might have committed work. */
  async preventsRetry(): Promise<boolean> {
    const hasEnded = await this.#affectsEngine(this.#end)
    return hasEnded && (this.isShared || (await this.#affectsEngine(this.#restarts.retryRisk)))
  }

  /**
   * Returns whether statements followed an early end. An earlier row then proves nothing about their commit because the
   * end has already committed or discarded that row.
   */
  async hasLaterWork(): Promise<boolean> {
    return !this.#wasLastCallCommit && (await this.#affectsEngine(this.#end))
  }

  #noteStatement(sql: string, control: TransactionControl | undefined): void {
    const dialect = this.#connection.findDialect()
    this.#restarts.noteStatement(sql, control, dialect)

    // Before any work, MySQL's BEGIN has nothing to commit and starts an equivalent transaction.
    const commitsOnMysql = control === 'mysql-commit' || (control === 'begin' && this.#mightHaveWork)
    if (control === 'commit' || control === 'rollback') {
      this.#end = 'on-any-engine'
    } else if (commitsOnMysql && this.#end === 'none') {
      this.#end = 'only-on-mysql'
    }
    this.#wasLastCallCommit = control === 'commit'
    const isWork = control === undefined || control === 'mysql-commit'
    this.#mightHaveWork ||= isWork && !affectsOnlySession(sql, dialect)

    // Restarting an empty transaction, for example to change its isolation level, leaves nothing to apply twice.
    if (!this.#mightHaveWork && !this.isShared) {
      if (control === 'begin') {
        this.#end = 'none'
      }
      return
    }

    // Don't query the version just for a warning. It's known once the client has written an event or an inbox record.
    if (this.#end === 'on-any-engine' || (this.#end === 'only-on-mysql' && dialect === 'mysql')) {
      this.#connection.onProblem?.('early-end')
    }
  }

  /** Assumes MySQL if the engine can't be determined, which disables retries. */
  async #affectsEngine(engines: AffectedEngines): Promise<boolean> {
    return engines === 'only-on-mysql' ? !(await this.#isPostgres()) : engines === 'on-any-engine'
  }

  async #isPostgres(options?: SqlCallOptions): Promise<boolean> {
    return /^PostgreSQL/i.test(await this.#connection.serverVersion(options).catch(() => ''))
  }
}
