import type { DatabaseLogin } from '../../server/contract.js'
import type { Parameter } from './parameters.js'
import type { ResultColumn, TextRow } from './result.js'

export interface DatabaseServer {
  /** The engine defaults to `postgres`. */
  readonly engine?: 'postgres' | 'mysql'
  readonly host: string
  readonly port: number
}

/** A statement with its parameters, as the database's driver takes it. */
export interface BoundStatement {
  readonly text: string
  readonly values: readonly (string | number | boolean | Buffer | null)[]
}

export interface StatementResult {
  readonly updatedRows: number
  /** This is empty if the statement returns no rows. */
  readonly columns: readonly ResultColumn[]
  readonly rows: readonly TextRow[]
  /** The id that an INSERT generated, if the database reports it. */
  readonly generatedId?: string | undefined
}

export interface Connection {
  /** The database's id of the connection, which `cancel` takes. */
  readonly id: number
  /** True once the server or the network has ended it. */
  readonly isBroken: () => boolean
  /** Runs one statement. Throws `DataApiFault`. */
  run(statement: BoundStatement): Promise<StatementResult>
  /** Throws `DataApiFault`. */
  control(sql: 'BEGIN' | 'COMMIT' | 'ROLLBACK'): Promise<void>
  /** `columnMetadata` of an answer: what the driver below the service reports of each column. */
  metadata(result: StatementResult): Promise<readonly unknown[]>
  /** Resets the connection and returns it to the pool, or closes it if it cannot be reset. It never throws. */
  release(): void
  /** Closes it; the server rolls back what was open. */
  destroy(): void
}

/** The database behind the Data API. */
export interface Backend {
  /** Writes the parameters into a statement. Throws `DataApiFault`. */
  bind(sql: string, parameters: readonly Parameter[]): BoundStatement
  endsWithSemicolon(sql: string): boolean
  /** Throws `DataApiFault`: invalid login, no such database, database unavailable. */
  open(login: DatabaseLogin, database: string): Promise<Connection>
  /** Cancels what the connection is running, if it still runs. Never throws. */
  cancel(login: DatabaseLogin, database: string, id: number): Promise<void>
  close(): Promise<void>
}
