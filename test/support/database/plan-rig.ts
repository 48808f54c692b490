import { afterAll } from 'vitest'
import { startPostgres } from '../../../src/local/postgres/server.js'
import { isMysql, mysqlUrl } from './engine.js'
import { outboxDatabase } from './outbox-sql.js'
import { startCountingPlanRows } from './plan-rows.js'
import { mysqlQueueRig, queueCalls, type QueueCalls, type QueueRig } from './queue-rig.js'

/** The work of one call, counted by the server, so that it does not depend on the speed of the machine. */
export interface Reads {
  /** Event, queue and receipt rows. On MySQL, this also includes rows in small and temporary tables. */
  readonly rows: number
  /** Rows and index entries in all tables, including those that a scan skipped. */
  readonly entries: number
  /** Full scans of the potentially large tables, even when empty. Only PostgreSQL counts them. */
  readonly tableScans: number | undefined
  /**
   * Rows that plan nodes returned or discarded. Unlike `entries`, this includes repeated scans of a CTE. On PostgreSQL,
   * it requires `countsPlanRows`. On MySQL, it equals `entries`, which already includes temporary tables.
   */
  readonly planRows: number | undefined
}

export interface MeasuredSession extends QueueCalls {
  readonly measure: <Result>(call: () => Promise<Result>) => Promise<Reads & { readonly result: Result }>
}

/** An outbox with automatic statistics updates disabled. All events go to the `q` destination, and `other` is idle. */
export interface PlanRig {
  readonly engine: QueueRig['engine']
  /** A session that keeps its cached plans for the entire test file. */
  readonly session: MeasuredSession
  /** Returns a session with no cached plans. */
  readonly newSession: (options?: { readonly countsPlanRows?: boolean }) => Promise<MeasuredSession>
  /** Removes all events and resumes all destinations. */
  readonly empty: () => Promise<void>
  /** Runs a function while another session holds a snapshot, which keeps all dead rows. */
  readonly underSnapshot: <Result>(call: () => Promise<Result>) => Promise<Result>
  /** Updates the statistics. */
  readonly analyze: () => Promise<unknown>
  /** Overrides the statistics so that each table appears to have this many rows in one page. */
  readonly pretend: (rows: number) => Promise<unknown>
  /** SQL for a table of the numbers `i` from 1 to `count`. */
  readonly series: (count: number) => string
  /** SQL for the current time plus a column's value in milliseconds. */
  readonly nowPlusMs: (column: string) => string
  /** SQL for a new id. */
  readonly uuid: string
}

export const planTables = (engine: PlanRig['engine']): string[] =>
  ['events', 'queue', 'receipts', 'leases', engine === 'mysql' ? 'writer_locks' : 'key_locks'].map(
    (table) => `outbox.${table}`,
  )

/** Starts the rig on the current project's engine. */
export async function startPlanRig(name: string): Promise<PlanRig> {
  const rig = isMysql ? await setUpMysql(mysqlUrl) : await setUpPostgres(name)
  const { query } = rig.session
  await query(`INSERT INTO outbox.destinations (name) VALUES ('other')`)

  const empty = async (): Promise<void> => {
    for (const table of planTables(rig.engine)) {
      await query(`TRUNCATE ${table}`)
    }
    await query(`UPDATE outbox.destinations SET paused_until = '1970-01-01', failures = 0, accepted_at = NULL`)
  }
  return { ...rig, empty }
}

async function whileHolding<Result>(
  { query }: QueueCalls,
  begin: string,
  call: () => Promise<Result>,
): Promise<Result> {
  await query(begin)
  await query('SELECT * FROM outbox.meta')
  return call().finally(() => query('ROLLBACK'))
}

async function setUpPostgres(name: string): Promise<Omit<PlanRig, 'empty'>> {
  // On a shared server, another file's transaction could keep deleted rows in the indexes, and they would count as
  // reads.
  const server = await startPostgres({ binDirectory: process.env.OUTBOX_POSTGRES_BIN })
  afterAll(() => server.stop())
  const database = await outboxDatabase(name, server.url())

  const newSession = async ({ countsPlanRows = false } = {}): Promise<MeasuredSession> => {
    const { client } = await database.open()
    const calls = queueCalls(client)
    const takePlanRows = countsPlanRows ? await startCountingPlanRows(client) : undefined
    const readCounters = async () => {
      const [counters] = await calls.query<{ rows: number; entries: number; scans: number }>(`SELECT
          sum(seq_tup_read + idx_tup_fetch)::int AS rows,
          (SELECT sum(pg_stat_get_xact_tuples_returned(oid))::int FROM pg_class WHERE relnamespace = 'outbox'::regnamespace) AS entries,
          sum(seq_scan)::int AS scans
        FROM pg_stat_xact_user_tables
        WHERE schemaname = 'outbox' AND relname IN ('queue', 'events', 'receipts')`)
      return counters!
    }
    return {
      ...calls,
      // The counters can be read only until the transaction ends.
      measure: async (call) => {
        await calls.query('BEGIN')
        const before = await readCounters()
        takePlanRows?.()
        const result = await call()
        const planRows = takePlanRows?.()
        const { rows, entries, scans } = await readCounters()
        await calls.query('COMMIT')
        return {
          result,
          rows: rows - before.rows,
          entries: entries - before.entries,
          tableScans: scans - before.scans,
          planRows,
        }
      },
    }
  }

  const session = await newSession()
  const tables = planTables('postgres')
  for (const table of tables) {
    await session.query(`ALTER TABLE ${table} SET (autovacuum_enabled = off)`)
  }
  return {
    engine: 'postgres',
    session,
    newSession,
    underSnapshot: async (call) => whileHolding(await newSession(), 'BEGIN ISOLATION LEVEL REPEATABLE READ', call),
    analyze: () => session.query(`VACUUM (ANALYZE, TRUNCATE off) ${tables.join(', ')}`),
    pretend: (rows) =>
      session.query(
        `UPDATE pg_class SET reltuples = ${rows}, relpages = 1 WHERE relnamespace = 'outbox'::regnamespace`,
      ),
    series: (count) => `generate_series(1, ${count}) i`,
    nowPlusMs: (column) => `now() + ${column} * interval '1 ms'`,
    uuid: 'gen_random_uuid()',
  }
}

async function setUpMysql(url: string): Promise<Omit<PlanRig, 'empty'>> {
  const rig = mysqlQueueRig(url)
  await rig.reset(['q'], [{ eventType: '*', to: 'q' }])
  const tables = planTables('mysql')
  for (const table of tables) {
    await rig.query(`ALTER TABLE ${table} STATS_AUTO_RECALC = 0`)
  }

  await rig.query(`SET GLOBAL innodb_monitor_enable = 'icp_no_match'`)
  afterAll(() => rig.query(`SET GLOBAL innodb_monitor_disable = 'icp_no_match'`))

  const calls = await rig.openSession()
  const reader = await rig.openSession()
  await reader.query('SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ')

  const readCounters = async (): Promise<number> => {
    const counters = [
      ...(await calls.query(`SHOW SESSION STATUS LIKE 'Handler_read%'`)),
      // Index condition pushdown hides these rows from the handler counters.
      ...(await rig.query(`SELECT count AS Value FROM information_schema.innodb_metrics WHERE name = 'icp_no_match'`)),
    ]
    return counters.reduce((sum, row) => sum + Number(row['Value']), 0)
  }

  const session: MeasuredSession = {
    ...calls,
    measure: async (call) => {
      const before = await readCounters()
      const result = await call()
      const rows = (await readCounters()) - before
      return { result, rows, entries: rows, tableScans: undefined, planRows: rows }
    },
  }

  return {
    engine: 'mysql',
    session,
    // MySQL doesn't cache plans.
    newSession: () => Promise.resolve(session),
    underSnapshot: (call) => whileHolding(reader, 'BEGIN', call),
    analyze: () => rig.query(`ANALYZE TABLE ${tables.join(', ')}`),
    pretend: async (rows) => {
      await rig.query(
        `UPDATE mysql.innodb_table_stats SET n_rows = ${rows}, clustered_index_size = 1 WHERE database_name = 'outbox'`,
      )
      await rig.query(`UPDATE mysql.innodb_index_stats SET stat_value = 1 WHERE database_name = 'outbox'`)
      await rig.query(`FLUSH TABLES ${tables.join(', ')}`)
    },
    series: (count) =>
      `JSON_TABLE(CONCAT('[0', REPEAT(',0', ${count - 1}), ']'), '$[*]' COLUMNS (i FOR ORDINALITY)) numbers`,
    nowPlusMs: (column) => `UTC_TIMESTAMP(3) + INTERVAL ${column} * 1000 MICROSECOND`,
    uuid: 'UUID()',
  }
}
