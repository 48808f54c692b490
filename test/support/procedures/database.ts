// The shop's database on the current project's engine. It contains the outbox, the inbox and a service table.
import mysql from 'mysql2/promise'
import pg from 'pg'
import { afterAll } from 'vitest'
import * as onMysql from '../../../src/client/drivers/mysql2.js'
import * as onPg from '../../../src/client/drivers/pg.js'
import { isMysql, mysqlUrl } from '../database/engine.js'
import { postgresConnection } from '../database/connection.js'
import { mysqlCalls } from '../database/mysql-connection.js'
import { startMysqlDataApi } from '../database/mysql.js'
import { freshDatabase } from '../database/postgres.js'

export type ShopDatabase = Awaited<ReturnType<typeof openDatabase>>

/** Call it at the top level of a test file. */
export async function openDatabase() {
  const url = isMysql
    ? new URL((await startMysqlDataApi(['outbox'])).database, mysqlUrl).href
    : (await freshDatabase('procedures')).url()
  // `end` returns before the connections close, so dropping the database can still cause an error.
  const pool = isMysql ? mysql.createPool(url) : new pg.Pool({ connectionString: url }).on('error', () => undefined)
  afterAll(() => pool.end())
  const { query, dialect } = pool instanceof pg.Pool ? postgresConnection(pool) : mysqlCalls(pool)

  return {
    isMysql,
    url,
    name: new URL(url).pathname.slice(1),
    query,
    dialect,
    inboxOf: (consumer: string) =>
      pool instanceof pg.Pool
        ? onPg.createInbox({ consumer, database: pool })
        : onMysql.createInbox({ consumer, database: pool }),

    /** Starts a transaction with a fixed snapshot and returns a function that commits it with one statement. */
    async beginWithSnapshot() {
      const session = pool instanceof pg.Pool ? await pool.connect() : await pool.getConnection()
      const run = (sql: string) => (session as { query(sql: string): Promise<unknown> }).query(sql)
      await run(
        isMysql ? 'START TRANSACTION WITH CONSISTENT SNAPSHOT' : 'BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1',
      )
      return async (sql: string) => {
        await run(sql)
        await run('COMMIT')
        session.release()
      }
    },

    async empty() {
      await query('DROP TABLE IF EXISTS messages, order_messages')
      await query(`DROP SCHEMA IF EXISTS outbox ${isMysql ? '' : 'CASCADE'}`)
    },

    /** Copies these tables of the outbox's schema and returns a function that puts their rows back. */
    async backUp(...tables: readonly string[]) {
      for (const table of tables) {
        await query(`CREATE TABLE outbox.backup_${table} AS SELECT * FROM outbox.${table}`)
      }
      return async () => {
        for (const table of tables) {
          const stored = await query<{ name: string }>(
            `SELECT column_name AS name FROM information_schema.columns
             WHERE table_schema = 'outbox' AND table_name = $1 AND COALESCE(generation_expression, '') = ''`,
            [table],
          )
          const columns = stored.map(({ name }) => (isMysql ? `\`${name}\`` : name)).join()
          await query(`DELETE FROM outbox.${table}`)
          await query(`INSERT INTO outbox.${table} (${columns}) SELECT ${columns} FROM outbox.backup_${table}`)
        }
      }
    },
  }
}
