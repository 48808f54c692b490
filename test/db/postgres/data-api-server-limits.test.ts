import { beforeAll, describe, expect, it } from 'vitest'
import { DATA_API_LIMITS } from '../../../src/local/data-api/shared/limits.js'
import { startTestDataApi } from '../../support/database/data-api.js'
import { dataApiClient, failure, parameter } from '../../support/database/data-api-client.js'
import { holdTimers } from '../../support/relay/held-timers.js'
import { sleepingSessions } from '../../support/database/postgres.js'

const MIB = 1_048_576
const api = await startTestDataApi()
const { execute, value, batch, begin, commit, rollback } = dataApiClient(api)
const quick = await startTestDataApi({ limits: { statementTimeoutMs: 300 } })
const quickClient = dataApiClient(quick)

const text = (bytes: number) => `repeat('x', ${bytes})`
const TOO_LARGE_ROW = {
  name: 'UnsupportedResultException',
  status: 400,
  message: 'Database returned more than the allowed response size limit',
}
const TOO_LARGE_RESPONSE = {
  name: 'UnsupportedResultException',
  status: 400,
  message: 'The result exceeds the size limit 1 MB.',
}

describe("the local Data API's size limits", () => {
  it('a row is limited to exactly 64 KB', async () => {
    expect(await value(`SELECT ${text(65_536)}`)).toEqual({ stringValue: 'x'.repeat(65_536) })
    expect(await failure(execute(`SELECT ${text(65_530)}, 'seven__'`))).toMatchObject(TOO_LARGE_ROW)
  })

  it('limits count bytes, not characters', async () => {
    expect(await failure(execute(`SELECT repeat('ä', 32769)`))).toMatchObject(TOO_LARGE_ROW)
    expect((await value(`SELECT convert_to(${text(65_536)}, 'UTF8')`))?.blobValue).toHaveLength(65_536)
  })

  it('a response is limited to exactly 1 MiB', async () => {
    const { records } = await execute(`SELECT ${text(65_536)} FROM generate_series(1, 16)`)
    expect(records).toHaveLength(16)

    const rows = `SELECT ${text(65_536)} FROM generate_series(1, 16) UNION ALL SELECT 'x'`
    expect(await failure(execute(rows))).toMatchObject(TOO_LARGE_RESPONSE)
  })

  it('an oversized response ends the transaction', async () => {
    await execute('CREATE TABLE effects (n int)')
    const transactionId = await begin()
    await execute('INSERT INTO effects VALUES (1)', { transactionId })

    expect(await failure(execute(`SELECT ${text(65_537)}`, { transactionId }))).toMatchObject(TOO_LARGE_ROW)
    expect(await failure(commit(transactionId))).toMatchObject({
      name: 'TransactionNotFoundException',
      message: expect.stringContaining('termination of your transaction') as string,
    })
    expect(await value('SELECT count(*) FROM effects')).toEqual({ longValue: 0 })
  })

  it('outside a transaction, a statement with an oversized response stays committed', async () => {
    expect(await failure(execute(`INSERT INTO effects VALUES (2) RETURNING ${text(65_537)}`))).toMatchObject(
      TOO_LARGE_ROW,
    )
    expect(await api.db.query('SELECT n FROM effects')).toEqual([{ n: 2 }])
  })

  it('a request is rejected only if it exceeds 4 MiB', async () => {
    const parameters = [parameter('p', { stringValue: 'x'.repeat(4 * MIB - 2_000) })]
    await execute('INSERT INTO effects SELECT length(:p)', { parameters })
    const larger = [parameter('p', { stringValue: 'x'.repeat(4 * MIB) })]
    const error = await failure(execute('INSERT INTO effects SELECT length(:p)', { parameters: larger }))

    expect(error).toMatchObject({ name: 'RequestEntityTooLargeException', status: 413 })
    expect(await value('SELECT count(*) FROM effects WHERE n > 1000')).toEqual({ longValue: 1 })
  })

  it('SQL is limited to exactly 65,536 characters', async () => {
    const sql = (length: number) => `SELECT 1 --${'x'.repeat(length - 11)}`
    expect(await value(sql(65_536))).toEqual({ longValue: 1 })

    const expectedError = {
      name: 'ValidationException',
      status: 400,
      message: expect.stringContaining('65536') as string,
    }
    expect(await failure(execute(sql(65_537)))).toMatchObject(expectedError)
    expect(await failure(batch(sql(65_537)))).toMatchObject(expectedError)
  })

  it('parameters do not count towards the length of the SQL', async () => {
    const parameters = [parameter('p', { stringValue: 'x'.repeat(100_000) })]
    expect(await value('SELECT length(:p)', { parameters })).toEqual({ longValue: 100_000 })
  })
})

describe("the local Data API's statement timeout", () => {
  const TIMEOUT = { name: 'StatementTimeoutException', status: 400, dbConnectionId: expect.any(Number) as number }
  const SLOW = 'SELECT pg_sleep(60)::text'
  const listRunningStatements = () => sleepingSessions(api.db)
  const statementTimers = holdTimers(DATA_API_LIMITS.statementTimeoutMs)

  /** Times out the call once its statement is sleeping and returns the error. */
  async function timeOut(call: Promise<unknown>): Promise<unknown> {
    await expect.poll(listRunningStatements).toHaveLength(1)
    statementTimers.expire()
    return failure(call)
  }

  /** Returns a statement that inserts `n` after waiting for `release(n)`. */
  const insertWhenReleased = (n: number) => `DO $$ BEGIN
    WHILE NOT EXISTS (SELECT FROM released WHERE n = ${n}) LOOP PERFORM pg_sleep(0.05); END LOOP;
    INSERT INTO slow VALUES (${n});
  END $$`
  const release = (n: number) => api.db.query('INSERT INTO released VALUES ($1)', [n])

  beforeAll(() => api.db.query('CREATE TABLE slow (n int); CREATE TABLE released (n int)'))

  it('defaults to 45 s, as on AWS', () => {
    expect(DATA_API_LIMITS).toMatchObject({ statementTimeoutMs: 45_000, transactionIdleMs: 180_000 })
  })

  it('cancels the statement and reports its connection ID', async () => {
    expect(await timeOut(execute(SLOW))).toMatchObject({
      ...TIMEOUT,
      message: 'canceling statement due to statement timeout',
    })
    await expect.poll(listRunningStatements).toEqual([])
  })

  it('rolls back what the statement did', async () => {
    await timeOut(execute('INSERT INTO slow SELECT 1 FROM pg_sleep(60)'))
    expect(await value('SELECT count(*) FROM slow')).toEqual({ longValue: 0 })
  })

  it('fails the call but lets the statement finish with continueAfterTimeout', async () => {
    const sql = insertWhenReleased(2)
    expect(await timeOut(execute(sql, { continueAfterTimeout: true }))).toMatchObject({
      ...TIMEOUT,
      message: 'Request timed out',
    })
    expect(await api.db.query('SELECT n FROM slow')).toEqual([])

    await release(2)
    await expect.poll(() => api.db.query('SELECT n FROM slow')).toEqual([{ n: 2 }])
  })

  it('applies to a whole batch instead of each statement', async () => {
    // Each statement is within the limit. Use many because a cancellation can arrive after its statement has finished.
    const parameterSets = Array.from({ length: 200 }, () => [parameter('s', { doubleValue: 0.25 })])
    expect(await failure(quickClient.batch('SELECT pg_sleep(:s)', { parameterSets }))).toMatchObject(TIMEOUT)
  })

  it("aborts the canceled statement's transaction", async () => {
    const transactionId = await begin()
    expect(await timeOut(execute(SLOW, { transactionId }))).toMatchObject(TIMEOUT)
    expect((await failure(execute('SELECT 1', { transactionId }))).message).toMatch(/SQLState: 25P02$/)
    await rollback(transactionId)
  })

  it('leaves the transaction busy until a statement with continueAfterTimeout finishes', async () => {
    const transactionId = await begin()
    const sql = insertWhenReleased(3)
    expect(await timeOut(execute(sql, { transactionId, continueAfterTimeout: true }))).toMatchObject(TIMEOUT)
    expect(await failure(commit(transactionId))).toMatchObject({ message: 'Transaction is still running a query' })

    await release(3)
    await expect.poll(() => api.dataApi.openTransactions().map(({ busy }) => busy)).toEqual([false])
    await commit(transactionId)
    expect(await api.db.query('SELECT n FROM slow')).toEqual([{ n: 2 }, { n: 3 }])
  })
})
