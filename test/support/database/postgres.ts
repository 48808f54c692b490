import { randomUUID } from 'node:crypto'
import pg from 'pg'
import { afterAll, inject } from 'vitest'

export interface FreshDatabase {
  readonly name: string
  /** Returns the connection string for a user, which defaults to the superuser. */
  readonly url: (user?: string) => string
  /** Runs a statement as the superuser and returns its rows. */
  readonly query: <Row extends pg.QueryResultRow = pg.QueryResultRow>(
    sql: string,
    values?: readonly unknown[],
  ) => Promise<Row[]>
  /** Opens a dedicated connection that closes when the database is dropped. */
  connect(user?: string): Promise<pg.Client>
  /** Closes all connections and drops the database. Called automatically after the file's last test. */
  drop(): Promise<void>
}

/**
 * Creates an empty database that's dropped after the file's last test. Call this at the top level or in `beforeAll`.
 * `name` is a prefix that helps with debugging. `server` is a superuser's connection string and defaults to the shared
 * server. Roles are shared by all databases on a server. `options` is appended to `CREATE DATABASE`.
 */
export async function freshDatabase(
  name = 'test',
  server = inject('postgresUrl'),
  options = '',
): Promise<FreshDatabase> {
  const database = `${name.toLowerCase().replaceAll(/\W/g, '_')}_${randomUUID().slice(0, 8)}`
  await runOnNewConnection(server, `CREATE DATABASE ${database} ${options}`)

  const url = (user = 'postgres') => {
    const databaseUrl = new URL(server)
    databaseUrl.username = user
    databaseUrl.pathname = database
    return databaseUrl.href
  }

  const pool = new pg.Pool({ connectionString: url(), max: 5 })
  const clients = new Set<pg.Client>()
  // Without a listener, a connection that the server closes would cause an uncaught error.
  pool.on('error', () => undefined)

  let dropped: Promise<void> | undefined
  const drop = async () => {
    await Promise.all([pool.end(), ...[...clients].map((client) => client.end())])
    await runOnNewConnection(server, `DROP DATABASE IF EXISTS ${database} WITH (FORCE)`)
  }

  const handle: FreshDatabase = {
    name: database,
    url,
    query: async <Row extends pg.QueryResultRow>(sql: string, values: readonly unknown[] = []) =>
      (await pool.query<Row>(sql, [...values])).rows,
    connect: async (user) => {
      const client = new pg.Client({ connectionString: url(user) })
      client.on('error', () => undefined)
      await client.connect()
      clients.add(client)
      return client
    },
    drop: () => (dropped ??= drop()),
  }
  afterAll(() => handle.drop())
  return handle
}

async function runOnNewConnection(url: string, sql: string): Promise<void> {
  const client = new pg.Client({ connectionString: url })
  await client.connect()
  try {
    await client.query(sql)
  } finally {
    await client.end()
  }
}

/** Returns the sessions of this database that are in `pg_sleep`. */
export const sleepingSessions = (database: FreshDatabase): Promise<unknown[]> =>
  database.query(`SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'`)
