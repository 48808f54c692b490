import { inspect } from 'node:util'
import { expect, inject, test } from 'vitest'
import { awkwardTexts, describeDatabase, directly, throughDataApi } from '../contracts/database-contract.js'
import { describeDirectConnections } from '../contracts/direct-contract.js'
import { dataApiClient } from '../../support/database/data-api-client.js'
import { changeUrl, captureSqlError, openForTest, run } from '../../support/database/direct.js'
import { startMysqlDataApi } from '../../support/database/mysql.js'

const api = await startMysqlDataApi()
const { execute, value } = dataApiClient(api)
const url = changeUrl(inject('mysqlUrl'), { pathname: api.database })

describeDatabase('The Data API on MySQL', throughDataApi(api))
describeDatabase('mysql2', await directly(url))
describeDirectConnections('The mysql2 connection pool', url)

test.each(['NO_BACKSLASH_ESCAPES', 'ANSI'])('parameters are escaped correctly in the %s SQL mode', async (mode) => {
  const database = openForTest(url)
  await run(database, 'SET sql_mode = :mode', { mode })
  for (const text of [...awkwardTexts, '\0']) {
    expect(await run(database, 'SELECT :text AS text', { text })).toEqual([{ text }])
  }
})

test.each([
  ['TINYINT(1)', 0, false],
  ['TINYINT(1)', 2, true],
  ['TINYINT(1)', -1, true],
  ['BIT(1)', 0, false],
  ['BIT(1)', 1, true],
])('the local Data API returns a %s of %i as %s', async (type, stored, expected) => {
  await execute('DROP TABLE IF EXISTS flags')
  await execute(`CREATE TABLE flags (flag ${type})`)
  await execute(`INSERT INTO flags VALUES (${stored})`)

  expect(await value('SELECT flag FROM flags')).toEqual({ booleanValue: expected })
})

test("a syntax error doesn't reveal parameter values", async () => {
  const error = await captureSqlError(run(openForTest(url), 'SELEC :value', { value: 's3cret' }))
  expect(error.errorNumber).toBe(1064)
  expect(inspect(error)).not.toContain('s3cret')
})

test.each([
  ['a successful statement', 'SELECT 1'],
  ['a syntax error', 'SELEC 1'],
])('a session setting changed in a transaction is reset if the transaction is rolled back after %s', async (_, sql) => {
  const database = openForTest(url)
  const transaction = await database.begin()
  await run(transaction, 'SET SESSION lock_wait_timeout = 2')
  await run(transaction, sql).catch(() => undefined)
  await transaction.rollback()

  expect(await run(database, 'SELECT @@lock_wait_timeout = 2 AS leaked')).toEqual([{ leaked: 0n }])
})
