import { Readable } from 'node:stream'
import { CompiledQuery, type Kysely } from 'kysely'
import mysql from 'mysql2/promise'
import { expect, onTestFinished, test, vi } from 'vitest'
import { createDataApiDatabase, createInbox, type DataApiTransaction } from '../../src/client/drivers/data-api.js'
import * as onMysql2 from '../../src/client/drivers/mysql2.js'
import { formatErrorWithoutValues } from '../../src/client/inbox/failure-text.js'
import { CONSUMER, PlanDatabase } from '../support/library/database.js'
import { createPlanDrivers, type Driver, type DriverName } from '../support/library/drivers.js'

// The generated plans in library.test.ts rarely or never include these transactions and don't count calls.

const database = await PlanDatabase.start()
const drivers = await createPlanDrivers(database)
const isMysql = database.engine === 'mysql'
const selectDrivers = (...names: DriverName[]) => drivers.filter(({ name }) => names.includes(name))
const [dataApi] = selectDrivers('/data-api') as [Driver<DataApiTransaction>]
const bySecondClient = (tx: DataApiTransaction) => (sql: string) => dataApi.sendBySecondClient!(tx, sql)

let lastId = 0
const insertRow = (id: number) => `INSERT INTO marks VALUES (${id}, 'row')`
const buildEvents = (id: number) => [{ eventType: 'event', aggregateId: String(id), payload: {} }]

test('a warm writer and inbox make only the necessary Data API calls', async () => {
  const countWarmCalls = async (run: (id: number) => Promise<unknown>) => {
    await run(++lastId)
    database.api.requests.length = 0
    await run(++lastId)
    return database.api.requests.length
  }

  const work = (id: number, sharesId: boolean) => async (tx: DataApiTransaction) => {
    await (sharesId ? bySecondClient(tx)(insertRow(id)) : tx.execute(insertRow(id)))
    await dataApi.outbox.write(tx, buildEvents(id))
  }

  const { inbox } = dataApi
  // The begin, the caller's statement, the write and the commit.
  const write = 4
  const recordCalls = isMysql ? 2 : 1
  for (const sharesId of [false, true]) {
    const checkCalls = sharesId ? 1 : 0
    expect({
      write: await countWarmCalls((id) => dataApi.transaction(work(id, sharesId))),
      handle: await countWarmCalls((id) => inbox.handle(`message/${id}`, work(id, sharesId))),
      once: await countWarmCalls((id) => dataApi.transaction((tx) => inbox.once(tx, `a/${id}`, work(id, sharesId)))),
    }).toEqual({
      write: write + checkCalls,
      handle: write + recordCalls + checkCalls,
      once: write + recordCalls + checkCalls,
    })
  }
})

test.runIf(!isMysql).for(drivers)(
  "an inbox handler's changes commit even if it switches to a role that can't read the inbox, with $name",
  async (driver) => {
    const id = ++lastId
    const handled = driver.inbox.handle(`message/${id}`, async (tx) => {
      await driver.send(tx, insertRow(id))
      await driver.send(tx, 'SET LOCAL ROLE pg_signal_backend')
    })

    await expect(handled).resolves.toMatchObject({ handled: true })
    expect(await database.storedBy(id)).toEqual(['row', 'record of message'])
  },
)

test.runIf(isMysql)(
  "a transaction isn't retried after a lost commit response if a procedure rolled back its event",
  async () => {
    const id = ++lastId
    const runOutsideTransaction = (sql: string) => database.sdk.executeStatement({ ...database.target, sql })
    await runOutsideTransaction('CREATE PROCEDURE begin_part() SAVEPOINT part')
    await runOutsideTransaction('CREATE PROCEDURE undo_part() ROLLBACK TO part')
    onTestFinished(() => dataApi.stopLosing())

    const committed = dataApi.transaction(
      async (tx) => {
        await tx.execute(insertRow(id))
        await tx.execute('CALL begin_part()')
        await dataApi.outbox.write(tx, buildEvents(id))
        await tx.execute('CALL undo_part()')
        dataApi.lose('commit', 'response')
      },
      { maxAttempts: 3 },
    )

    await expect(committed).rejects.toMatchObject({ kind: 'ambiguous' })
    expect(await database.storedBy(id)).toEqual(['row'])
  },
)

test.for([
  ['-- name: PlaceOrder\nSELECT 1', '/* shop */ SELECT 1'],
  ['(SELECT 1)', '(SELECT 1)'],
  isMysql ? ['SET @tenant = 1', 'SET @tenant = 2'] : ['SET LOCAL app.tenant = 1', 'SET LOCAL app.tenant = 2'],
  ['CREATE TEMPORARY TABLE IF NOT EXISTS draft (n integer)', `DROP ${isMysql ? 'TEMPORARY ' : ''}TABLE draft`],
  ['SAVEPOINT part', 'RELEASE SAVEPOINT part'],
] as const)(
  'a transaction lost in a failover is retried if it wrote its event between %j and %j',
  async ([before, after]) => {
    const id = ++lastId
    let attempts = 0
    onTestFinished(() => dataApi.stopLosing())

    await dataApi.transaction(
      async (tx) => {
        await tx.execute(before)
        await dataApi.outbox.write(tx, buildEvents(id))
        await tx.execute(after)
        if (++attempts === 1) {
          dataApi.lose('commit', 'transaction')
        }
      },
      { maxAttempts: 3 },
    )

    expect([attempts, await database.storedBy(id)]).toEqual([2, ['event']])
  },
)

test.for(['P0001', '45000'])(
  "the message of a procedure's SQLSTATE %s error is kept in the thrown error but redacted for logging",
  async (state) => {
    const [name, text] = [`refuse_${state}`, "'order value ''900'' is refused: CREDIT_LIMIT'"]
    const body = isMysql
      ? `SIGNAL SQLSTATE '${state}' SET MESSAGE_TEXT = ${text}`
      : `LANGUAGE plpgsql AS $$ BEGIN RAISE ${text} USING ERRCODE = '${state}'; END $$`
    await database.sdk.executeStatement({ ...database.target, sql: `CREATE PROCEDURE ${name}() ${body}` })

    const error = await dataApi.transaction((tx) => tx.execute(`CALL ${name}()`)).catch((failure: unknown) => failure)

    expect((error as Error).message).toContain("order value '900' is refused: CREDIT_LIMIT")
    expect(formatErrorWithoutValues(error)).not.toMatch(/900|CREDIT_LIMIT/)
  },
)

test('calling a missing procedure fails immediately with a permanent error', async () => {
  database.api.requests.length = 0
  await expect(database.api.databaseAs().execute({ sql: 'CALL missing()', repeatable: false })).rejects.toMatchObject({
    kind: 'permanent',
    message: expect.stringMatching(/^DatabaseErrorException .*does not exist/) as string,
  })
  expect(database.api.requests).toHaveLength(1)
})

test.runIf(isMysql)("a write after a second client's deadlock doesn't hide the rollback", async () => {
  const id = ++lastId
  const committed = dataApi.transaction(async (tx) => {
    await tx.execute(insertRow(id))
    await dataApi.outbox.write(tx, buildEvents(id))
    await database.fail('deadlock', bySecondClient(tx)).catch(() => undefined)
    await dataApi.outbox.write(tx, buildEvents(id))
  })

  await expect(committed).rejects.toMatchObject({ errorName: 'TransactionAborted' })
  expect(await database.storedBy(id)).not.toContain('row')
})

test.runIf(isMysql)(
  'a commit fails with TransactionAborted if a second client deadlocked in the transaction with autocommit off',
  async () => {
    const id = ++lastId
    const committed = dataApi.transaction(async (tx) => {
      const send = bySecondClient(tx)
      await send('SET autocommit = 0')
      await dataApi.outbox.write(tx, buildEvents(id))
      await database.fail('deadlock', send).catch(() => send(insertRow(id)))
    })

    await expect(committed).rejects.toMatchObject({ errorName: 'TransactionAborted' })
    expect(await database.storedBy(id)).toEqual([])
  },
)

test.runIf(isMysql).for(selectDrivers('/data-api', 'Kysely'))(
  'inbox.handle fails after a caught deadlock even if another delivery has since recorded the event, with $name',
  async (driver) => {
    const id = ++lastId
    const handled = driver.inbox.handle(`message/${id}`, async (tx) => {
      const send = (sql: string) => driver.sendBySecondClient?.(tx, sql) ?? driver.send(tx, sql)
      await database.fail('deadlock', send).catch(() => driver.inbox.handle(`message/${id}`, () => Promise.resolve()))
    })
    await expect(handled).rejects.toThrow(/transaction (was rolled back|ended while)/)
  },
)

test.runIf(isMysql)('no statement commits after a deadlock in a Kysely stream', async () => {
  const id = ++lastId
  const [kysely] = selectDrivers('Kysely') as [Driver<Kysely<object>>]
  const handled = kysely.inbox.handle(`message/${id}`, (tx) => {
    const stream = (sql: string) => Readable.from(tx.getExecutor().stream(CompiledQuery.raw(sql), 1)).toArray()
    return database.fail('deadlock', stream).catch(() => kysely.send(tx, insertRow(id)))
  })

  await expect(handled).rejects.toMatchObject({ code: 'TransactionOver' })
  expect(await database.storedBy(id)).toEqual([])
})

test.runIf(isMysql)('no statement commits after a deadlock in a mysql2 version without serverStatus', async () => {
  const id = ++lastId
  const pool = mysql.createPool(database.url)
  onTestFinished(() => pool.end())
  pool.pool.on('connection', (inner) =>
    Object.defineProperty(inner, 'serverStatus', { get: () => undefined, set: vi.fn() }),
  )
  const handled = onMysql2
    .createInbox({ database: pool, consumer: CONSUMER })
    .handle(`message/${id}`, (tx) =>
      database.fail('deadlock', (sql) => tx.query(sql)).catch(() => tx.query(insertRow(id))),
    )

  await expect(handled).rejects.toMatchObject({ code: 'TransactionOver' })
  expect(await database.storedBy(id)).toEqual([])

  const idle = await pool.getConnection()
  await expect(onMysql2.createOutbox().write(idle, buildEvents(id))).rejects.toThrow('beginTransaction')
})

test('a transaction can still write events after an inbox handler fails inside a savepoint', async () => {
  const id = ++lastId
  await dataApi.transaction(async (tx) => {
    const inSavepoint = async <Value>(work: (tx: DataApiTransaction) => Promise<Value>) => {
      await tx.execute('SAVEPOINT part')
      return work(tx).finally(() => tx.execute('ROLLBACK TO SAVEPOINT part'))
    }

    const inbox = createInbox({
      database: { ...database.api.databaseAs(), transaction: inSavepoint },
      consumer: CONSUMER,
    })

    await expect(inbox.handle(`message/${id}`, () => Promise.reject(new Error('no stock')))).rejects.toThrow('no stock')
    await dataApi.outbox.write(tx, buildEvents(id))
  })

  expect(await database.storedBy(id)).toEqual(['event'])
})

test.for(['response', 'transaction'] as const)(
  'a transaction wrapped in a Proxy stores its event once if the %s is lost during the commit',
  async (loss) => {
    const id = ++lastId
    const wrapped = database.api.databaseAs()
    const begin = wrapped.begin.bind(wrapped)
    wrapped.begin = async () => new Proxy(await begin(), {})
    onTestFinished(() => dataApi.stopLosing())
    dataApi.lose('commit', loss)

    await wrapped.transaction((tx) => dataApi.outbox.write(tx, buildEvents(id)), { maxAttempts: 3 })

    expect(await database.storedBy(id)).toEqual(['event'])
  },
)

test('the SDK client receives BeginTransaction and CommitTransaction inputs without extra properties', async () => {
  const { sdk, target } = database
  const { resourceArn, secretArn } = target
  const send = vi.spyOn(sdk, 'send')
  onTestFinished(() => send.mockRestore())
  const transactionId = await createDataApiDatabase({ ...target, client: sdk }).transaction((tx) =>
    Promise.resolve(tx.transactionId),
  )
  const inputs = send.mock.calls.map(([command]) => command.input)

  expect([inputs[0], inputs.at(-1)]).toEqual([target, { resourceArn, secretArn, transactionId }])
})

test('an inbox.once callback can commit a transaction from joinTransaction', async () => {
  const id = ++lastId
  const { sdk, target, api } = database
  const { transactionId = '' } = await sdk.beginTransaction(target)
  const commit = () => sdk.commitTransaction({ ...target, transactionId })
  const result = await dataApi.inbox.once(api.databaseAs().joinTransaction(transactionId), `a/${id}`, commit)

  expect([result.handled, await database.storedBy(id)]).toEqual([true, ['record of a']])
})

test('inbox.once fails if its callback catches a deadlock in a transaction from joinTransaction', async () => {
  const [joined] = selectDrivers('joinTransaction') as [Driver<DataApiTransaction>]
  const id = ++lastId

  const committed = joined.transaction((tx) =>
    joined.inbox.once(tx, `a/${id}`, () => database.fail('deadlock', bySecondClient(tx)).catch(() => undefined)),
  )

  await expect(committed).rejects.toMatchObject({ errorName: 'TransactionAborted' })
})
