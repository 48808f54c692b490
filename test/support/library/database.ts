// The database that plans run against. It injects faults without real waits and reports what each plan stored.
import { RDSData } from '@aws-sdk/client-rds-data'
import { afterAll } from 'vitest'
import { waitFor } from '../../../scripts/support/poll.js'
import { inboxSql, schemaSql } from '../../../src/store/migrate/schema-sql.js'
import type { EngineName } from '../../../src/store/shared/engine-name.js'
import { isMysql, mysqlUrl } from '../database/engine.js'
import { startTestDataApi, type ServedDataApi } from '../database/data-api.js'
import { startMysqlServiceDatabase, type MysqlDataApi } from '../database/mysql.js'
import type { Loss } from './plans.js'

export const CONSUMER = 'plans'
export const EXISTING_KEY = 'existing'
/** The events that a plan can record in the inbox: `message` for `inbox.handle`, and the rest for `inbox.once`. */
const INBOX_EVENTS = ['message', 'a', 'b']
const ADD_MARK = 'INSERT INTO marks VALUES (p_plan, p_mark)'

export type Send = (sql: string) => Promise<unknown>

interface Session {
  query(sql: string): Promise<unknown>
}

export const lockRow = (id: number): string => `SELECT id FROM locks WHERE id = ${id} FOR UPDATE`

export class PlanDatabase {
  /** The caller's AWS SDK client, with retries disabled. */
  readonly sdk: RDSData
  readonly target: { readonly resourceArn: string; readonly secretArn: string; readonly database: string }

  private constructor(
    readonly engine: EngineName,
    readonly api: ServedDataApi,
    readonly url: string,
    /** Reads through a connection that no plan uses. */
    private readonly query: (sql: string) => Promise<readonly Record<string, unknown>[]>,
    /** A session that competes with a plan for locks. */
    readonly rival: Session,
  ) {
    this.sdk = new RDSData({ ...api.clientConfig, maxAttempts: 1 })
    this.target = { resourceArn: api.resourceArn, secretArn: api.secretArn, database: api.database }
    afterAll(() => this.sdk.destroy())
  }

  /** Creates a database on the current project's engine. It's dropped after the file's last test. */
  static async start(): Promise<PlanDatabase> {
    const { engine, api, url, query, connect } = await (isMysql ? setUpMysql(mysqlUrl) : setUpPostgres())
    for (const sql of [
      'CREATE TABLE marks (plan integer, mark varchar(100))',
      `CREATE PROCEDURE add_mark(p_plan integer, p_mark varchar(100)) LANGUAGE SQL ${engine === 'mysql' ? ADD_MARK : `AS '${ADD_MARK}'`}`,
      'CREATE INDEX marks_by_plan ON marks (plan)',
      'CREATE INDEX events_by_plan ON outbox.events (aggregate_id)',
      'CREATE TABLE ballast (n integer)',
      'CREATE TABLE locks (id integer PRIMARY KEY)',
      'INSERT INTO locks VALUES (1), (2), (3), (4), (5)',
      `INSERT INTO outbox.events (event_type, payload, idempotency_key) VALUES ('Earlier', '{}', '${EXISTING_KEY}')`,
    ]) {
      await query(sql)
    }

    const holder = await connect()
    for (const sql of ['BEGIN', lockRow(3)]) {
      await holder.query(sql)
    }
    return new PlanDatabase(engine, api, url, query, await connect())
  }

  /** Returns the marks of a plan's rows, events and inbox records, from one snapshot. Omits the records of replays. */
  async storedBy(planId: number): Promise<string[]> {
    const text = this.engine === 'mysql' ? 'char' : 'text'
    const rows = await this.query(`
      SELECT CAST(mark AS ${text}) AS mark FROM marks WHERE plan = ${planId}
      UNION ALL
      SELECT CAST(event_type AS ${text}) FROM outbox.events WHERE aggregate_id = '${planId}'
      UNION ALL
      SELECT CAST(CONCAT('record of ', event_id) AS ${text}) FROM outbox.inbox_events
      WHERE consumer = '${CONSUMER}' AND replay_id = ''
        AND event_id IN (${INBOX_EVENTS.map((event) => `'${event}/${planId}'`).join(', ')})`)
    return rows.map(({ mark }) => String(mark).replace(`/${planId}`, ''))
  }

  /** Returns the columns that a plan's writes set, with a placeholder for the plan's ID. */
  async readEvents(planId: number): Promise<string[]> {
    const rows = await this.query(`
      SELECT event_type, event_version, aggregate_type, ordering_key, destination, idempotency_key, headers, payload
      FROM outbox.events WHERE aggregate_id = '${planId}'`)
    const idPattern = new RegExp(`(?<=["/])${planId}(?=["/])`, 'g')
    const decode = (value: unknown) => (Buffer.isBuffer(value) ? value.toString() : value)
    return rows.map((row) => JSON.stringify(Object.values(row).map(decode)).replaceAll(idPattern, 'ID')).toSorted()
  }

  /** Counts the sessions that are waiting for a lock. MySQL's counter can drift, so only rely on an increase. */
  async countLockWaits(): Promise<number> {
    const [row] = await this.query(
      this.engine === 'mysql'
        ? "SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'"
        : `SELECT count(*) AS "Value" FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`,
    )
    return Number(row?.['Value'])
  }

  /** Sends statements that cause the specified error. */
  async fail(kind: 'duplicate key' | 'locked row' | 'deadlock', send: Send): Promise<unknown> {
    if (kind === 'duplicate key') {
      return send('INSERT INTO locks VALUES (4)')
    }
    if (kind === 'locked row') {
      return send(`${lockRow(3)} NOWAIT`)
    }
    // PostgreSQL would look for a real deadlock only after a second.
    if (this.engine === 'postgres') {
      return send('SELECT raise_deadlock()')
    }

    // MySQL rolls back the transaction that has changed fewer rows, whichever of them closes the cycle.
    await send(lockRow(1))
    for (const sql of ['BEGIN', `INSERT INTO ballast VALUES ${'(1), '.repeat(200)}(1)`, lockRow(2)]) {
      await this.rival.query(sql)
    }
    const rivalEnds = this.rival.query(lockRow(1)).finally(() => this.rival.query('ROLLBACK'))
    return send(lockRow(2)).finally(() => rivalEnds)
  }

  /** Rolls back the Data API's open transactions, as it would after three idle minutes. */
  async expireTransactions(): Promise<void> {
    await waitFor('the open transactions end', { seconds: 20, intervalMs: 10, ignoreErrors: true }, async () => {
      for (const { id } of this.api.dataApi.openTransactions()) {
        await this.sdk.rollbackTransaction({ ...this.target, transactionId: id })
      }
      return true
    })
  }

  /** Makes the Data API lose its next call, or its next commit. */
  loseOnDataApi(call: 'next' | 'commit', loss: Loss): void {
    const endTransaction = () =>
      this.sdk.rollbackTransaction({
        ...this.target,
        transactionId: String(this.api.requests.at(-1)?.body['transactionId']),
      })
    this.api.inject({
      ...(call === 'commit' && { operation: 'CommitTransaction' }),
      fault:
        loss === 'response'
          ? { kind: 'drop-reply' }
          : { kind: 'reset', ...(loss === 'transaction' && { meanwhile: endTransaction }) },
    })
  }
}

async function setUpPostgres() {
  const api = await startTestDataApi()
  const query = (sql: string) => api.db.query(sql)
  await query(schemaSql({ schema: 'outbox' }))
  await query(inboxSql({ schema: 'outbox' }))
  await query('CREATE SEQUENCE tickets')
  await query(`CREATE FUNCTION raise_deadlock() RETURNS integer LANGUAGE plpgsql
    AS $$ BEGIN RAISE 'deadlock detected' USING errcode = '40P01'; END $$`)

  const connect = async (): Promise<Session> => {
    const client = await api.db.connect()
    afterAll(() => client.end())
    return client
  }
  return { engine: 'postgres' as const, api, url: api.pgUrl, query, connect }
}

async function setUpMysql(serverUrl: string) {
  const api = (await startMysqlServiceDatabase()).api as MysqlDataApi
  const connect = () => api.connect({ database: api.database })
  const reader = await connect()
  const query = async (sql: string) => (await reader.query(sql))[0] as Record<string, unknown>[]
  const url = Object.assign(new URL(serverUrl), { pathname: `/${api.database}` }).href
  return { engine: 'mysql' as const, api, url, query, connect }
}
