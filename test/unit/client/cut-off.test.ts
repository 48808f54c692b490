import { DummyDriver, Kysely, PostgresAdapter, PostgresIntrospector, PostgresQueryCompiler, sql } from 'kysely'
import type { CompiledQuery, DatabaseConnection, Transaction } from 'kysely'
import { expect, onTestFinished, test, vi } from 'vitest'
import { inGatedTransaction } from '../../../src/client/drivers/libraries/kysely-gate.js'
import { createDriverInbox } from '../../../src/client/inbox/inbox.js'

test.for(['before', 'after'])(
  'the inbox releases a connection only after its timed-out handler returns if the driver throws %s ending the session',
  async (when) => {
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())

    const steps: string[] = []
    const inbox = createDriverInbox<object, object>(
      {
        engineOf: () => Promise.resolve('postgres'),
        run: () => Promise.resolve([{ recorded: 1, markable: 1, present: 0 }]),
      },
      { database: {}, consumer: 'stock' },
      (_, work) => work({}).finally(() => steps.push('released')),
      async (_, endSession) => {
        if (when === 'after') {
          await endSession({ how: 'abort' })
        }
        throw new TypeError('this version lacks a member')
      },
    )
    const handler = () => new Promise((resolve) => setTimeout(resolve, 20_000)).then(() => steps.push('returned'))
    const context = { getRemainingTimeInMillis: () => 10_000 }

    const failure = inbox.handle('e1', handler, { context }).catch((error: unknown) => error)

    await vi.runAllTimersAsync()

    expect(await failure).toMatchObject({ code: 'HandlerTimedOut' })
    // A second transaction can follow, which looks for a half commit.
    expect(steps.slice(0, 2)).toEqual(['returned', 'released'])
  },
)

test.each([
  [10_000, 'while waiting for the database'],
  [400, 'increase its timeout'],
  [400, 'retryFor and retryDelay by the same factor'],
])(
  'if a Lambda function has %i ms left and starting the transaction times out, the inbox\'s error says "%s"',
  async (remainingMs, expected) => {
    vi.useFakeTimers()
    onTestFinished(() => void vi.useRealTimers())
    let begin!: (tx: object) => void
    const inbox = createDriverInbox<object, object>(
      { engineOf: () => Promise.resolve('postgres'), run: () => Promise.resolve([]) },
      { database: {}, consumer: 'stock' },
      (_, work) => new Promise<object>((resolve) => (begin = resolve)).then(work),
      () => Promise.resolve('refusing'),
    )
    const context = { getRemainingTimeInMillis: () => remainingMs }

    const delivery = inbox.handle('e1', () => Promise.resolve(), { context })
    await vi.advanceTimersToNextTimerAsync()
    begin({})

    await expect(delivery).rejects.toThrow(expected)
  },
)

/** Like some real dialects, this one compares connections by identity and uses private members. */
function createRecordingKysely() {
  const sent: string[] = []
  const connection = new (class implements DatabaseConnection {
    readonly #sent = sent
    executeQuery(query: CompiledQuery) {
      this.#sent.push(query.sql)
      return Promise.resolve({ rows: [] })
    }
    streamQuery = () => expect.unreachable()
  })()

  const record = (step: string) => (usedConnection: DatabaseConnection) => {
    sent.push(usedConnection === connection ? step : `${step} on another connection`)
    return Promise.resolve()
  }
  const driver = Object.assign(new DummyDriver(), {
    acquireConnection: () => Promise.resolve(connection),
    beginTransaction: record('begin'),
    commitTransaction: record('commit'),
    rollbackTransaction: record('rollback'),
  })

  const db = new Kysely<unknown>({
    dialect: {
      createDriver: () => driver,
      createAdapter: () => new PostgresAdapter(),
      createQueryCompiler: () => new PostgresQueryCompiler(),
      createIntrospector: (kysely) => new PostgresIntrospector(kysely),
    },
  })

  return { db, sent }
}

test('a Kysely inbox transaction rejects statements after it is rolled back', async () => {
  const { db, sent } = createRecordingKysely()
  let retainedConnection!: DatabaseConnection
  const failing = inGatedTransaction(db, async (trx) => {
    await sql`early`.execute(trx)
    retainedConnection = await trx.getExecutor().provideConnection((connection) => Promise.resolve(connection))
    throw new Error('no')
  })

  await expect(failing).rejects.toThrow('no')
  expect(() => retainedConnection.executeQuery(sql`late`.compile(db))).toThrow(
    'the inbox has abandoned this transaction',
  )
  expect(() => retainedConnection.streamQuery(sql`late`.compile(db), 1)).toThrow(
    'the inbox has abandoned this transaction',
  )
  expect(sent).toEqual(['begin', 'early', 'rollback'])
})

test('rolling back a Kysely inbox transaction does not block other transactions', async () => {
  const { db, sent } = createRecordingKysely()
  const members = Object.getOwnPropertyNames(db.getExecutor())
  const failing = inGatedTransaction(db, () => Promise.reject(new Error('no'))).catch(() => undefined)
  const runOtherTransaction = (trx: Transaction<unknown>) => failing.then(() => sql`other`.execute(trx))

  await Promise.all([db.transaction().execute(runOtherTransaction), inGatedTransaction(db, runOtherTransaction)])

  expect(sent.filter((step) => step === 'other')).toHaveLength(2)
  expect(Object.getOwnPropertyNames(db.getExecutor())).toEqual(members)
})
