// A Data API transaction reports a commit only if it stored both its changes and their events.
import {
  BeginTransactionCommand,
  CommitTransactionCommand,
  ExecuteStatementCommand,
  RDSDataClient,
  RollbackTransactionCommand,
} from '@aws-sdk/client-rds-data'
import { drizzle } from 'drizzle-orm/aws-data-api/pg'
import { afterAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import {
  createDataApiDatabase,
  createOutbox,
  createRdsDataClient,
  type DataApiTransaction,
  type NewEvent,
} from '../../src/client/drivers/data-api.js'
import { createOutbox as createDrizzleOutbox } from '../../src/client/drivers/drizzle.js'
import { systemRandom } from '../../src/platform/system-clock.js'
import type { FaultRule } from '../support/database/data-api.js'
import { EXISTING_KEY, PlanDatabase } from '../support/library/database.js'
import { createFastClock } from '../support/library/drivers.js'

const server = await PlanDatabase.start()
const { api, sdk, target } = server
const isMysql = server.engine === 'mysql'
const client = createRdsDataClient(api.clientConfig)
afterAll(() => client.destroy())
const database = createDataApiDatabase({
  ...target,
  client: sdk,
  clock: createFastClock(),
  // Without jitter, the last retry starts 3.7 s before the deadline. A later retry could time out.
  random: { ...systemRandom, next: () => 1 },
  defaultDeadlineMs: 20_000,
})
const outbox = createOutbox()

const THROTTLED = { kind: 'error', name: 'ThrottlingException', status: 429 } as const
const ignore = () => undefined
let id = 0

const insertRow = (mark = 'row') => `INSERT INTO marks VALUES (${id}, '${mark}')`
const buildEvent = (fields?: Partial<NewEvent>): NewEvent => ({
  eventType: 'event',
  aggregateId: String(id),
  payload: {},
  ...fields,
})

interface Session {
  send(sql: string): Promise<unknown>
  write(events: NewEvent[]): Promise<unknown>
}
type Transact = (work: (session: Session) => Promise<unknown>) => Promise<unknown>

const sendWith = (sender: RDSDataClient, transactionId: string | undefined) => (sql: string) =>
  sender.send(new ExecuteStatementCommand({ ...target, transactionId, sql }))

const toSession = (tx: DataApiTransaction): Session => ({
  send: (sql) => tx.execute(sql),
  write: (events) => outbox.write(tx, events),
})

/** Doesn't roll back after a failed commit. */
const joinedTo =
  (owner: RDSDataClient): Transact =>
  async (work) => {
    const { transactionId } = await owner.send(new BeginTransactionCommand(target))
    try {
      await work({ ...toSession(database.joinTransaction(transactionId!)), send: sendWith(owner, transactionId) })
    } catch (error) {
      await owner.send(new RollbackTransactionCommand({ ...target, transactionId }))
      throw error
    }
    await owner.send(new CommitTransactionCommand({ ...target, transactionId }))
  }

/** A new writer doesn't know the engine yet. */
const withDrizzle =
  (sender: RDSDataClient): Transact =>
  (work) =>
    drizzle(sender, target).transaction((tx) =>
      work({ send: async (sql) => tx.execute(sql), write: (events) => createDrizzleOutbox().write(tx, events) }),
    )

const withSecondClient: Transact = (work) =>
  database.transaction((tx) => work({ ...toSession(tx), send: sendWith(client, tx.transactionId) }))

/** In these transactions, `createRdsDataClient()` sends the service's statements. */
const clientTransactions: [string, Transact][] = [
  ['a transaction that createRdsDataClient() began', joinedTo(client)],
  ['a transaction shared with createRdsDataClient()', withSecondClient],
]
if (!isMysql) {
  clientTransactions.push(['Drizzle on createRdsDataClient()', withDrizzle(client)])
}

const transactions: [string, Transact][] = [
  ['database.transaction', (work) => database.transaction((tx) => work(toSession(tx)))],
  ['a wrapped transaction', (work) => database.transaction((tx) => work(toSession(new Proxy(tx, {}))))],
  ...clientTransactions,
]

const writeInvalid = (session: Session) => session.write([buildEvent({ eventType: '' })])
const writeDuplicate = (session: Session) => session.write([buildEvent({ idempotencyKey: EXISTING_KEY })])

const failedWrites: [string, (session: Session) => Promise<unknown>][] = [
  ['is invalid', writeInvalid],
  ['is a duplicate', writeDuplicate],
  [
    'never arrives',
    (session) => {
      api.inject({ match: 'events', fault: { kind: 'reset' } })
      return session.write([buildEvent()])
    },
  ],
]

beforeEach(() => {
  id++
  onTestFinished(async () => {
    api.clearFaults()
    await server.expireTransactions()
  })
})

describe.each(transactions)('%s', (_, transact) => {
  it.for(failedWrites)('fails and stores nothing if a caught write %s', async ([, failToWrite]) => {
    const committed = transact(async (session) => {
      await session.send(insertRow())
      await failToWrite(session).catch(ignore)
    })

    await expect(committed).rejects.toThrow(/./)
    expect(await server.storedBy(id)).toEqual([])
    expect(api.dataApi.openTransactions()).toEqual([])
  })

  it('fails if a write and every call after it are throttled until the commit', async () => {
    const committed = transact(async (session) => {
      await session.send(insertRow())
      api.inject({ operation: 'Execute', times: Infinity, fault: THROTTLED })
      await session.write([buildEvent()]).catch(ignore)
      api.clearFaults()
    })

    await expect(committed).rejects.toThrow(/./)
    expect(await server.storedBy(id)).toEqual([])
  })

  it('commits if a failed write is rolled back to an earlier savepoint', async () => {
    await transact(async (session) => {
      await session.send(insertRow())
      await session.send('SAVEPOINT part')
      await writeDuplicate(session).catch(ignore)
      await session.send(insertRow('undone'))
      await session.send('ROLLBACK TO SAVEPOINT part')
      await session.write([buildEvent()])
    })

    expect(await server.storedBy(id)).toEqual(['row', 'event'])
  })

  it('fails if the savepoint was set after the failed write', async () => {
    const committed = transact(async (session) => {
      await session.send(insertRow())
      await writeInvalid(session).catch(ignore)
      await session.send('SAVEPOINT part').catch(ignore)
      await session.send('ROLLBACK TO SAVEPOINT part').catch(ignore)
    })

    await expect(committed).rejects.toThrow(/./)
    expect(await server.storedBy(id)).toEqual([])
  })

  it("fails if the rollback to a savepoint is throttled and doesn't run", async () => {
    const committed = transact(async (session) => {
      await session.send('SAVEPOINT part')
      await session.send(insertRow())
      api.inject({ match: 'ROLLBACK TO', times: Infinity, fault: THROTTLED })
      await session.send('ROLLBACK TO SAVEPOINT part').catch(ignore)
    })

    await expect(committed).rejects.toMatchObject({ kind: 'transaction-lost', errorName: 'ThrottlingException' })
    expect(await server.storedBy(id)).toEqual([])
  })

  it("throws the write's error if the service rethrows it", async () => {
    await expect(transact(writeDuplicate)).rejects.toMatchObject({ code: 'DuplicateEvent' })
  })

  it("explains a failed commit, and doesn't affect the next transaction", async () => {
    const committed = transact((session) => writeInvalid(session).catch(ignore))
    await expect(committed).rejects.toThrow(/eventType|outbox\.write failed/)

    await transact((session) => session.write([buildEvent()]))

    expect(await server.storedBy(id)).toEqual(['event'])
  })
})

describe.runIf(!isMysql)('Drizzle on a plain SDK client', () => {
  const plainClient = new RDSDataClient({ ...api.clientConfig, maxAttempts: 1 })
  afterAll(() => plainClient.destroy())

  it.for<[string, FaultRule['fault']]>([
    ['is throttled', THROTTLED],
    ['fails in the database', { kind: 'error', name: 'DatabaseErrorException', message: 'SQLState: 55P03' }],
  ])('fails and stores nothing if a caught write %s', async ([, fault]) => {
    const committed = withDrizzle(plainClient)(async (session) => {
      await session.send(insertRow())
      api.inject({ operation: 'Execute', times: Infinity, fault })
      await session.write([buildEvent()]).catch(ignore)
    })

    await expect(committed).rejects.toThrow(/./)
    expect(await server.storedBy(id)).toEqual([])
  })

  it('commits after a rollback to an earlier savepoint, even if a later one was rejected', async () => {
    const newClient = new RDSDataClient({ ...api.clientConfig, maxAttempts: 1 })
    onTestFinished(() => newClient.destroy())

    await withDrizzle(newClient)(async (session) => {
      await session.send('SAVEPOINT part')
      await writeDuplicate(session).catch(ignore)
      await session.send('SAVEPOINT later').catch(ignore)
      await session.send('ROLLBACK TO SAVEPOINT part')
      await session.write([buildEvent()])
    })

    expect(await server.storedBy(id)).toEqual(['event'])
  })
})

describe('a transaction that a plain SDK client began', () => {
  const transact = joinedTo(sdk)

  it.for(failedWrites)('fails and stores nothing if a caught write %s', async ([, failToWrite]) => {
    const committed = transact(async (session) => {
      await session.send(insertRow())
      await failToWrite(session).catch(ignore)
    })

    await expect(committed).rejects.toThrow(/./)
    expect(await server.storedBy(id)).toEqual([])
  })

  it.runIf(!isMysql)('commits on PostgreSQL if a failed write is rolled back to a savepoint', async () => {
    await transact(async (session) => {
      await session.send('SAVEPOINT part')
      await writeInvalid(session).catch(() => session.send('ROLLBACK TO SAVEPOINT part'))
      await session.write([buildEvent()])
    })

    expect(await server.storedBy(id)).toEqual(['event'])
  })
})

describe.each(clientTransactions)('after a caught database error, %s', (_, transact) => {
  const catchError = (fail: (session: Session) => Promise<unknown>) =>
    transact(async (session) => {
      await session.write([buildEvent()])
      await fail(session).catch(ignore)
    })
  const failWithDuplicate = (session: Session) => server.fail('duplicate key', (sql) => session.send(sql))

  const postgresFailures: [string, (session: Session) => Promise<unknown>][] = [
    ['a duplicate key', failWithDuplicate],
    [
      'a statement timeout',
      (session) =>
        session.send('SET LOCAL statement_timeout = 200').then(() => session.send('SELECT 1 FROM pg_sleep(9)')),
    ],
    [
      'an error whose response is lost',
      (session) => {
        api.inject({ fault: { kind: 'drop-reply' } })
        return failWithDuplicate(session)
      },
    ],
  ]

  it.runIf(!isMysql).for(postgresFailures)('fails if PostgreSQL aborted it because of %s', async ([, fail]) => {
    await expect(catchError(fail)).rejects.toMatchObject({ name: 'SqlError' })

    expect(await server.storedBy(id)).toEqual([])
  })

  it.runIf(isMysql)('commits if MySQL rolled back only the statement', async () => {
    await catchError(failWithDuplicate)

    expect(await server.storedBy(id)).toEqual(['event'])
  })

  it("doesn't store later statements after a deadlock", async () => {
    const committed = transact(async (session) => {
      await server.fail('deadlock', (sql) => session.send(sql)).catch(ignore)
      await session.send(insertRow()).catch(ignore)
      await session.write([buildEvent()]).catch(ignore)
    })

    await expect(committed).rejects.toThrow(/./)
    expect(await server.storedBy(id)).toEqual([])
  })

  it('commits after a rollback to a savepoint', async () => {
    await catchError(async (session) => {
      await session.send('SAVEPOINT part')
      await failWithDuplicate(session).catch(() => session.send('ROLLBACK TO SAVEPOINT part'))
    })

    expect(await server.storedBy(id)).toEqual(['event'])
  })
})
