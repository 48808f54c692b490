import type { EngineName } from '../../store/shared/engine-name.js'

/** Database credentials. */
export interface DatabaseLogin {
  /** The name of the database user. */
  readonly user: string
  /** The user's password. */
  readonly password: string
}

/**
 * The database server behind a local stack. These are its main members:
 *
 * - `engine`, `host`, `port` and `superuser`: The connection settings.
 * - `url(database)`: Returns a connection string.
 * - `crash()`: Kills all of the server's processes.
 * - `restart()`: Starts the server again with the same port and data.
 *
 * @hidden
 */
export interface LocalDatabaseServer {
  /** The database engine. */
  readonly engine: EngineName
  /** The address that the server listens on. */
  readonly host: string
  /** The server's TCP port. */
  readonly port: number
  /** The credentials for a user with all privileges. */
  readonly superuser: DatabaseLogin
  /** A connection string for plain SQL clients. */
  url(database: string): string
  /**
   * Returns the database for a service's tables and the database that the functions connect to. They differ on MySQL,
   * where the outbox schema is a separate database.
   */
  databases(schema: string): { readonly service: string; readonly functions: string }
  /** Opens a connection pool, creating the database if needed. */
  open(database: string): Promise<PlainSql>
  /** Stops the server and removes its temporary directory. A second call has no effect. */
  stop(): Promise<void>
  /** Kills all of the server's processes immediately to simulate a crash. */
  crash(): Promise<void>
  /** Starts the server again with the same port and data, stopping it first if it's running. */
  restart(): Promise<void>
}

/** A pool of direct connections that bypass the Data API. */
export interface PlainSql {
  /** Runs one or more statements. The returned rows are only meaningful for a single statement. */
  query<Row extends object>(sql: string): Promise<readonly Row[]>
  close(): Promise<void>
}
