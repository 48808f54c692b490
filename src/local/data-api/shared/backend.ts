import type { DatabaseLogin } from '../../server/contract.js'
import type { Parameter } from './parameters.js'
import type { ResultColumn, TextRow } from './result.js'

export interface DatabaseServer {
  /** The engine defaults to `postgres`. */
  readonly engine?: 'postgres' | 'mysql'
  readonly host: string
  readonly port: number
}

/** A statement and its parameters, in the format that the database driver expects. */
export interface BoundStatement {
  readonly text: string
  readonly values: readonly (string | number | boolean | Buffer | null)[]
}

export interface StatementResult {
  readonly updatedRows: number
  /** Empty if the statement doesn't produce a result set. */
  readonly columns: readonly ResultColumn[]
  readonly rows: readonly TextRow[]
  /** The id that an INSERT generated, if the database reports it. */
  readonly generatedId?: string | undefined
}

export interface Connection {
  /** The server's connection ID, to pass to `cancel`. */
  readonly id: number
  /** Returns whether the connection was closed by the server or a network failure. */
  readonly isBroken: () => boolean
  /** Runs one statement. Throws `DataApiFault`. */
  run(statement: BoundStatement): Promise<StatementResult>
  /** Runs a transaction control statement. Throws `DataApiFault`. */
  control(sql: 'BEGIN' | 'COMMIT' | 'ROLLBACK'): Promise<void>
  /** Builds a response's `columnMetadata` to match what the Data API's JDBC driver reports. */
  metadata(result: StatementResult): Promise<readonly unknown[]>
  /** Resets the connection and returns it to the pool, or closes it if it cannot be reset. It never throws. */
  release(): void
  /** Closes the connection, which rolls back any open transaction. */
  destroy(): void
}

/** The database behind the Data API. */
export interface Backend {
  /** Binds parameters to a statement. Throws `DataApiFault`. */
  bind(sql: string, parameters: readonly Parameter[]): BoundStatement
  endsWithSemicolon(sql: string): boolean
  /** Throws `DataApiFault` if the credentials are invalid or the database is missing or unavailable. */
  open(login: DatabaseLogin, database: string): Promise<Connection>
  /** Cancels the connection's current statement, if any. Never throws. */
  cancel(login: DatabaseLogin, database: string, id: number): Promise<void>
  close(): Promise<void>
}
