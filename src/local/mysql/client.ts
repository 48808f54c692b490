import type mysql from 'mysql2'
import type { PoolConnection } from 'mysql2'
import type { PlainSql } from '../server/contract.js'
import { missingPackage } from '../shared/missing-package.js'

/** Loads the MySQL client when it is needed: only the local stack needs it. @throws ConfigurationError if it is not installed. */
export async function loadMysql(): Promise<typeof mysql> {
  try {
    return (await import('mysql2')).default
  } catch (cause) {
    throw missingPackage('mysql2', '"mysql2@^3.27.0"', cause)
  }
}

/** Splits a script for the `mysql` command. In one query, a trigger would keep its semicolon, and no dump could be restored. */
export function statementsOf(script: string): readonly string[] {
  return script
    .replaceAll(/^DELIMITER .*$/gm, '')
    .split(/^\/\/$/m)
    .filter((statement) => statement.trim() !== '')
}

/** Opens connections to the database, and creates it if it is missing. `url` names any database of the same server. */
export async function openMysql(url: (database: string) => string, database: string): Promise<PlainSql> {
  const { createConnection, createPool, escapeId } = await loadMysql()
  const server = createConnection(url(''))
  try {
    await server.promise().query(`CREATE DATABASE IF NOT EXISTS ${escapeId(database, true)}`)
  } finally {
    server.destroy()
  }
  const pool = createPool({ uri: url(database), multipleStatements: true, decimalNumbers: true })
  return {
    async query<Row extends object>(sql: string) {
      const connection = await new Promise<PoolConnection>((done, fail) =>
        pool.getConnection((error, found) => (error === null ? done(found) : fail(error))),
      )
      try {
        const [answer] = await connection.promise().query(sql)
        connection.release()
        return (Array.isArray(answer) ? answer : []) as unknown as readonly Row[]
      } catch (error) {
        // a transaction that it began would still be open
        connection.destroy()
        throw error
      }
    },
    close: () => pool.promise().end(),
  }
}
