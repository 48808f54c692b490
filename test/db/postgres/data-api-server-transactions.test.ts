import { describe, expect, it } from 'vitest'
import { startTestDataApi } from '../../support/database/data-api.js'
import { dataApiClient, failure, parameter } from '../../support/database/data-api-client.js'
import { holdTimers } from '../../support/relay/held-timers.js'

const api = await startTestDataApi()
const { execute, value, batch, begin, commit, rollback } = dataApiClient(api)
const shortIdleApi = await startTestDataApi({ limits: { transactionIdleMs: 300 } })
const shortIdleClient = dataApiClient(shortIdleApi)

await execute('CREATE TABLE entries (n int PRIMARY KEY)')
const readEntries = async () =>
  (await api.db.query<{ n: number }>('SELECT n FROM entries ORDER BY n')).map(({ n }) => n)
const notFound = (reason: string) => ({
  name: 'TransactionNotFoundException',
  status: 404,
  message: `INVALID_ARGUMENT: Transaction error: ${reason}`,
})

describe('a local Data API transaction', () => {
  it('is visible to other sessions only after its commit', async () => {
    const transactionId = await begin()
    await execute('INSERT INTO entries VALUES (1)', { transactionId })

    expect(await value('SELECT count(*) FROM entries', { transactionId })).toEqual({ longValue: 1 })
    expect(await readEntries()).toEqual([])
    expect(await commit(transactionId)).toBe('Transaction Committed')
    expect(await readEntries()).toEqual([1])
  })

  it('discards its changes on rollback', async () => {
    const transactionId = await begin()
    await execute('INSERT INTO entries VALUES (2)', { transactionId })

    expect(await rollback(transactionId)).toBe('Rollback complete')
    expect(await readEntries()).toEqual([1])
  })

  it('has an opaque base64 id of fewer than 192 characters', async () => {
    const transactionId = await begin()
    expect(transactionId).toMatch(/^[A-Za-z\d+/]+={0,2}$/)
    expect(transactionId.length).toBeLessThan(192)
    await rollback(transactionId)
  })

  it('does not leak its settings to other calls', async () => {
    const transactionId = await begin()
    await execute(`SET work_mem = '5MB'`, { transactionId })

    expect(await value('SHOW work_mem', { transactionId })).toEqual({ stringValue: '5MB' })
    await commit(transactionId)
    for (let call = 0; call < 5; call++) {
      expect(await value('SHOW work_mem')).toEqual({ stringValue: '4MB' })
    }
  })

  it('remains usable after a statement is rejected for a missing parameter', async () => {
    const transactionId = await begin()
    await failure(execute('SELECT :missing', { transactionId }))

    expect(await value('SELECT 1', { transactionId })).toEqual({ longValue: 1 })
    await rollback(transactionId)
  })

  it('remains usable after immediately rejecting a concurrent call', async () => {
    const transactionId = await begin()
    const blocker = await api.db.connect()
    await blocker.query('BEGIN')
    await blocker.query('LOCK TABLE entries')
    const first = execute('INSERT INTO entries VALUES (4)', { transactionId })
    await expect.poll(() => api.dataApi.openTransactions().map(({ busy }) => busy)).toEqual([true])
    const busyError = { name: 'DatabaseErrorException', status: 400, message: 'Transaction is still running a query' }

    expect(await failure(execute('SELECT 1', { transactionId }))).toMatchObject(busyError)
    expect(await failure(commit(transactionId))).toMatchObject(busyError)

    await blocker.query('ROLLBACK')
    await first
    await commit(transactionId)
    expect(await readEntries()).toEqual([1, 4])
  })

  it("discards a batch's changes on rollback", async () => {
    const transactionId = await begin()
    await batch('INSERT INTO entries VALUES (:n)', {
      transactionId,
      parameterSets: [[parameter('n', { longValue: 5 })]],
    })
    await rollback(transactionId)

    expect(await readEntries()).toEqual([1, 4])
  })

  it('reports the cause and rolls back if its commit fails', async () => {
    await execute('CREATE TABLE late (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)')
    const transactionId = await begin()
    await execute('INSERT INTO late VALUES (1), (1)', { transactionId })

    expect((await failure(commit(transactionId))).message).toMatch(/^ERROR: duplicate key .*SQLState: 23505$/s)
    expect(await value('SELECT count(*) FROM late')).toEqual({ longValue: 0 })
    expect(api.dataApi.openTransactions()).toEqual([])
  })

  it("can't be used with another secret or database", async () => {
    await api.db.query('CREATE ROLE data_api_other LOGIN')
    const transactionId = await begin()
    const secretArn = api.secretFor('data_api_other')

    expect(await failure(execute('SELECT 1', { transactionId, secretArn }))).toMatchObject({
      name: 'TransactionNotFoundException',
    })
    expect(await failure(execute('SELECT 1', { transactionId, database: 'postgres' }))).toMatchObject({
      name: 'ValidationException',
    })
    await rollback(transactionId)
    await api.db.query('DROP ROLE data_api_other')
  })

  it('is reported as terminated to later calls if its database connection breaks', async () => {
    const transactionId = await begin()
    const pid = (await value('SELECT pg_backend_pid()', { transactionId }))?.longValue
    await api.db.query('SELECT pg_terminate_backend($1)', [pid])

    await expect
      .poll(async () => (await failure(execute('SELECT 1', { transactionId }))).message)
      .toBe(notFound('one previous call resulted in a termination of your transaction').message)
  })
})

describe('an idle local Data API transaction', () => {
  const idleTimers = holdTimers(300)

  it('is rolled back when the idle timeout expires', async () => {
    await shortIdleClient.execute('CREATE TABLE entries (n int)')
    const transactionId = await shortIdleClient.begin()
    await shortIdleClient.execute('INSERT INTO entries VALUES (1)', { transactionId })
    idleTimers.expire()

    expect(shortIdleApi.dataApi.openTransactions()).toEqual([])
    expect(await failure(shortIdleClient.commit(transactionId))).toMatchObject(
      notFound('transaction has been terminated due to an idleness'),
    )

    await shortIdleClient.execute('TRUNCATE entries')
    expect(await shortIdleClient.value('SELECT count(*) FROM entries')).toEqual({ longValue: 0 })
  })

  it('restarts its timeout only after a running call finishes', async () => {
    const transactionId = await shortIdleClient.begin()
    const blocker = await shortIdleApi.db.connect()
    await blocker.query('SELECT pg_advisory_lock(1)')
    expect(idleTimers.pending()).toHaveLength(1)

    const call = shortIdleClient.execute('SELECT pg_advisory_xact_lock(1)::text', { transactionId })
    await expect.poll(() => shortIdleApi.dataApi.openTransactions()).toMatchObject([{ busy: true }])
    expect(idleTimers.pending()).toHaveLength(0)

    await blocker.query('SELECT pg_advisory_unlock(1)')
    await call
    expect(idleTimers.pending()).toHaveLength(1)
    expect(await shortIdleClient.commit(transactionId)).toBe('Transaction Committed')
  })
})
