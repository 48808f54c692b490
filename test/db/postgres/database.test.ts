import { createServer } from 'node:net'
import pg from 'pg'
import { expect, onTestFinished, test, vi } from 'vitest'
import { listenLocally } from '../../../scripts/support/ports.js'
import { startTestDataApi } from '../../support/database/data-api.js'
import { openForTest, openThroughProxy, run } from '../../support/database/direct.js'
import { describeDatabase, directly, throughDataApi } from '../contracts/database-contract.js'
import { describeDirectConnections } from '../contracts/direct-contract.js'

const api = await startTestDataApi()
await api.db.query(`ALTER DATABASE ${api.database} SET deadlock_timeout = '20ms'`)

describeDatabase('The Data API on PostgreSQL', throughDataApi(api))
describeDatabase('pg', await directly(api.pgUrl))
describeDirectConnections('The pg connection pool', api.pgUrl)

test("a service's type parsers and PG* variables do not affect the outbox's connections", async () => {
  const { INT8 } = pg.types.builtins
  const parser = pg.types.getTypeParser(INT8) as (text: string) => unknown
  onTestFinished(() => {
    pg.types.setTypeParser(INT8, parser)
    vi.unstubAllEnvs()
  })
  pg.types.setTypeParser(INT8, Number)
  vi.stubEnv('PGSSLMODE', 'require').stubEnv('PGOPTIONS', '-c lock_timeout=7s').stubEnv('PGCLIENT_ENCODING', 'latin1')
  const rows = await run(
    openForTest(api.pgUrl),
    `SELECT 9007199254740993 AS big, chr(252) AS text, current_setting('lock_timeout') AS timeout`,
  )

  expect(rows).toEqual([{ big: 9007199254740993n, text: 'ü', timeout: '0' }])
})

test('a write moves to a new connection when its session has become read-only', async () => {
  const database = openForTest(api.pgUrl)
  await run(database, 'SET default_transaction_read_only = on')
  expect(await database.execute({ sql: 'CREATE TABLE written ()', repeatable: false })).toMatchObject({
    repeated: false,
  })
})

test('the driver retries instead of crashing if a MySQL server responds on the port', async () => {
  const { database, proxy } = await openThroughProxy(api.pgUrl)
  const server = createServer((socket) => {
    socket
      .on('error', () => undefined)
      .resume()
      .end('R\0\0\0\n8.4.2-log\0')
    proxy.retarget(Number(new URL(api.pgUrl).port))
  })
  const serverPort = await listenLocally(server)
  onTestFinished(() => void server.close())
  proxy.retarget(serverPort)

  expect(await run(database, 'SELECT 1')).toHaveLength(1)
  expect(proxy.accepted()).toBe(2)
})
