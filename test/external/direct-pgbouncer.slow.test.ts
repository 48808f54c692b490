import { expect, onTestFinished, test } from 'vitest'
import { describeDatabase, directly } from '../db/contracts/database-contract.js'
import { describeDirectConnections } from '../db/contracts/direct-contract.js'
import { changeUrl, openForTest, run } from '../support/database/direct.js'
import { startPgBouncer } from '../support/database/pgbouncer.js'
import { freshDatabase } from '../support/database/postgres.js'
import { startTcpProxy } from '../support/network/tcp-proxy.js'
import { describeDirectStore } from './direct-store-suite.js'

const db = await freshDatabase('pgbouncer')
const { url, socketDirectory } = await startPgBouncer(db.url())

describeDatabase('PgBouncer', await directly(url))
describeDirectConnections('The pool behind PgBouncer', url)
describeDirectStore('The store behind PgBouncer', url, db.query)

test('queries through PgBouncer leave no settings in a shared session', async () => {
  const database = openForTest(url)
  for (let call = 0; call < 20; call++) {
    expect(
      await run(
        database,
        `SELECT name FROM pg_settings WHERE source = 'session' AND name !~ '^(application|transaction)_'`,
      ),
    ).toEqual([])
  }
})

test('a direct connection calls set_config on PostgreSQL but not through PgBouncer, where it could pin the session', async () => {
  const proxy = await startTcpProxy(Number(new URL(url).port))
  onTestFinished(() => proxy.stop())
  proxy.dropReply('set_config')

  await run(openForTest(proxy.url(url)), 'SELECT 1')
  expect(proxy.accepted()).toBe(1)

  const settings = `SELECT name FROM pg_settings WHERE source = 'session' AND name LIKE 'tcp%'`
  expect(await run(openForTest(db.url()), settings)).toHaveLength(2)
})

test('a password rejected by PgBouncer is a permanent error', async () => {
  await expect(run(openForTest(changeUrl(url, { password: 'wrong' })), 'SELECT 1')).rejects.toMatchObject({
    kind: 'permanent',
  })
})

test('queries can reach PgBouncer through a Unix socket', async () => {
  expect(await run(openForTest(`${url}?host=${socketDirectory}`), 'SELECT 1')).toHaveLength(1)
})
