import { inspect } from 'node:util'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import type { SqlExecutor } from '../../../src/core/ports/index.js'
import { openDatabase } from '../../../src/db/open-database.js'
import type { DatabaseHandle } from '../../../src/db/shared/handle.js'
import type { ServedDataApi } from '../../support/database/data-api.js'
import { captureSqlError, run } from '../../support/database/direct.js'
import { startTcpProxy } from '../../support/network/tcp-proxy.js'

export interface DatabaseUnderTest {
  readonly database: DatabaseHandle
  /** The next statement of this kind takes effect, but its reply is lost. */
  readonly dropReply: (statement: 'INSERT' | 'UPDATE' | 'COMMIT') => void
}

export function throughDataApi(api: ServedDataApi): DatabaseUnderTest {
  const { resourceArn, secretArn, database, clientConfig } = api
  return {
    database: openDatabase({ kind: 'data-api', resourceArn, secretArn, database, clientOptions: clientConfig }),
    dropReply: (match) =>
      api.inject({
        ...(match === 'COMMIT' ? { operation: 'CommitTransaction' } : { match }),
        fault: { kind: 'drop-reply' },
      }),
  }
}

export async function directly(url: string): Promise<DatabaseUnderTest> {
  const proxy = await startTcpProxy(Number(new URL(url).port))
  afterAll(() => proxy.stop())
  return { database: openDatabase({ kind: 'direct', url: proxy.url(url) }), dropReply: (text) => proxy.dropReply(text) }
}

export const awkwardTexts = [
  '',
  "it's",
  '"quoted"',
  'ends with \\',
  "\\'",
  ':id $1 ? $& -- /* #',
  '\ufeffGrüße 😀\u2028\r\n\x1a ',
]

/** Every kind of connection passes this suite, on both engines. */
export function describeDatabase(name: string, { database, dropReply }: DatabaseUnderTest): void {
  const insert = (executor: SqlExecutor, id: number) => run(executor, 'INSERT INTO ledger (id) VALUES (:id)', { id })
  const readIds = async () => (await run(database, 'SELECT id FROM ledger ORDER BY id')).map((row) => row['id'])

  describe(name, () => {
    beforeAll(async () => {
      await run(
        database,
        'CREATE TABLE IF NOT EXISTS ledger (id integer PRIMARY KEY, big bigint, flag boolean, note varchar(99) UNIQUE, doc json)',
      )
    })
    beforeEach(async () => {
      await run(database, 'DELETE FROM ledger')
    })
    afterAll(() => database.close())

    test('returns integer, bigint, boolean, NULL, JSON and decimal values as the expected JavaScript types', async () => {
      const row = { id: -1, big: 2n ** 63n - 1n, flag: true, note: null }
      await run(database, `INSERT INTO ledger VALUES (:id, :big, :flag, :note, '[9007199254740993]')`, row)
      expect(await run(database, 'SELECT ledger.*, 1.50 AS price FROM ledger')).toEqual([
        { ...row, doc: '[9007199254740993]', price: '1.50' },
      ])
    })

    test('binds text unchanged and ignores placeholders in literals and comments', async () => {
      for (const text of awkwardTexts) {
        const rows = await run(database, `SELECT :text AS a, ':text' AS b, /* :other */ :text AS c`, { text })
        expect(rows).toEqual([{ a: text, b: ':text', c: text }])
      }
    })

    test('counts the rows that a statement changed', async () => {
      const count = async (sql: string) => (await database.execute({ sql, repeatable: false })).updatedRows
      expect(await count('INSERT INTO ledger (id) VALUES (1), (2)')).toBe(2)
      expect(await count('SELECT id FROM ledger')).toBe(0)
    })

    test.each([
      ['a duplicate key', 'INSERT INTO ledger (id, note) VALUES (1, :value), (2, :value)', /23\d{3}/],
      ['a missing table', 'SELECT :value FROM nowhere', /migrate database/],
      ['a missing parameter', 'SELECT :value, :absent', /absent/],
      ['a second statement', 'SELECT :value; SELECT 2', /42\d{3}|Multistatements/],
    ])('reports %s as a permanent error without revealing parameter values', async (_case, sql, message) => {
      const error = await captureSqlError(run(database, sql, { value: 's3cret' }))
      expect(error.kind).toBe('permanent')
      expect(error.message).toMatch(message)
      expect(inspect(error)).not.toContain('s3cret')
    })

    test('retries a statement after a lost response only if the statement is marked repeatable', async () => {
      dropReply('INSERT')
      await expect(insert(database, 1)).rejects.toMatchObject({ kind: 'ambiguous' })
      expect(await readIds()).toEqual([1])

      dropReply('UPDATE')
      expect(await database.execute({ sql: 'UPDATE ledger SET id = 2', repeatable: true })).toMatchObject({
        repeated: true,
      })
    })

    test("makes a transaction's changes visible only on commit and rejects statements after the commit", async () => {
      const transaction = await database.begin()
      await Promise.all([insert(transaction, 1), insert(transaction, 2)])
      expect(await readIds()).toEqual([])

      await transaction.commit()
      await transaction.rollback()
      await expect(insert(transaction, 3)).rejects.toMatchObject({ errorName: 'TransactionOver' })
      expect(await readIds()).toEqual([1, 2])
    })

    test('discards changes on rollback', async () => {
      const transaction = await database.begin()
      await insert(transaction, 1)
      await transaction.rollback()

      expect(await readIds()).toEqual([])
    })

    test('rejects an expired deadline or invalid parameter without aborting the transaction', async () => {
      const transaction = await database.begin()
      for (const executor of [database, transaction]) {
        const late = executor.execute(
          { sql: 'INSERT INTO ledger (id) VALUES (9)', repeatable: true },
          { deadline: { remainingMs: () => 0 } },
        )
        await expect(late).rejects.toMatchObject({ kind: 'not-executed' })
        await expect(insert(executor, 1.5)).rejects.toMatchObject({ errorName: 'InvalidParameter' })
      }
      await insert(transaction, 1)
      await transaction.commit()

      expect(await readIds()).toEqual([1])
    })

    test("doesn't commit a transaction after one of its statements fails", async () => {
      const transaction = await database.begin()
      await insert(transaction, 1)
      await expect(insert(transaction, 1)).rejects.toMatchObject({ kind: 'permanent' })
      await expect(transaction.commit()).rejects.toMatchObject({ kind: 'transaction-lost' })

      await transaction.rollback()
      expect(await readIds()).toEqual([])
    })

    test('throws a transaction-lost error if the response to a statement in a transaction is lost', async () => {
      const transaction = await database.begin()
      dropReply('INSERT')
      await expect(insert(transaction, 1)).rejects.toMatchObject({ kind: 'transaction-lost' })

      await transaction.rollback()
      expect(await readIds()).toEqual([])
    })

    test('reports a commit as ambiguous if its response is lost', async () => {
      const transaction = await database.begin()
      await insert(transaction, 1)
      dropReply('COMMIT')

      await expect(transaction.commit()).rejects.toMatchObject({ kind: 'ambiguous' })
      expect(await readIds()).toEqual([1])
    })

    test("reports a deadlock's victim as rolled back", async () => {
      const [first, second] = [await database.begin(), await database.begin()]
      await insert(first, 1)
      await insert(second, 2)
      const outcomes = await Promise.allSettled([insert(first, 2), insert(second, 1)])
      await Promise.all([first.rollback(), second.rollback()])

      expect(outcomes.filter(({ status }) => status === 'rejected')).toMatchObject([
        { reason: { kind: 'rolled-back' } },
      ])
    })
  })
}
