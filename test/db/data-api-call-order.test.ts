// A retry of createRdsDataClient() doesn't change the order of a transaction's calls.
import { setImmediate as nextTurn } from 'node:timers/promises'
import {
  BatchExecuteStatementCommand,
  CommitTransactionCommand,
  ExecuteStatementCommand,
  RollbackTransactionCommand,
} from '@aws-sdk/client-rds-data'
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { createDataApiDatabase, createRdsDataClient } from '../../src/client/drivers/data-api.js'
import { systemClock } from '../../src/platform/system-clock.js'
import { inboxStores } from '../../src/store/inbox-stores.js'
import { PlanDatabase } from '../support/library/database.js'
import { Throttler } from '../support/library/throttling.js'

const { api, sdk, target, engine } = await PlanDatabase.start()
const client = createRdsDataClient(api.clientConfig)
afterAll(() => client.destroy())
const throttler = new Throttler(api, client)
// The database keeps the real `sleep` for its timeouts.
const database = createDataApiDatabase({ ...target, client, clock: { ...systemClock } })

const THROTTLED = { name: 'ThrottlingException' }
let transactionId: string
let endWaits: () => void

const buildInsert = (n: number) => `INSERT INTO ballast VALUES (${n})`
const execute = (sql: string) => client.send(new ExecuteStatementCommand({ ...target, transactionId, sql }))
const commit = () => client.send(new CommitTransactionCommand({ ...target, transactionId }))
const rollBack = () => client.send(new RollbackTransactionCommand({ ...target, transactionId }))
const listRequests = () => api.requests.map(({ sql, operation }) => sql ?? operation)

const throttleInsert = (callerContinues: 'before the retry' | 'before the response', times = 1) =>
  throttler.start({ times, callerContinues }, () => execute(buildInsert(1)))

async function readRows() {
  const { rows } = await database.execute({ sql: 'SELECT n FROM ballast ORDER BY n', repeatable: true })
  return rows.map(({ n }) => n)
}

beforeEach(async () => {
  api.clearFaults()
  await sdk.executeStatement({ ...target, sql: 'DELETE FROM ballast' })
  transactionId = (await sdk.beginTransaction(target)).transactionId!
  api.requests.length = 0

  const waitsEnded = new Promise<void>((resolve) => (endWaits = resolve))
  const sleep = vi.spyOn(systemClock, 'sleep').mockReturnValue(waitsEnded)
  onTestFinished(async () => {
    sleep.mockRestore()
    await sdk.rollbackTransaction({ ...target, transactionId }).catch(() => undefined)
  })
})

const laterCalls = [
  ['a statement', () => execute(buildInsert(2))],
  [
    'a batch',
    () =>
      client.send(
        new BatchExecuteStatementCommand({ ...target, transactionId, sql: buildInsert(2), parameterSets: [[]] }),
      ),
  ],
  ["the library's statement", () => database.joinTransaction(transactionId).execute(buildInsert(2))],
] as const

describe('while a retry is pending', () => {
  it.for(laterCalls)('later calls wait and then run in order, starting with %s', async ([, sendLaterCall]) => {
    const first = await throttleInsert('before the retry')
    api.inject({ match: buildInsert(3), fault: { kind: 'error', ...THROTTLED } })

    const second = sendLaterCall()
    await nextTurn()
    const remainingCalls = [execute(buildInsert(3)), commit()]
    await nextTurn()
    endWaits()
    await Promise.allSettled([first.finish(), second, ...remainingCalls])

    // The first and third statements were each throttled once.
    expect(listRequests()).toEqual([...[1, 1, 2, 3, 3].map(buildInsert), 'CommitTransaction'])
    expect(await readRows()).toEqual([1, 2, 3])
  })

  it('a waiting call keeps its values', async () => {
    await throttleInsert('before the retry')
    const value = { stringValue: 'first' }
    const parameters = [{ name: 'name', value }]

    const result = client.send(
      new ExecuteStatementCommand({ ...target, transactionId, sql: 'SELECT :name', parameters }),
    )
    await nextTurn()
    value.stringValue = 'second'
    endWaits()

    expect((await result).records).toEqual([[{ stringValue: 'first' }]])
  })

  it('a waiting call runs even if every retry is throttled', async () => {
    const first = await throttleInsert('before the retry', 4)

    const second = execute(buildInsert(2))
    await nextTurn()
    endWaits()

    await expect(first.finish()).rejects.toMatchObject(THROTTLED)
    await expect(second).resolves.toMatchObject({ numberOfRecordsUpdated: 1 })
  })

  it("calls outside the transaction don't wait or stop the retry", async () => {
    const first = await throttleInsert('before the retry')

    await client.send(new ExecuteStatementCommand({ ...target, sql: buildInsert(2) }))
    await database.transaction((tx) => tx.execute(buildInsert(3)))
    endWaits()
    await first.finish()
    await commit()

    expect(await readRows()).toEqual([1, 2, 3])
  })

  it.for(['ROLLBACK TO SAVEPOINT s', '/* trace */ rollback to s'])(
    "a savepoint's rollback ends the retries and the statements that depend on them: %s",
    async (sql) => {
      await execute('SAVEPOINT s')
      const first = await throttleInsert('before the retry')
      const savepointWork = Promise.allSettled([first.finish().then(() => execute(buildInsert(2)))])

      const rolledBack = execute(sql)
      endWaits()
      await rolledBack
      await execute(buildInsert(3))
      await commit()

      expect(await savepointWork).toMatchObject([{ status: 'rejected', reason: THROTTLED }])
      expect(await readRows()).toEqual([3])
    },
  )

  it.for([
    ['a savepoint', () => execute('ROLLBACK TO SAVEPOINT s')],
    ['the transaction', rollBack],
  ] as const)('a waiting call fails without being sent if the caller rolls back %s', async ([, undo]) => {
    await execute('SAVEPOINT s')
    await throttleInsert('before the retry')
    const waitingCalls = Promise.allSettled(laterCalls.map(([, sendLaterCall]) => sendLaterCall()))
    await nextTurn()

    const rolledBack = undo()
    await nextTurn()
    endWaits()
    await rolledBack

    expect(await waitingCalls).toMatchObject(laterCalls.map(() => ({ reason: { errorName: 'CallRolledBack' } })))
    expect(listRequests()).not.toContain(buildInsert(2))
  })

  const endSessionSql = inboxStores[engine].endStatements('terminate')[0]!

  it.for([
    ['a rollback', rollBack, 'RollbackTransaction'],
    ["the inbox's end of the session", () => execute(endSessionSql), endSessionSql],
  ] as const)('%s is sent immediately, and no retry follows it', async ([, giveUp, request]) => {
    const first = await throttleInsert('before the retry')

    void giveUp().catch(() => undefined)
    await expect.poll(listRequests, { timeout: 20_000 }).toContain(request)
    endWaits()

    await expect(first.finish()).rejects.toMatchObject(THROTTLED)
    expect(listRequests()).toEqual([buildInsert(1), request])
  })

  it("a waiting commit doesn't overtake a slow rollback", async () => {
    await execute(buildInsert(2))
    await throttleInsert('before the retry')
    const committed = Promise.allSettled([commit()])
    await nextTurn()
    api.inject({ operation: 'RollbackTransaction', fault: { kind: 'latency', ms: 300 } })

    const rolledBack = rollBack()
    await nextTurn()
    endWaits()
    await rolledBack

    expect(await committed).toMatchObject([{ status: 'rejected' }])
    expect(await readRows()).toEqual([])
  })
})

describe('if a later call was sent before the throttling error arrived', () => {
  it.for([...laterCalls, ['the commit', commit], ['the rollback', rollBack]] as const)(
    'a statement fails without a retry after %s',
    async ([, sendLaterCall]) => {
      endWaits()
      const first = await throttleInsert('before the response')

      await sendLaterCall()

      await expect(first.finish()).rejects.toMatchObject(THROTTLED)
      expect(listRequests().filter((request) => request === buildInsert(1))).toHaveLength(1)
    },
  )

  it('the caller can roll back as soon as the statement fails', async () => {
    const first = await throttleInsert('before the response')
    const second = execute(engine === 'mysql' ? 'DO SLEEP(0.3)' : 'DO $$ BEGIN PERFORM pg_sleep(0.3); END $$')
    await expect.poll(listRequests).toHaveLength(2)

    await expect(Promise.all([first.finish(), second])).rejects.toMatchObject(THROTTLED)
    await Promise.allSettled([rollBack()])

    expect(api.dataApi.openTransactions()).toEqual([])
  })

  it('a rollback is still retried', async () => {
    endWaits()
    api.inject({ operation: 'RollbackTransaction', fault: { kind: 'error', ...THROTTLED } })
    const rollback = await throttler.start({ times: 0, callerContinues: 'before the response' }, rollBack)

    await execute(buildInsert(2))
    await rollback.finish()

    expect(api.dataApi.openTransactions()).toEqual([])
  })
})
