// Covers the warnings and errors when a caller tries to end its transaction. library.test.ts checks what gets stored.
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import { createDataApiDatabase, type DataApiTransaction } from '../../src/client/drivers/data-api.js'
import { createInbox as createPgInbox } from '../../src/client/drivers/pg.js'
import { processWide } from '../../src/platform/process-wide.js'
import { createDataApiDatabase as createOperatorDatabase } from '../../src/db/data-api/database.js'
import { PlanDatabase } from '../support/library/database.js'
import { createPlanDrivers, type Driver } from '../support/library/drivers.js'

const database = await PlanDatabase.start()
const allDrivers = await createPlanDrivers(database)
const drivers = allDrivers.filter(({ name }) => name !== 'joinTransaction')
const dataApi = allDrivers[0] as Driver<DataApiTransaction>
const otherDrivers = drivers.filter((driver) => driver !== dataApi)
const isMysql = database.engine === 'mysql'
const clientOptions = { ...database.target, client: database.sdk }

const DDL = 'DROP TABLE IF EXISTS missing'
const EARLY_END = expect.stringContaining('ended a transaction early') as string

let id = 0
let warnings: string[] = []
const insertRow = () => `INSERT INTO marks VALUES (${id}, 'row')`
const writeEvent = (tx: DataApiTransaction) =>
  dataApi.outbox.write(tx, [{ eventType: 'event', aggregateId: String(id), payload: {} }])
const retryTransaction = (work: (tx: DataApiTransaction) => Promise<void>) =>
  createDataApiDatabase(clientOptions).transaction(work, { maxAttempts: 3 })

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
  it.for(otherDrivers)('succeeds and warns once if handlers commit as their last step, with $name', async (driver) => {
    for (const event of ['a', 'b']) {
      await driver.inbox.handle(`${event}/${id}`, (tx) => sendAll(driver, tx, ['BEGIN', insertRow(), 'COMMIT']))
    }

    expect(await database.storedBy(id)).toEqual(['row', 'row', 'record of a', 'record of b'])
    expect(warnings).toEqual([EARLY_END])
  })

  it.for(drivers)("doesn't warn about savepoints, a nested inbox or a failure, with $name", async (driver) => {
    const effect = async (tx: unknown) => {
      await sendAll(driver, tx, [insertRow(), 'SAVEPOINT part', 'ROLLBACK TO part'])
      await sendAll(driver, tx, isMysql ? [] : [DDL, 'RESET ALL'])
      await driver.inbox.once(tx, `a/${id}`, () => Promise.resolve())
    }

    const failed = driver.inbox.handle(`message/${id}`, (tx) => effect(tx).then(() => Promise.reject(new Error('own'))))
    await expect(failed).rejects.toThrow('own')
    await driver.inbox.handle(`message/${id}`, effect)

    expect(await database.storedBy(id)).toHaveLength(3)
    expect(warnings).toEqual([])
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
  const endingStatements = ['COMMIT', 'ROLLBACK', 'BEGIN', '/* helper */ start transaction']
  if (isMysql) {
    endingStatements.push(DDL, 'TRUNCATE ballast', 'SET autocommit = 1')
  }

  it.for(endingStatements)('rejects %s and stores nothing, even if the error is caught', async (sql) => {
    let error: unknown

    // A new client doesn't know the engine yet.
    const committed = createDataApiDatabase(clientOptions).transaction(async (tx) => {
      await tx.execute(insertRow())
      error = await tx.execute(sql).catch((thrown: unknown) => thrown)
    })

    await expect(committed).rejects.toMatchObject({ errorName: 'TransactionControl' })
    expect(error).toMatchObject({ kind: 'permanent', errorName: 'TransactionControl' })
    expect(await database.storedBy(id)).toEqual([])
  })

  it('accepts savepoints, temporary tables and, on PostgreSQL, other DDL', async () => {
    await dataApi.transaction(async (tx) => {
      await sendAll(dataApi, tx, [insertRow(), 'SAVEPOINT part', 'ROLLBACK WORK TO part', 'RELEASE SAVEPOINT part'])
      await tx.execute('CREATE TEMPORARY TABLE draft (n integer)')
      await sendAll(dataApi, tx, isMysql ? ['DROP TEMPORARY TABLE draft'] : ['TRUNCATE draft', 'DROP TABLE draft'])
    })

    expect(await database.storedBy(id)).toEqual(['row'])
  })

  it.for<[string, string, (commit: Promise<void>) => Promise<void>]>([
    ['rethrows the error', 'ambiguous', (commit) => commit],
    ['ignores the error', 'returned', (commit) => commit.catch(() => undefined)],
    ['throws without waiting', 'ambiguous', (commit) => Promise.race([commit, Promise.reject(new Error('own'))])],
  ])("commits once if tx.commit()'s response is lost and the callback %s", async ([, expectedOutcome, finish]) => {
    let attempts = 0

    const outcome = await retryTransaction(async (tx) => {
      await writeEvent(tx)
      if (++attempts === 1) {
        dataApi.lose('commit', 'response')
      }
      await finish(tx.commit())
    }).then(
      () => 'returned',
      (error: unknown) => (error as { kind?: string }).kind,
    )

    expect(outcome).toBe(expectedOutcome)
    expect(await database.storedBy(id)).toEqual(['event'])
  })

  it("retries if the callback's own commit is proven to have failed", async () => {
    let attempts = 0

    await retryTransaction(async (tx) => {
      await writeEvent(tx)
      if (++attempts === 1) {
        dataApi.lose('commit', 'transaction')
      }
      await tx.commit()
    })

    expect(attempts).toBe(2)
    expect(await database.storedBy(id)).toEqual(['event'])
  })
})

it('database.execute rejects BEGIN and accepts DDL', async () => {
  const client = createDataApiDatabase(clientOptions)

  await expect(client.execute({ sql: 'BEGIN', repeatable: false })).rejects.toThrow('use database.transaction')
  await expect(client.execute({ sql: DDL, repeatable: false })).resolves.toMatchObject({ rows: [] })
})

it('the client that runs migrations can commit early', async () => {
  await createOperatorDatabase(clientOptions).transaction((tx) => sendAll(dataApi, tx, [insertRow(), 'COMMIT']))

  expect(await database.storedBy(id)).toEqual(['row'])
})
