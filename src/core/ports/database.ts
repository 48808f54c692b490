import type { Deadline } from '../model/deadline.js'

/** A number must be an integer. Pass a UUID, JSON or a timestamp as a string, and cast it in the SQL. */
export type SqlParameter = string | number | bigint | boolean | null

/** int2 and int4 come as number, int8 as bigint, everything else as string, boolean or null. */
export type SqlValue = string | number | bigint | boolean | null

/** One row, by column name. */
export type SqlRow = Readonly<Record<string, SqlValue>>

/** One statement with its parameters. */
export interface SqlStatement {
  /** The text of a single statement, with parameters written as `:name`. */
  readonly sql: string
  /** The values of the parameters, by name. */
  readonly parameters?: Readonly<Record<string, SqlParameter>> | undefined
  /**
   * True if the statement is idempotent. It is then retried after an ambiguous failure (lost response, timeout, 5xx) until the
   * deadline. Otherwise such a failure is thrown immediately.
   */
  readonly repeatable: boolean
  /** Lets a schema change go on in the database after the Data API has stopped waiting for it. */
  readonly continueAfterTimeout?: boolean | undefined
  /** Lets a statement in a transaction on a direct connection run until the deadline, instead of for at most 45 s. */
  readonly longRunning?: boolean | undefined
  /**
   * The SQL that restores the session settings which a transaction has changed. It is sent before a rollback through the Data API,
   * which may reuse the session. A direct connection is closed instead. By default, nothing is sent.
   */
  readonly resetBy?: string | undefined
}

/** The result of one statement. */
export interface SqlResult<Row = SqlRow> {
  /** The rows that it returned. */
  readonly rows: readonly Row[]
  /** The number of rows that an INSERT, UPDATE or DELETE changed. It is 0 for a SELECT. */
  readonly updatedRows: number
  /** True if the statement was retried and an earlier attempt may also have run. */
  readonly repeated: boolean
}

export interface SqlCallOptions {
  /** No attempt or wait starts after this deadline. By default, the executor's own timeout applies. */
  readonly deadline?: Deadline | undefined
}

/** Runs single statements, each in its own transaction. Throws `SqlError`. */
export interface SqlExecutor {
  /** Runs one statement, and returns its result. */
  execute(statement: SqlStatement, options?: SqlCallOptions): Promise<SqlResult>
  /** Returns the result of `SELECT version()`, which is cached for the connection. */
  serverVersion(options?: SqlCallOptions): Promise<string>
}

/** Represents an open transaction. Its calls run in sequence, never concurrently. */
export interface SqlTransaction extends SqlExecutor {
  /** Throws `SqlError` of kind `ambiguous` if it cannot be known whether the commit happened. */
  commit(options?: SqlCallOptions): Promise<void>
  /** Rolls back. It never throws, because the server also rolls back a transaction that was lost. */
  rollback(): Promise<void>
}

/** Determines whether a transaction committed after the response to its commit was lost. */
export interface CommitProof {
  /**
   * This SELECT returns a row only if the transaction committed, unless the row has a column `outcome`:
   * - `committed` proves the commit.
   * - `aborted` proves that there will never be one.
   * - `in progress` is polled for up to 10 s.
   * - `absent` proves that there was no commit in the last 60 s.
   */
  readonly statement: SqlStatement
  /** True if the proof is a stored row. Otherwise it is the transaction id, which a restarted server may forget. */
  readonly byRow: boolean
}

export interface SqlDatabase extends SqlExecutor {
  begin(options?: SqlCallOptions): Promise<SqlTransaction>
}
