import { RDSDataClient } from '@aws-sdk/client-rds-data'
import { afterEach, describe, expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { createRdsDataClient } from '../../../src/db/data-api/client.js'
import { createDataApiDatabase, type DataApiDatabase } from '../../../src/db/data-api/database.js'
import {
  startScriptedDataApi,
  type ScriptedDataApi,
  type ScriptedReply,
} from '../../support/database/scripted-data-api.js'
import { TestClock } from '../../support/relay/test-clock.js'

const credentials = { accessKeyId: 'test', secretAccessKey: 'test' }
const arns = { resourceArn: 'arn:cluster', secretArn: 'arn:secret', database: 'orders' }
const select = { sql: 'SELECT 1', repeatable: true }
const insert = { sql: 'INSERT', repeatable: false }
const unavailable = { error: 'DatabaseUnavailableException', status: 504 } as const
const resuming = { error: 'DatabaseResumingException', status: 400, message: 'resuming' } as const
const throttled = { error: 'ThrottlingException', status: 429 } as const
const uniqueViolation = {
  error: 'DatabaseErrorException',
  status: 400,
  message: 'ERROR: duplicate key; SQLState: 23505',
} as const
const begun = { answer: { transactionId: 'tx-1' } } as const
const done = { answer: { numberOfRecordsUpdated: 1 } } as const
const notFound = {
  error: 'TransactionNotFoundException',
  status: 404,
  message: 'Transaction tx-1 is not found',
} as const

let server: ScriptedDataApi | undefined
let client: RDSDataClient | undefined
let clock: TestClock

afterEach(async () => {
  client?.destroy()
  await server?.stop()
})

async function startDatabase(...replies: ScriptedReply[]): Promise<DataApiDatabase> {
  server = await startScriptedDataApi(replies)
  client = createRdsDataClient({ endpoint: server.endpoint, region: 'us-east-1', credentials })
  clock = new TestClock()
  return createDataApiDatabase({ ...arns, client, clock })
}

const listOperations = (): string[] => server?.calls.map((call) => call.operation) ?? []

describe('a statement through the Data API', () => {
  test('requests column metadata and preserves 64-bit integers in both directions', async () => {
    const database = await startDatabase(done)

    await database.execute({
      sql: 'SELECT :n',
      parameters: { n: 9_223_372_036_854_775_807n, none: null },
      repeatable: true,
    })

    expect(server?.calls[0]?.body).toContain('"longValue":9223372036854775807')
    expect(server?.calls[0]?.body).toContain('{"name":"none","value":{"isNull":true}}')
    expect(server?.calls[0]?.body).toContain('"includeResultMetadata":true')
    expect(server?.calls[0]?.body).toContain('"longReturnType":"STRING"')
    expect(server?.calls[0]?.body).not.toContain('transactionId')
  })

  const ambiguousFailures: [string, ScriptedReply][] = [
    ['a connection reset', 'reset'],
    ['a truncated response', 'truncated'],
    ['a DatabaseUnavailableException', unavailable],
    ['an internal error', { error: 'InternalServerErrorException', status: 500 }],
    ['an HTML error page from a gateway', { answer: '<html>bad gateway</html>', status: 502 }],
  ]

  test.each(ambiguousFailures)('is retried after %s if the statement is marked repeatable', async (_what, failure) => {
    const database = await startDatabase(failure, done)

    expect(await database.execute(select)).toMatchObject({ updatedRows: 1, repeated: true })
  })

  test.each(ambiguousFailures)('fails as ambiguous after %s unless marked repeatable', async (_what, failure) => {
    const database = await startDatabase(failure, done)

    await expect(database.execute(insert)).rejects.toMatchObject({ code: 'Sql', kind: 'ambiguous' })
    expect(listOperations()).toEqual(['Execute'])
  })

  test('waits for a resuming database even if the statement is not marked repeatable', async () => {
    const database = await startDatabase(resuming, resuming, resuming, done)

    expect(await database.execute(insert)).toMatchObject({ updatedRows: 1, repeated: false })
    expect(clock.slept.every((ms) => ms >= 1_000 && ms <= 2_000)).toBe(true)
    expect(clock.slept).toHaveLength(3)
  })

  test('gives up on a resuming database at its deadline', async () => {
    const database = await startDatabase(resuming)

    await expect(database.execute(select, { deadline: deadlineAfter(clock, 10_000) })).rejects.toMatchObject({
      kind: 'not-executed',
      errorName: 'DatabaseResumingException',
    })
  })

  test.each<ScriptedReply>(['hang', 'stall'])(
    'is aborted at the deadline and reported as ambiguous if no response arrives (%s)',
    async (reply) => {
      const database = await startDatabase(reply)
      const sent = database.execute(select, { deadline: deadlineAfter(clock, 3_000) })
      const failure = sent.catch((error: unknown) => error)

      await expect.poll(() => server?.calls.length).toBe(1)

      clock.advance(3_000)
      expect(await failure).toMatchObject({ kind: 'ambiguous' })
    },
  )

  test('is classified as not executed if the connection is refused', async () => {
    const database = await startDatabase(done)

    await server?.stop()

    await expect(database.execute(insert, { deadline: deadlineAfter(clock, 1_000) })).rejects.toMatchObject({
      kind: 'not-executed',
    })
  })
})

describe('an RDSDataClient passed to createDataApiDatabase', () => {
  test('is rejected before anything is sent if its maxAttempts is above 1', async () => {
    await startDatabase(done)
    const retryingClient = new RDSDataClient({ endpoint: server!.endpoint, region: 'us-east-1', credentials })
    const database = createDataApiDatabase({ ...arns, client: retryingClient })

    await expect(database.execute(select)).rejects.toMatchObject({ code: 'Configuration', setting: 'client' })
    await expect(database.execute(select)).rejects.toThrow('must have maxAttempts set to 1, not 3')
    expect(listOperations()).toEqual([])

    retryingClient.destroy()
  })

  test.each(['AWS_ENDPOINT_URL', 'AWS_ENDPOINT_URL_RDS_DATA'])('uses the endpoint in %s', async (variable) => {
    await startDatabase(done)
    const originalValue = process.env[variable]
    process.env[variable] = server!.endpoint
    const fromEnvironment = createRdsDataClient({ region: 'us-east-1', credentials })

    try {
      await createDataApiDatabase({ ...arns, client: fromEnvironment }).execute(select)
      expect(listOperations()).toEqual(['Execute'])
    } finally {
      if (originalValue === undefined) {
        Reflect.deleteProperty(process.env, variable)
      } else {
        process.env[variable] = originalValue
      }
      fromEnvironment.destroy()
    }
  })
})

describe('beginning a Data API transaction', () => {
  test('is retried if the database is resuming or unavailable or the connection is reset', async () => {
    const database = await startDatabase(resuming, 'reset', unavailable, begun)

    expect((await database.begin()).transactionId).toBe('tx-1')
  })
})

describe('inside a Data API transaction', () => {
  test('concurrent calls run one at a time, in order', async () => {
    const database = await startDatabase(begun, done)
    const tx = await database.begin()

    await Promise.all([
      tx.execute({ sql: 'first', repeatable: false }),
      tx.execute({ sql: 'second', repeatable: false }),
      tx.commit(),
    ])

    expect(listOperations()).toEqual(['BeginTransaction', 'Execute', 'Execute', 'CommitTransaction'])
    expect(server?.calls[1]?.body).toContain('"sql":"first"')
    expect(server?.calls[1]?.body).toContain('"transactionId":"tx-1"')
    expect(server?.calls[2]?.body).toContain('"sql":"second"')
  })

  test('a throttled statement is retried', async () => {
    const database = await startDatabase(begun, throttled, done)
    const tx = await database.begin()

    expect(await tx.execute(insert)).toMatchObject({ updatedRows: 1, repeated: false })
  })

  test('a database error prevents all later calls except a rollback', async () => {
    const database = await startDatabase(begun, uniqueViolation, done)
    const tx = await database.begin()

    await expect(tx.execute(insert)).rejects.toMatchObject({ kind: 'permanent', sqlState: '23505' })
    await expect(tx.execute(insert)).rejects.toMatchObject({ kind: 'transaction-lost', sqlState: '23505' })
    await expect(tx.commit()).rejects.toMatchObject({ kind: 'transaction-lost' })
    expect(listOperations()).toEqual(['BeginTransaction', 'Execute'])

    await tx.rollback()
    expect(listOperations()).toEqual(['BeginTransaction', 'Execute', 'RollbackTransaction'])
  })

  test('a connection reset fails the transaction even if the statement is repeatable', async () => {
    const database = await startDatabase(begun, 'reset', done)
    const tx = await database.begin()

    await expect(tx.execute(select)).rejects.toMatchObject({ kind: 'transaction-lost' })
    await expect(tx.commit()).rejects.toMatchObject({ kind: 'transaction-lost' })
    expect(listOperations()).toEqual(['BeginTransaction', 'Execute'])
  })

  test('an invalid parameter leaves the transaction usable', async () => {
    const database = await startDatabase(begun, done)
    const tx = await database.begin()

    await expect(tx.execute({ sql: 'x', parameters: { n: 1.5 }, repeatable: false })).rejects.toMatchObject({
      errorName: 'InvalidParameter',
    })

    await tx.commit()
    expect(listOperations()).toEqual(['BeginTransaction', 'CommitTransaction'])
  })

  test('an expired transaction is reported as lost', async () => {
    const database = await startDatabase(begun, {
      error: 'DatabaseErrorException',
      status: 400,
      message: 'Transaction tx-1 is not found. Transaction may be expired.',
    })
    const tx = await database.begin()

    await expect(tx.execute(insert)).rejects.toMatchObject({ kind: 'transaction-lost' })
  })

  test("an application's SQL error is not mistaken for an expired transaction", async () => {
    const message = 'ERROR: Transaction 42 is not found; SQLState: P0001'
    const database = await startDatabase(begun, { error: 'DatabaseErrorException', status: 400, message })
    const tx = await database.begin()

    await expect(tx.execute(insert)).rejects.toMatchObject({ kind: 'permanent', sqlState: 'P0001' })
  })

  test('nothing is sent after the transaction has ended', async () => {
    const database = await startDatabase(begun, done)
    const tx = await database.begin()

    await tx.commit()
    await expect(tx.execute(insert)).rejects.toThrow('the transaction has already ended (committed)')

    await tx.rollback()
    expect(listOperations()).toEqual(['BeginTransaction', 'CommitTransaction'])
  })
})

describe('a Data API commit', () => {
  test('succeeds if the retry after a lost response succeeds', async () => {
    const database = await startDatabase(begun, 'reset', { answer: { transactionStatus: 'Transaction Committed' } })
    const tx = await database.begin()

    await tx.commit()

    expect(listOperations()).toEqual(['BeginTransaction', 'CommitTransaction', 'CommitTransaction'])
  })

  test('is ambiguous if the retry after a lost response finds no transaction', async () => {
    const database = await startDatabase(begun, 'reset', notFound)
    const tx = await database.begin()

    await expect(tx.commit()).rejects.toMatchObject({ kind: 'ambiguous' })
    expect(await tx.end()).toBe('gone')
    expect(listOperations()).toHaveLength(3)
  })

  test.each(['TransactionNotFoundException', 'NotFoundException'])(
    'reports a lost transaction if the first attempt fails with %s',
    async (error) => {
      const database = await startDatabase(begun, { error, status: 404 })
      const tx = await database.begin()

      await expect(tx.commit()).rejects.toMatchObject({ kind: 'transaction-lost' })
      // An intermediary may have sent the commit twice.
      expect(await tx.end()).toBe('gone')
    },
  )

  test('with an unknown outcome is reported as rolled back if a later rollback succeeds', async () => {
    const database = await startDatabase(begun, unavailable, unavailable, done)
    const tx = await database.begin()

    await expect(tx.commit({ deadline: deadlineAfter(clock, 150) })).rejects.toMatchObject({ kind: 'ambiguous' })
    expect(await tx.end()).toBe('rolled-back')
  })

  test('with an unknown outcome stays unresolved if a later rollback finds no transaction', async () => {
    const database = await startDatabase(begun, unavailable, unavailable, notFound)
    const tx = await database.begin()

    await expect(tx.commit({ deadline: deadlineAfter(clock, 150) })).rejects.toMatchObject({ kind: 'ambiguous' })
    expect(await tx.end()).toBe('gone')
  })

  test('can be retried after it was throttled until its deadline', async () => {
    const database = await startDatabase(begun, throttled, throttled, done)
    const tx = await database.begin()

    await expect(tx.commit({ deadline: deadlineAfter(clock, 150) })).rejects.toMatchObject({ kind: 'not-executed' })

    await tx.commit()
  })
})

describe('a Data API rollback', () => {
  test('reports an unknown outcome instead of throwing if the database is unavailable', async () => {
    const database = await startDatabase(begun, unavailable)
    const tx = await database.begin()

    await tx.rollback()

    expect(await tx.end()).toBe('unknown')
    expect(clock.nowMs()).toBeLessThanOrEqual(20_000)
  })

  test('prevents further statements and a commit even if it failed', async () => {
    const database = await startDatabase(begun, { error: 'AccessDeniedException', status: 403 }, done)
    const tx = await database.begin()

    expect(await tx.end()).toBe('unknown')
    await expect(tx.execute(insert)).rejects.toMatchObject({ errorName: 'TransactionOver' })
    await expect(tx.commit()).rejects.toMatchObject({ errorName: 'TransactionOver' })
    expect(listOperations()).toEqual(['BeginTransaction', 'RollbackTransaction'])
  })

  test('succeeds if the transaction is already gone', async () => {
    const database = await startDatabase(begun, notFound)
    const tx = await database.begin()

    expect(await tx.end()).toBe('rolled-back')
  })

  test('is retried while the transaction is still running a query', async () => {
    const busy = {
      error: 'DatabaseErrorException',
      status: 400,
      message: 'Transaction is still running a query',
    } as const
    const database = await startDatabase(begun, busy, busy, done)
    const tx = await database.begin()

    expect(await tx.end()).toBe('rolled-back')
  })
})
