import pg from 'pg'
import { afterAll } from 'vitest'
import { waitFor } from '../../../scripts/support/poll.js'
import { schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { freshDatabase, type FreshDatabase } from './postgres.js'
import { blocksBelow } from '../commands/manual-steps.js'

/** A dedicated connection with separate transactions and cached plans. Parses bigint values as numbers. */
export interface Session {
  readonly client: pg.Client
  query<Row extends pg.QueryResultRow = Record<string, unknown>>(
    sql: string,
    values?: readonly unknown[],
  ): Promise<Row[]>
  /** The first column of the first row. */
  one<Value>(sql: string, values?: readonly unknown[]): Promise<Value>
}

const types: pg.CustomTypesConfig = {
  getTypeParser: (oid, format) =>
    oid === pg.types.builtins.INT8 ? Number : (pg.types.getTypeParser(oid, format) as (text: string) => unknown),
}

export async function connect(url: string): Promise<Session> {
  const client = new pg.Client({ connectionString: url, types })
  client.on('error', () => undefined)
  await client.connect()
  const query = async <Row extends pg.QueryResultRow>(sql: string, values?: readonly unknown[]) =>
    (await client.query<Row>(sql, values === undefined ? undefined : [...values])).rows
  return {
    client,
    query,
    one: async <Value>(sql: string, values?: readonly unknown[]) =>
      Object.values((await query(sql, values))[0] ?? {})[0] as Value,
  }
}

export interface OutboxDatabase extends FreshDatabase {
  open(user?: string): Promise<Session>
}

/** Creates a database with an outbox that routes all events to `q`. It's dropped after the test file. */
export async function outboxDatabase(name: string, server?: string): Promise<OutboxDatabase> {
  const database = await freshDatabase(name, server)
  await database.query(schemaSql({ schema: 'outbox' }))
  await database.query(
    `SELECT outbox.configure('[{"name": "q"}]', '[{"eventType": "%", "to": ["q"], "skips": false}]')`,
  )
  const sessions: Session[] = []
  afterAll(() => Promise.all(sessions.map(({ client }) => client.end())))
  return {
    ...database,
    open: async (user) => {
      const session = await connect(database.url(user))
      sessions.push(session)
      return session
    },
  }
}

/** Removes all events and resumes all destinations, keeping the routes. */
export async function emptyOutbox(session: Session): Promise<void> {
  await session.query(
    'TRUNCATE outbox.events, outbox.queue, outbox.leases, outbox.receipts, outbox.audit, outbox.passes',
  )
  await session.query(`UPDATE outbox.destinations SET paused_until = '-infinity', failures = 0, accepted_at = NULL`)
}

/** Inserts `count` events, numbered `i` from `from`; the options are SQL expressions that may use `i`. */
export async function add(
  session: Session,
  count: number,
  options: {
    key?: string
    type?: string
    payload?: string
    from?: number
    columns?: Readonly<Record<string, string>>
  } = {},
): Promise<void> {
  const { key = 'NULL', type = 't', payload = `'{"i":' || i || '}'`, from = 1, columns = {} } = options
  const extra = (parts: readonly string[]) => parts.map((part) => `, ${part}`).join('')
  await session.query(
    `INSERT INTO outbox.events (event_type, payload, ordering_key${extra(Object.keys(columns))})
     SELECT '${type}', ${payload}, ${key}${extra(Object.values(columns))} FROM generate_series(${from}, ${from + count - 1}) i`,
  )
}

export const count = (session: Session, fromClause: string) =>
  session.one<number>(`SELECT count(*) FROM outbox.${fromClause}`)

/** The SQLSTATE that a call fails with, or `ok`. */
export const captureSqlState = (call: Promise<unknown>) =>
  call.then(
    () => 'ok',
    (error: unknown) => (error as { code?: string }).code ?? String(error),
  )

// ---- waiting for a named signal -----------------------------------------------------------------------------------

/** Polls until `check` returns a truthy value. */
export const eventually = <Value>(check: () => Promise<Value>): Promise<Value> =>
  waitFor(String(check), { seconds: 60, intervalMs: 5 }, check)

// ---- what a call costs --------------------------------------------------------------------------------------------

/**
 * Counts the pages accessed by a statement and the functions it calls. Unlike timing, this is independent of machine
 * load.
 */
export async function countPagesRead(session: Session, sql: string, values: readonly unknown[] = []): Promise<number> {
  const [row] = await session.query(`EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) ${sql}`, values)
  const [{ Plan: plan }] = row!['QUERY PLAN'] as [{ Plan: Record<string, number> }]
  return plan['Shared Hit Blocks']! + plan['Shared Read Blocks']!
}

/** Returns the first SQL block below a heading, adapted to an outbox in `schema`. */
export function documentSql(document: string, heading: string, schema = 'outbox'): string {
  return blocksBelow(document, heading, 'sql')[0]!.replaceAll('outbox.', `${schema}.`)
}
