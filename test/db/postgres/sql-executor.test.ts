import type { RDSDataClient } from '@aws-sdk/client-rds-data'
import * as fc from 'fast-check'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import type { SqlParameter, SqlStatement } from '../../../src/core/ports/index.js'
import { createRdsDataClient } from '../../../src/db/data-api/client.js'
import { createDataApiDatabase, type DataApiDatabase } from '../../../src/db/data-api/database.js'
import { DATA_API_LIMITS } from '../../../src/local/data-api/shared/limits.js'
import { startTestDataApi, type TestDataApi } from '../../support/database/data-api.js'
import { holdTimers } from '../../support/relay/held-timers.js'
import { sleepingSessions } from '../../support/database/postgres.js'
import { TestClock } from '../../support/relay/test-clock.js'

// Tests behavior specific to the Data API. contracts/database-contract.ts covers every connection type.

const idleTimers = holdTimers(DATA_API_LIMITS.transactionIdleMs)
const statementTimers = holdTimers(DATA_API_LIMITS.statementTimeoutMs)
let server: TestDataApi
let client: RDSDataClient
let database: DataApiDatabase

beforeAll(async () => {
  server = await startTestDataApi()
  client = createRdsDataClient(server.clientConfig)
  database = createDatabase({})
  await server.db.query('CREATE TABLE ledger (id bigint PRIMARY KEY, note text)')
})
afterEach(async () => {
  server.clearFaults()
  server.requests.length = 0
  await server.db.query('TRUNCATE ledger')
})
afterAll(() => client.destroy())

const createDatabase = (options: {
  resourceArn?: string
  secretArn?: string
  database?: string
  clock?: TestClock
}): DataApiDatabase =>
  createDataApiDatabase({
    client,
    resourceArn: server.resourceArn,
    secretArn: server.secretArn,
    database: server.database,
    ...options,
  })

const read = (sql: string, parameters?: Readonly<Record<string, SqlParameter>>): SqlStatement => ({
  sql,
  parameters,
  repeatable: true,
})
const write = (id: number): SqlStatement => ({
  sql: 'INSERT INTO ledger (id) VALUES (:id)',
  parameters: { id },
  repeatable: false,
})
const readIds = async () =>
  (await server.db.query<{ id: string }>('SELECT id FROM ledger ORDER BY id')).map((row) => Number(row.id))

describe('Data API result values', () => {
  test('any 64-bit integer keeps every digit', async () => {
    await fc.assert(
      fc.property(fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }), async (value) => {
        const { rows } = await database.execute(read('SELECT CAST(:value AS bigint) AS value', { value }))
        expect(rows).toEqual([{ value }])
      }),
      {
        numRuns: 40,
        examples: [[2n ** 63n - 1n], [-(2n ** 63n)], [9_007_199_254_740_993n], [1_234_567_890_123_456_789n], [0n]],
      },
    )
  })

  test('any text keeps every character', async () => {
    await fc.assert(
      fc.property(
        fc.string({ unit: 'binary' }).map((text) => text.replaceAll('\0', '')),
        async (text) => {
          const { rows } = await database.execute(
            read('SELECT CAST(:text AS text) AS text, CAST(:none AS text) AS none', { text, none: null }),
          )
          expect(rows).toEqual([{ text, none: null }])
        },
      ),
      { numRuns: 40, examples: [['it\'s :a colon \\ "quoted"'], ['\u{10ffff}\ufffe\u2028']] },
    )
  })

  test('serial is returned as a number and bigserial as a bigint', async () => {
    await server.db.query('CREATE TABLE counters (small serial, big bigserial)')
    const { rows } = await database.execute(read('INSERT INTO counters DEFAULT VALUES RETURNING small, big'))
    expect(rows).toEqual([{ small: 1, big: 1n }])
  })
})

describe('a Data API statement', () => {
  test.each<[string, string, string]>([
    ['23505', 'permanent', 'INSERT INTO ledger (id) VALUES (1), (1)'],
    ['42P01', 'permanent', 'SELECT * FROM nowhere'],
    ['22P02', 'permanent', `SELECT CAST('s3cret' AS uuid)`],
    ['42601', 'permanent', 'SELEC 1'],
  ])(
    "that fails with SQLSTATE %s throws a one-line %s error that doesn't leak data values",
    async (sqlState, kind, sql) => {
      const error = await database.execute(read(sql)).catch((reason: unknown) => reason as Error)
      expect(error).toMatchObject({ code: 'Sql', kind, sqlState })
      expect((error as Error).message).toMatch(new RegExp(`^DatabaseErrorException ${sqlState}: [^\\n]+$`))
      expect((error as Error).message).not.toContain('s3cret')
    },
  )

  test('is classified as oversize if its response is too large', async () => {
    await expect(database.execute(read(`SELECT repeat('x', 70000) AS x`))).rejects.toMatchObject({ kind: 'oversize' })
    await expect(
      database.execute(read(`SELECT repeat('x', 60000) AS x FROM generate_series(1, 30)`)),
    ).rejects.toMatchObject({
      kind: 'oversize',
    })
  })

  test("is reported as ambiguous without a retry if it isn't repeatable and continues after a timeout", async () => {
    const slow = database.execute({
      sql: 'SELECT CAST(pg_sleep(60) AS text)',
      repeatable: false,
      continueAfterTimeout: true,
    })
    await expect.poll(() => sleepingSessions(server.db)).toHaveLength(1)
    statementTimers.expire()

    await expect(slow).rejects.toMatchObject({
      kind: 'ambiguous',
      errorName: 'StatementTimeoutException',
    })
    expect(server.requests).toHaveLength(1)
    await server.db.query(
      `SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'`,
    )
  })

  test('is retried after lock timeouts until the lock is free', async () => {
    await server.db.query(
      `CREATE FUNCTION insert_or_55p03() RETURNS void LANGUAGE sql SET lock_timeout = '50ms' AS 'INSERT INTO ledger (id) VALUES (1)'`,
    )
    const blocker = await server.db.connect()
    await blocker.query('BEGIN')
    await blocker.query('LOCK TABLE ledger')

    try {
      const written = database.execute({ sql: 'SELECT CAST(insert_or_55p03() AS text) AS written', repeatable: false })
      await expect.poll(() => server.requests.length).toBeGreaterThan(2)
      await blocker.query('COMMIT')

      expect(await written).toMatchObject({ repeated: false })
    } finally {
      await blocker.end()
    }

    expect(await readIds()).toEqual([1])
  })
})

describe('lost Data API calls', () => {
  test('a transaction succeeds if the first BeginTransaction response is lost', async () => {
    server.inject({ operation: 'BeginTransaction', fault: { kind: 'drop-reply' } })
    const tx = await database.begin()
    await tx.execute(write(1))
    await tx.commit()
    expect(await readIds()).toEqual([1])

    idleTimers.expire()
    expect(server.dataApi.openTransactions()).toEqual([])
  })

  test('a successful commit is reported as ambiguous if its response is lost', async () => {
    server.inject({ operation: 'CommitTransaction', fault: { kind: 'drop-reply' } })
    const tx = await database.begin()
    await tx.execute(write(1))

    await expect(tx.commit()).rejects.toMatchObject({ kind: 'ambiguous' })
    expect(await tx.end()).toBe('gone')
    expect(await readIds()).toEqual([1])
  })

  test('a commit that never arrived succeeds on its retry', async () => {
    server.inject({ operation: 'CommitTransaction', fault: { kind: 'reset' } })
    const tx = await database.begin()
    await tx.execute(write(1))
    await tx.commit()

    expect(await readIds()).toEqual([1])
  })
})

describe('a Data API transaction', () => {
  test('can be joined by its ID using joinTransaction', async () => {
    const begun = await database.begin()
    await database.joinTransaction(begun.transactionId).execute(write(1))
    await begun.commit()

    expect(await readIds()).toEqual([1])
  })

  test('fails to commit with transaction-lost after the idle timeout', async () => {
    const tx = await database.begin()
    await tx.execute(write(1))
    idleTimers.expire()

    expect(server.dataApi.openTransactions()).toEqual([])
    await expect(tx.commit()).rejects.toMatchObject({ kind: 'transaction-lost' })
    expect(await readIds()).toEqual([])
  })
})

describe("error messages for a user's mistakes", () => {
  test.each([
    [
      'a wrong cluster ARN',
      { resourceArn: 'arn:aws:rds:us-east-1:000000000000:cluster:other' },
      /check the cluster ARN .*cluster:other/,
    ],
    [
      'a wrong secret',
      { secretArn: 'arn:aws:secretsmanager:us-east-1:000000000000:secret:other' },
      /check that secret .*secret:other exists/,
    ],
    ['a wrong database', { database: 'nowhere' }, /check the database name "nowhere"/],
  ])('%s gets a one-line error that says what to check', async (_what, options, advice) => {
    const error = await createDatabase({ ...options, clock: new TestClock() })
      .execute(read('SELECT 1'))
      .catch((reason: unknown) => reason as Error)
    expect((error as Error).message).toMatch(advice)
    expect((error as Error).message).not.toMatch(/\n/)
  })

  test('the error for a missing privilege suggests granting the outbox role', async () => {
    await server.db.query(`CREATE ROLE nobody_${server.database} LOGIN`)
    const nobody = createDatabase({ secretArn: server.secretFor(`nobody_${server.database}`) })

    await expect(nobody.execute(read('SELECT * FROM ledger'))).rejects.toThrow(
      /42501: permission denied for table ledger; .*grant it the outbox role/,
    )
    await server.db.query(`DROP ROLE nobody_${server.database}`)
  })

  test('the error for inserting a string into a uuid column suggests a CAST', async () => {
    await server.db.query('CREATE TABLE typed (id uuid)')
    await expect(
      database.execute({
        sql: 'INSERT INTO typed (id) VALUES (:id)',
        parameters: { id: '0197f3a2-0000-7000-8000-000000000000' },
        repeatable: false,
      }),
    ).rejects.toThrow(/42804: .*CAST\(:id AS uuid\)/)
  })

  test.each([
    ['an operator', 'gen_random_uuid() = :id', false],
    ['a function', 'uuid_send(:id) IS NULL', true],
  ])(
    'the error suggests a CAST if a string parameter is passed to %s that expects a uuid',
    async (_, condition, shouldSuggestMigration) => {
      const statement = {
        sql: `SELECT ${condition}`,
        parameters: { id: '0197f3a2-0000-7000-8000-000000000000' },
        repeatable: true,
      }
      const message = await database.execute(statement).then(() => 'no error', String)

      expect(message).toMatch(/42883: .*CAST\(:id AS uuid\)/)
      expect(message.includes('migrate')).toBe(shouldSuggestMigration)
    },
  )
})
