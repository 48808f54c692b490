// A database with an outbox and a single session, whose reads can be counted.
import { createConnection } from 'mysql2/promise'
import type { SqlExecutor } from '../../src/core/ports/index.js'
import { createSerializer } from '../../src/db/shared/transaction.js'
import { startMysql } from '../../src/local/mysql/server.js'
import { startPostgres } from '../../src/local/postgres/server.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import { postgresConnection, type TestConnection } from '../../test/support/database/connection.js'
import { mysqlCalls } from '../../test/support/database/mysql-connection.js'
import { countEntriesRead } from './entries-read.js'
import { connectPostgres, install } from './outboxes.js'
import type { SuiteContext } from './suite.js'

export async function startCountedDatabase(engine: EngineName, context: SuiteContext): Promise<TestConnection> {
  const settings = [
    '--innodb-buffer-pool-size=2G',
    '--innodb-redo-log-capacity=2G',
    '--innodb-monitor-enable=icp_no_match',
  ]
  const server = engine === 'mysql' ? await startMysql({ settings }) : await startPostgres()
  context.atEnd(() => server.stop())
  await install(engine, server.url(engine === 'mysql' ? '' : 'postgres'), 'outbox')

  const client = await (engine === 'mysql'
    ? createConnection(server.url('outbox'))
    : connectPostgres(server.url('postgres')))
  context.atEnd(() => client.end())
  if ('execute' in client) {
    return mysqlCalls(client)
  }

  // Disable parallel workers because the rows that they read wouldn't be counted.
  await client.query('SET max_parallel_workers_per_gather = 0')
  // Serialize statements because pg has deprecated concurrent queries on a single connection.
  const connection = postgresConnection(client)
  const runSerially = createSerializer()
  const execute: SqlExecutor['execute'] = (...call) => runSerially(() => connection.executor.execute(...call))
  return { ...connection, executor: { ...connection.executor, execute } }
}

/** Returns the number of rows and index entries that `work` reads. */
export async function countReadsOf(
  engine: EngineName,
  query: TestConnection['query'],
  work: () => Promise<unknown>,
): Promise<number> {
  // PostgreSQL's counters can be read only until the transaction ends.
  if (engine === 'postgres') {
    await query('BEGIN')
  }

  const before = await countEntriesRead(engine, query)
  await work()
  const rows = (await countEntriesRead(engine, query)) - before

  if (engine === 'postgres') {
    await query('COMMIT')
  }
  return rows
}
