// Covers the warnings and errors after a caller ends its transaction. library.test.ts checks what gets stored.
import { ExecuteStatementCommand } from '@aws-sdk/client-rds-data'
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { createDataApiDatabase, type DataApiTransaction } from '../../src/client/drivers/data-api.js'
import { createInbox as createPgInbox } from '../../src/client/drivers/pg.js'
import { processWide } from '../../src/core/model/process-wide.js'
import { createDataApiDatabase as createOperatorDatabase } from '../../src/db/data-api/database.js'
import { PlanDatabase } from '../support/library/database.js'
import { createPlanDrivers, type Driver } from '../support/library/drivers.js'

const database = await PlanDatabase.start()
const allDrivers = await createPlanDrivers(database)
const drivers = allDrivers.filter(({ name }) => name !== 'joinTransaction')
const [dataApi, joined] = allDrivers as [Driver<DataApiTransaction>, Driver<DataApiTransaction>]
const isMysql = database.engine === 'mysql'
const clientOptions = { ...database.target, client: database.sdk }

const DDL = 'DROP TABLE IF EXISTS missing'
const EARLY_END = expect.stringContaining('ended a transaction early') as string

let id = 0
let warnings: string[] = []
const insertRow = () => `INSERT INTO marks VALUES (${id}, 'row')`
const writeEvent = (tx: DataApiTransaction) =>
  dataApi.outbox.write(tx, [{ eventType: 'event', aggregateId: String(id), payload: {} }])

async function sendAll<Tx>(driver: Driver<Tx>, tx: Tx, statements: readonly string[]): Promise<void> {
  for (const sql of statements) {
    await driver.send(tx, sql)
  }
}

beforeEach(() => {
  id++
  warnings = []
  processWide('transaction-warnings', () => new Set()).clear()
  const spy = vi.spyOn(process, 'emitWarning').mockImplementation((message, type: unknown) => {
    if (type === 'TransactionEndedWarning') {
      warnings.push(String(message))
    }
  })

  onTestFinished(() => {
    spy.mockRestore()
    dataApi.stopLosing()
  })
})

describe('the inbox', () => {
  // Kysely doesn't expose MySQL's status flags.
  it.for(drivers.filter(({ name }) => !isMysql || name !== 'Kysely'))(
    'succeeds and warns once if handlers commit as their last step, with $name',
    async (driver) => {
      for (const event of ['a', 'b']) {
        await driver.inbox.handle(`${event}/${id}`, (tx) => sendAll(driver, tx, ['BEGIN', insertRow(), 'COMMIT']))
      }

      expect(await database.storedBy(id)).toEqual(['row', 'row', 'record of a', 'record of b'])
      expect(warnings).toEqual([EARLY_END])
    },
  )

  it.for(drivers)("doesn't warn about savepoints, a nested inbox or a failure, with $name", async (driver) => {
    const effect = async (tx: unknown) => {
      await sendAll(driver, tx, [insertRow(), 'SAVEPOINT part', 'ROLLBACK TO part'])
      await sendAll(driver, tx, isMysql ? [] : [DDL, 'BEGIN', 'RESET ALL'])
      await driver.inbox.once(tx, `a/${id}`, () => Promise.resolve())
    }

    const failed = driver.inbox.handle(`message/${id}`, (tx) => effect(tx).then(() => Promise.reject(new Error('own'))))
    await expect(failed).rejects.toThrow('own')
    await driver.inbox.handle(`message/${id}`, effect)

    expect(await database.storedBy(id)).toHaveLength(3)
    expect(warnings).toEqual([])
  })

  it.for<[string, (tx: DataApiTransaction) => Promise<unknown>]>([
    ['tx.commit()', (tx) => tx.commit()],
    ['a statement', (tx) => tx.execute(isMysql ? DDL : 'END')],
  ])('warns if a /data-api handler fails after it commits using %s', async ([, commit]) => {
    const handled = dataApi.inbox.handle(`message/${id}`, async (tx) => {
      await commit(tx)
      throw new Error('own')
    })

    await expect(handled).rejects.toThrow('own')
    expect(warnings).toEqual([EARLY_END])
  })

  it.runIf(!isMysql)("doesn't warn if a stub's responses omit the current session", async () => {
    const query = (sql: string) => {
      const isSettingCheck = sql.startsWith('SELECT CASE WHEN current_setting')
      return Promise.resolve({ rows: [{ recorded: isSettingCheck ? 0 : 1, markable: 1, session: '1/2' }] })
    }
    const client = { query, on: vi.fn(), off: vi.fn(), release: vi.fn() }
    const inbox = createPgInbox({ consumer: 'stub', database: { connect: () => Promise.resolve(client) } as never })

    await expect(inbox.handle('event', () => Promise.resolve(7))).resolves.toEqual({ handled: true, value: 7 })
    expect(warnings).toEqual([])
  })
})

describe('database.transaction', () => {
  it.for([
    { sql: 'COMMIT', isRetried: false },
    { sql: DDL, isRetried: !isMysql },
    { sql: 'BEGIN', isRetried: !isMysql },
    { sql: 'SAVEPOINT part', isRetried: true },
  ])('applies a change once if the response to a later $sql is lost', async ({ sql, isRetried }) => {
    let attempts = 0

    // A new client doesn't know the engine yet.
    const outcome = await createDataApiDatabase(clientOptions)
      .transaction(async (tx) => {
        await tx.execute(insertRow())
        if (++attempts === 1) {
          dataApi.lose('next', 'response')
        }
        await tx.execute(sql)
      })
      .catch((error: unknown) => error)

    const partlyCommitted = expect.objectContaining({ kind: 'ambiguous', errorName: 'TransactionOver' }) as unknown
    expect(outcome).toEqual(isRetried ? undefined : partlyCommitted)
    expect(await database.storedBy(id)).toEqual(['row'])
  })

  it.for([
    { before: 'nothing', isShared: false, outcome: undefined },
    { before: "another client's change", isShared: true, outcome: 'ambiguous' },
  ])('applies changes once if the callback restarts its transaction after $before', async ({ isShared, outcome }) => {
    let attempts = 0

    const committed = dataApi.transaction(async (tx) => {
      if (isShared) {
        const { transactionId } = tx
        await database.sdk.send(new ExecuteStatementCommand({ ...database.target, transactionId, sql: insertRow() }))
      }
      await sendAll(dataApi, tx, ['COMMIT', 'START TRANSACTION'])
      if (++attempts === 1) {
        dataApi.lose('next', 'response')
      }
      await tx.execute(insertRow())
    })

    expect(await committed.catch((error: unknown) => (error as { kind?: string }).kind)).toBe(outcome)
    expect(await database.storedBy(id)).toEqual(['row'])
    expect(warnings).toEqual(isShared ? [EARLY_END] : [])
  })

  it.for<[string, boolean]>([
    ['BEGIN; SELECT 1; ROLLBACK; BEGIN', true],
    ['INSERT; ROLLBACK; START TRANSACTION; INSERT; ROLLBACK; BEGIN', true],
    ['INSERT; ROLLBACK; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; BEGIN', true],
    ['INSERT; ROLLBACK WORK AND CHAIN', true],
    ['COMMIT AND CHAIN', true],
    ['SELECT 1; BEGIN; ROLLBACK; BEGIN', !isMysql],
    [`INSERT; ${DDL}; ROLLBACK; BEGIN`, !isMysql],
    ['ROLLBACK AND NO CHAIN', false],
    ['ROLLBACK /* AND CHAIN */', false],
    ['ROLLBACK; INSERT; BEGIN', false],
    ['INSERT; COMMIT AND CHAIN; ROLLBACK; BEGIN', false],
    ['INSERT; BEGIN; COMMIT AND CHAIN', false],
    ["CALL add_mark(0, 'row'); ROLLBACK; BEGIN", false],
  ])('warns after %s, and whether it retries a lost call is %s', async ([script, isRetried]) => {
    let attempts = 0

    const outcome = await dataApi
      .transaction(async (tx) => {
        await sendAll(dataApi, tx, script.replaceAll('INSERT', insertRow()).split('; '))
        if (++attempts === 1) {
          dataApi.lose('next', 'response')
        }
        await tx.execute(insertRow())
      })
      .then(
        () => database.storedBy(id),
        (error: unknown) => (error as { kind?: string }).kind,
      )

    expect(outcome).toEqual(isRetried ? ['row'] : 'ambiguous')
    expect(attempts).toBe(isRetried ? 2 : 1)
    expect(warnings).toEqual([EARLY_END])
  })

  it("doesn't accept an event that was rolled back as proof that the restarted transaction failed", async () => {
    const committed = dataApi.transaction(async (tx) => {
      await writeEvent(tx)
      await sendAll(dataApi, tx, ['ROLLBACK', 'BEGIN', insertRow()])
      dataApi.lose('commit', 'response')
    })

    await expect(committed).rejects.toMatchObject({ kind: 'ambiguous' })
    expect(await database.storedBy(id)).toEqual(['row'])
  })

  it("doesn't retry after an early commit if the transaction is wrapped", async () => {
    const client = createDataApiDatabase(clientOptions)
    const begin = client.begin.bind(client)
    client.begin = async () => new Proxy(await begin(), {})

    const committed = client.transaction(async (tx) => {
      await sendAll(dataApi, tx, [insertRow(), 'COMMIT'])
      dataApi.lose('next', 'response')
      await tx.execute('SELECT 1')
    })

    await expect(committed).rejects.toMatchObject({ kind: 'ambiguous' })
    expect(await database.storedBy(id)).toEqual(['row'])
  })

  it.for<[string, string, (commit: Promise<void>) => Promise<void>]>([
    ['rethrows the error', 'ambiguous', (commit) => commit],
    ['ignores the error', 'returned', (commit) => commit.catch(() => undefined)],
    ['throws without waiting', 'ambiguous', (commit) => Promise.race([commit, Promise.reject(new Error('own'))])],
  ])("commits once if tx.commit()'s response is lost and the callback %s", async ([, expectedOutcome, finish]) => {
    let attempts = 0

    const outcome = await dataApi
      .transaction(async (tx) => {
        await writeEvent(tx)
        if (++attempts === 1) {
          dataApi.lose('commit', 'response')
        }
        await finish(tx.commit())
      })
      .then(
        () => 'returned',
        (error: unknown) => (error as { kind?: string }).kind,
      )

    expect(outcome).toBe(expectedOutcome)
    expect(await database.storedBy(id)).toEqual(['event'])
  })

  it("retries if the callback's own commit is proven to have failed", async () => {
    let attempts = 0

    await dataApi.transaction(async (tx) => {
      await writeEvent(tx)
      if (++attempts === 1) {
        dataApi.lose('commit', 'transaction')
      }
      await tx.commit()
    })

    expect(attempts).toBe(2)
    expect(await database.storedBy(id)).toEqual(['event'])
  })

  it('succeeds if a helper commits last and the response to the final commit is lost', async () => {
    await dataApi.transaction(async (tx) => {
      await writeEvent(tx)
      await sendAll(dataApi, tx, ['BEGIN', insertRow(), 'COMMIT'])
      dataApi.lose('commit', 'response')
    })

    expect(await database.storedBy(id)).toEqual(['row', 'event'])
  })

  it("doesn't accept an event that was committed early as proof of later changes", async () => {
    const committed = dataApi.transaction(async (tx) => {
      await writeEvent(tx)
      await sendAll(dataApi, tx, ['COMMIT', 'BEGIN', insertRow()])
      dataApi.lose('commit', 'transaction')
    })

    await expect(committed).rejects.toMatchObject({ kind: 'ambiguous' })
    expect(await database.storedBy(id)).toEqual(['event'])
  })
})

describe('a nested ROLLBACK', () => {
  const dryRun = () => ['BEGIN', insertRow(), 'ROLLBACK']

  it.runIf(!isMysql).for([dataApi, joined])('fails if it discards earlier changes, with $name', async (driver) => {
    const committed = driver.transaction((tx) =>
      driver.inbox.once(tx, `a/${id}`, () => sendAll(driver, tx, [insertRow(), ...dryRun()])),
    )

    await expect(committed).rejects.toThrow('ROLLBACK also discarded the changes made before the nested BEGIN')
    expect(await database.storedBy(id)).toEqual([])
  })

  it("doesn't replace the error that two nested helpers roll back for", async () => {
    const committed = dataApi.transaction(async (tx) => {
      await sendAll(dataApi, tx, ['BEGIN', insertRow(), 'BEGIN', 'ROLLBACK', 'ROLLBACK'])
      throw new Error('own')
    })

    await expect(committed).rejects.toThrow('own')
    // On MySQL, the second BEGIN commits.
    expect(await database.storedBy(id)).toEqual(isMysql ? ['row'] : [])
  })

  it('only warns if there are no earlier changes', async () => {
    await dataApi.transaction((tx) => sendAll(dataApi, tx, ['SELECT 1', ...dryRun()]))

    expect(await database.storedBy(id)).toEqual([])
    expect(warnings).toEqual([EARLY_END])
  })
})

it('database.execute warns about BEGIN', async () => {
  await createDataApiDatabase(clientOptions).execute({ sql: 'BEGIN', repeatable: false })

  expect(warnings).toEqual([expect.stringContaining('BEGIN does not start a transaction')])
})

it("the client that runs migrations doesn't warn when it commits early", async () => {
  await createOperatorDatabase(clientOptions).transaction((tx) => tx.execute('COMMIT'))

  expect(warnings).toEqual([])
})
