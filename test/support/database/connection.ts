import pg from 'pg'
import type { SqlExecutor, SqlRow } from '../../../src/core/ports/index.js'
import { SqlError } from '../../../src/core/model/errors.js'

/** The fragments of a test's SQL that differ between the engines. */
export interface SqlDialect {
  readonly now: string
  /** A time span. */
  ms(count: number): string
  /** Whole seconds from now until the timestamp in a column. */
  secondsUntil(column: string): string
  /** One row for each claim that waits in the database. */
  readonly waiting: string
  /** One row if the session $1 waits for a lock. */
  readonly lockWait: string
  /** The polling interval for `lockWait`. MySQL returns cached results if polled more often than every 100 ms. */
  readonly lockWaitEveryMs: number
  readonly backend: string
  /** Selects the `id` and `destination` of each leased event. */
  readonly held: string
  /** Selects the `id` and `action` of each event that an operator changed. */
  readonly acted: string
  /** Extracts a string from a JSON column. */
  part(column: string, name: string): string
  readonly random: string
}

/** A connection or pool. Queries use `$1`, `$2` and so on as placeholders for `values`. */
export interface TestConnection {
  readonly executor: SqlExecutor
  readonly dialect: SqlDialect
  readonly query: <Row = Record<string, unknown>>(sql: string, values?: readonly unknown[]) => Promise<Row[]>
}

/** A service's own connection. */
export interface ServiceConnection {
  query(sql: string): Promise<unknown>
  /** If `broken` is true, the connection is closed instead of reused. */
  end(broken: boolean): void
}

export interface Connections {
  readonly connect: () => Promise<ServiceConnection>
  readonly own: () => Promise<TestConnection & { readonly end: () => Promise<unknown> }>
}

const types: pg.CustomTypesConfig = {
  getTypeParser: (oid, format) =>
    oid === pg.types.builtins.INT8 ? BigInt : (pg.types.getTypeParser(oid, format) as (text: string) => unknown),
}

/** Runs statements like the Data API, with named parameters and one transaction per statement. */
export function executorOn(pool: Pick<pg.Pool, 'query'>): SqlExecutor {
  return {
    serverVersion: () => Promise.resolve('PostgreSQL'),
    async execute({ sql, parameters = {} }) {
      const names: string[] = []
      const text = sql.replace(/(?<!:):([a-z_][a-z_\d]*)/g, (_, name: string) => {
        if (!names.includes(name)) {
          names.push(name)
        }
        return `$${names.indexOf(name) + 1}`
      })
      try {
        const result = await pool.query<SqlRow>({ text, values: names.map((name) => parameters[name]), types })
        return { rows: result.rows, updatedRows: result.rowCount ?? 0, repeated: false }
      } catch (cause) {
        const sqlState = (cause as { readonly code?: string }).code
        throw new SqlError('permanent', (cause as Error).message, { errorName: 'DatabaseError', sqlState, cause })
      }
    },
  }
}

export function postgresConnection(connection: Pick<pg.Pool, 'query'>): TestConnection {
  return {
    executor: executorOn(connection),
    dialect: {
      now: 'now()',
      // PostgreSQL 13 limits each field of an interval to 32 bits, which is 24 days in milliseconds.
      ms: (count) => `interval '${count / 1000} seconds'`,
      secondsUntil: (column) => `round(extract(epoch FROM ${column} - now()))::int`,
      waiting: `SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'`,
      lockWait: `SELECT 1 FROM pg_stat_activity WHERE pid = $1 AND wait_event_type = 'Lock'`,
      lockWaitEveryMs: 5,
      backend: 'pg_backend_pid()',
      held: 'SELECT unnest(l.events) AS id, l.destination FROM outbox.leases l WHERE l.until > clock_timestamp()',
      acted: 'SELECT unnest(a.event_ids) AS id, a.action FROM outbox.audit a',
      part: (column, name) => `${column} ->> '${name}'`,
      random: 'random()',
    },
    query: async (text, values = []) => (await connection.query({ text, values: [...values] })).rows as never,
  }
}
