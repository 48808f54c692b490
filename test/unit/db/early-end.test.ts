import { expect, it, vi } from 'vitest'
import { EarlyEndTracker } from '../../../src/db/data-api/early-end.js'

const SET_ISOLATION = 'SET SESSION TRANSACTION ISOLATION LEVEL SERIALIZABLE'

it.each([
  [[SET_ISOLATION], false],
  [['/* helper */ set names utf8mb4;', 'SET @tenant = :tenant', 'SET @@innodb_lock_wait_timeout = 5'], false],
  [['SHOW WARNINGS', 'USE shop', 'BEGIN'], false],
  [['COMMIT', SET_ISOLATION], false],
  [['ROLLBACK'], false],
  [['UPDATE stock SET reserved = 1', SET_ISOLATION], true],
  [[SET_ISOLATION, 'BEGIN', 'UPDATE stock SET reserved = 1'], true],
  [['SET @id = save_order()'], true],
  [['SET @id = 1; DELETE FROM orders'], true],
  [["SET PASSWORD = 'new'"], true],
  [['SET DEFAULT ROLE ALL TO app'], true],
  [['SELECT * FROM orders'], true],
])("after %j, whether MySQL's START TRANSACTION is an early end is %s", async (statements, isEarlyEnd) => {
  const onProblem = vi.fn()
  const connection = { onProblem, findDialect: () => 'mysql', serverVersion: () => Promise.resolve('8.0.39') }
  const tracker = new EarlyEndTracker(connection as never)

  for (const sql of [...statements, 'START TRANSACTION']) {
    await tracker.noteSuccess(sql, false)
  }

  expect(await tracker.preventsRetry()).toBe(isEarlyEnd)
  expect(onProblem).toHaveBeenCalledTimes(isEarlyEnd ? 1 : 0)
})

it.each([
  ['SET @tenant = 1', false],
  ['SET autocommit = 1', true],
  ['SET autocommit = IF(1, 1, 0)', true],
])('if %s precedes a restart on MySQL, whether it prevents a retry is %s', async (setting, preventsRetry) => {
  const tracker = new EarlyEndTracker({
    findDialect: () => undefined,
    serverVersion: () => Promise.resolve('8.0.39'),
  } as never)

  for (const sql of ['UPDATE stock SET reserved = 1', setting, 'ROLLBACK', 'BEGIN']) {
    await tracker.noteSuccess(sql, false)
  }

  expect(await tracker.preventsRetry()).toBe(preventsRetry)
})

it('prevents a retry if autocommit is enabled after a restart on MySQL', async () => {
  const tracker = new EarlyEndTracker({
    findDialect: () => undefined,
    serverVersion: () => Promise.resolve('8.0.39'),
  } as never)

  for (const sql of ['SELECT 1', 'ROLLBACK', 'BEGIN', 'SET autocommit = 1', 'UPDATE stock SET reserved = 1']) {
    await tracker.noteSuccess(sql, false)
  }

  expect(await tracker.preventsRetry()).toBe(true)
})
