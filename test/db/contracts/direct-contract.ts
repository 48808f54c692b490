import { randomUUID } from 'node:crypto'
import { afterAll, afterEach, describe, expect, test, vi } from 'vitest'
import type { SqlExecutor } from '../../../src/core/ports/index.js'
import { MAX_CONNECTIONS } from '../../../src/db/direct/pool.js'
import { openDatabase } from '../../../src/db/open-database.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { isMissingSchema } from '../../../src/operations/format/error-line.js'
import { changeUrl, captureSqlError, openForTest, openThroughProxy, run } from '../../support/database/direct.js'

/** Returns a function that makes the next attempt time out. */
function controlNextTimeout(): () => void {
  let expire = (): void => undefined
  const expired = new Promise<void>((resolve) => (expire = resolve))
  vi.spyOn(systemClock, 'sleep').mockReturnValueOnce(expired)
  return expire
}

/** Tests pooling, cancellation and network faults. Every driver must pass, including behind a pooler. */
export function describeDirectConnections(name: string, url: string): void {
  const isMysql = url.startsWith('mysql')
  const observer = openDatabase({ kind: 'direct', url })
  const activity = isMysql
    ? `SELECT id FROM information_schema.processlist WHERE state = 'User sleep' AND info = :sql`
    : `SELECT pid AS id FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND query = :sql`
  const ping = { sql: 'SELECT 1', repeatable: true }
  const fillPool = (database: SqlExecutor) => Promise.all(Array.from({ length: 30 }, () => database.execute(ping)))

  async function startSleeping(executor: SqlExecutor, options: { readonly continueAfterTimeout?: true } = {}) {
    const sql = `SELECT ${isMysql ? 'SLEEP' : 'pg_sleep'}(100), '${randomUUID()}'`
    const expire = controlNextTimeout()
    const error = captureSqlError(executor.execute({ sql, repeatable: false, ...options }))
    const isRunning = async () => (await run(observer, activity, { sql })).length > 0
    await expect.poll(isRunning).toBe(true)
    return { sql, error, expire, isRunning }
  }

  describe(name, () => {
    afterEach(() => void vi.restoreAllMocks())
    afterAll(() => observer.close())

    test('reuses at most MAX_CONNECTIONS connections until disconnect() closes them', async () => {
      const { database, proxy } = await openThroughProxy(url)
      await fillPool(database)
      await fillPool(database)
      expect(proxy.accepted()).toBe(MAX_CONNECTIONS)

      await database.disconnect?.()
      await expect.poll(() => proxy.open()).toBe(0)
      expect(await run(database, 'SELECT 1')).toHaveLength(1)
    })

    test("doesn't leak pool slots after failures, rollbacks or pool timeouts", async () => {
      const database = openForTest(url)
      for (let round = 0; round < 2; round++) {
        const transactions = await Promise.all(Array.from({ length: MAX_CONNECTIONS }, () => database.begin()))
        const waiting = database.execute(ping, { deadline: { remainingMs: () => 1 } })

        await expect(waiting).rejects.toMatchObject({ kind: 'not-executed', errorName: 'PoolTimeout' })
        await captureSqlError(run(transactions[0]!, 'SELEC'))
        await Promise.all(transactions.map((transaction) => transaction.rollback()))
      }
    })

    test('cancels a timed-out statement but lets other statements run until close()', async () => {
      const database = openForTest(url)
      const [late, other] = [await startSleeping(database), await startSleeping(database)]
      late.expire()
      expect(await late.error).toMatchObject({ kind: 'ambiguous', errorName: 'TimeoutError' })

      await expect.poll(late.isRunning).toBe(false)
      expect(await other.isRunning()).toBe(true)

      await database.close()
      expect(await other.error).toMatchObject({ code: 'Sql' })
      await expect.poll(other.isRunning).toBe(false)
      await expect(database.execute(ping)).rejects.toMatchObject({ errorName: 'DatabaseClosed' })
    })

    test('cancels a timed-out statement even if its connection hangs', async () => {
      const { database, proxy } = await openThroughProxy(url)
      const statement = await startSleeping(database)
      proxy.hang('open')
      statement.expire()

      await expect.poll(statement.isRunning).toBe(false)
    })

    test('lets a timed-out statement keep running if continueAfterTimeout is set', async () => {
      const { database, proxy } = await openThroughProxy(url)
      const statement = await startSleeping(database, { continueAfterTimeout: true })
      proxy.hang('open')
      statement.expire()
      expect(await statement.error).toMatchObject({ kind: 'ambiguous' })

      await database.close()
      const sessions = await run(observer, activity, { sql: statement.sql })
      expect(sessions).toHaveLength(1)
      await run(observer, isMysql ? 'KILL :id' : 'SELECT pg_terminate_backend(CAST(:id AS integer))', sessions[0])
    })

    test('retries on a new connection if every pooled connection hangs', async () => {
      const { database, proxy } = await openThroughProxy(url)
      await fillPool(database)
      proxy.hang('open')
      controlNextTimeout()()

      expect(await database.execute(ping)).toMatchObject({ repeated: true })
    })

    test('reuses a connection that survived while the process was frozen', async () => {
      const { database, proxy } = await openThroughProxy(url)
      await database.execute(ping)
      vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 60_000)

      await database.execute(ping)

      expect(proxy.accepted()).toBe(1)
    })

    test("doesn't reuse a connection that died while the process was frozen", async () => {
      const { database, proxy } = await openThroughProxy(url)
      await database.execute(ping)
      vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 60_000)
      proxy.hang('open')

      expect(await run(database, 'SELECT 1')).toHaveLength(1)
    })

    test('keeps reconnecting until the server is back, even for a non-repeatable statement', async () => {
      const { database, proxy } = await openThroughProxy(url)
      proxy.refuse()
      const rows = run(database, 'SELECT 1')
      await expect.poll(() => proxy.accepted()).toBeGreaterThan(1)
      proxy.restore()

      expect(await rows).toHaveLength(1)
    })

    test('reports a statement as not executed if the connection attempt hangs', async () => {
      const { database, proxy } = await openThroughProxy(url)
      proxy.hang()
      const error = await captureSqlError(database.execute(ping, { deadline: { remainingMs: () => 20 } }))

      expect(error.kind).toBe('not-executed')
      expect(error.message).toMatch(/cannot connect to \w+:\/\/\w+@127.* check the host and port/)
    })

    test("suggests checking the database name instead of reporting a missing outbox if the database doesn't exist", async () => {
      const error = await captureSqlError(openForTest(changeUrl(url, { pathname: 'nowhere' })).execute(ping))
      expect(error.message).toContain('check the database name "nowhere"')
      expect(isMissingSchema(error)).toBe(false)
    })
  })
}
