import { afterAll, inject } from 'vitest'
import type { DriverDatabase } from '../db/contracts/driver-contract.js'
import { inboxSql, schemaSql } from '../../src/store/migrate/schema-sql.js'
import { mysqlConnection } from './mysql-connection.js'
import { startMysqlDataApi } from './mysql.js'

export interface MysqlServiceDatabase {
  readonly asRoot: DriverDatabase
  /** As the service's own user: member of `outbox_writer`. */
  readonly connection: {
    readonly host: string
    readonly port: number
    readonly user: string
    readonly password: string
    readonly database: string
  }
}

/** A database with a table `orders (id bigint primary key)`, the outbox and the inbox beside it, and a user as a service has it. */
export async function startMysqlServiceDatabase(): Promise<MysqlServiceDatabase> {
  const api = await startMysqlDataApi(['outbox'])
  const { database } = api
  const query = (sql: string) => api.query(sql)
  const script = mysqlConnection(inject('mysqlUrl'))
  await query('DROP DATABASE IF EXISTS outbox')
  await script.run(schemaSql({ schema: 'outbox', engine: 'mysql' }))
  await script.run(inboxSql({ schema: 'outbox', engine: 'mysql' }))
  const user = `shop_${database.slice(-8)}`
  await query(`CREATE TABLE ${database}.orders (id BIGINT PRIMARY KEY)`)
  await query(`CREATE USER ${user} IDENTIFIED BY 'any' DEFAULT ROLE outbox_writer`)
  await query(`GRANT ALL ON ${database}.* TO ${user}`)
  await query(`GRANT SELECT, INSERT ON outbox.inbox TO ${user}`)
  await query(`GRANT SELECT, INSERT, DELETE ON outbox.inbox_events TO ${user}`)
  afterAll(() => query(`DROP USER ${user}`))
  const { hostname: host, port } = new URL(inject('mysqlUrl'))
  return {
    asRoot: { query: (sql) => query(sql.replace(/(FROM|INTO) orders/, `$1 ${database}.orders`)) },
    connection: { host, port: Number(port), user, password: 'any', database },
  }
}
