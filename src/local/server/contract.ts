import type { EngineName } from '../../store/shared/engine-name.js'

/** What a secret holds. */
export interface DatabaseLogin {
  /** The name of the database user. */
  readonly user: string
  /** The user's password. */
  readonly password: string
}

/** The database server behind a local stack. */
export interface LocalDatabaseServer {
  /** The kind of server. */
  readonly engine: EngineName
  /** The address at which it listens. */
  readonly host: string
  /** Its TCP port. */
  readonly port: number
  /** The login that has all privileges. */
  readonly superuser: DatabaseLogin
  /** A connection string for plain SQL clients. */
  url(database: string): string
  /**
   * Returns the database for a service's tables, and the one that the functions log in to, where they may do nothing else. On
   * some servers a schema is a database.
   */
  databases(schema: string): { readonly service: string; readonly functions: string }
  /** Opens connections to a database, and creates it if it is missing. */
  open(database: string): Promise<PlainSql>
  /** Stops the server and removes its temporary directory. A second call has no effect. */
  stop(): Promise<void>
  /** Kills every process of the server at once, as a power failure would. */
  crash(): Promise<void>
  /** Starts it again on the same port and files, ending it first if it runs. */
  restart(): Promise<void>
}

/** A few connections that bypass the Data API, like those of a service in any language. */
export interface PlainSql {
  /** Runs one statement or several, and returns the rows of one. */
  query<Row extends object>(sql: string): Promise<readonly Row[]>
  close(): Promise<void>
}
