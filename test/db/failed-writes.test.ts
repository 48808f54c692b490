// A service can catch the error from `write`. Its change must not commit then, and other requests must not be affected.
import { sql as drizzleSql } from 'drizzle-orm'
import { drizzle as drizzleOnMysql2 } from 'drizzle-orm/mysql2'
import { drizzle as drizzleOnPg } from 'drizzle-orm/node-postgres'
import { Kysely, MysqlDialect, PostgresDialect, SingleConnectionProvider, sql as kyselySql } from 'kysely'
import mysql from 'mysql2'
import pg from 'pg'
import { afterAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import * as onDrizzle from '../../src/client/drivers/drizzle.js'
import type { Inbox, NewEvent, Outbox, OutboxOptions } from '../../src/client/drivers/shared/exports.js'
import * as onKysely from '../../src/client/drivers/kysely.js'
import * as onMysql2 from '../../src/client/drivers/mysql2.js'
import * as onPg from '../../src/client/drivers/pg.js'
import * as onSql from '../../src/client/drivers/sql.js'
import { writesEvents } from '../../src/db/data-api/writes-events.js'
import { FAILED_WRITE } from '../../src/store/shared/failed-write.js'
import { isMysql } from '../support/database/engine.js'
import { EXISTING_KEY, PlanDatabase } from '../support/library/database.js'
import { printError } from '../support/telemetry/printed-error.js'

interface Connection {
  query(sql: string, values?: unknown[]): Promise<unknown>
  release(): void
}

interface Library<Tx = never> {
  createOutbox(options?: OutboxOptions): Outbox<Tx>
  createInbox(): Inbox<Tx>
  transaction(work: (tx: Tx) => Promise<unknown>): Promise<unknown>
  send(tx: Tx, sql: string): Promise<unknown>
}

const database = await PlanDatabase.start()

// With one connection, each transaction inherits whatever the previous one left behind.
const pgPool = new pg.Pool({ connectionString: database.url, max: 1 })
const mysqlOptions = { uri: database.url, connectionLimit: 1, allowPublicKeyRetrieval: true }
const mysqlPool = mysql.createPool(mysqlOptions)
afterAll(() => Promise.all([pgPool.end(), mysqlPool.promise().end()]))

const pool = isMysql ? mysqlPool.promise() : pgPool
const onDriver = isMysql ? onMysql2 : onPg
const connect = (): Promise<Connection> => (isMysql ? mysqlPool.promise().getConnection() : pgPool.connect())

async function inTransaction(work: (tx: Connection) => Promise<unknown>): Promise<void> {
  const connection = await connect()
  try {
    await connection.query('BEGIN')
    await work(connection)
    await connection.query('COMMIT')
  } catch (error) {
    await connection.query('ROLLBACK')
    throw error
  } finally {
    connection.release()
  }
}

const consumer = 'plans'
const drizzle = (isMysql
  ? drizzleOnMysql2(mysqlPool.promise())
  : drizzleOnPg(pgPool)) as unknown as onDrizzle.DrizzleDatabase<never>
const dialect = isMysql ? new MysqlDialect({ pool: mysqlPool }) : new PostgresDialect({ pool: pgPool })
const kysely = new Kysely<object>({ dialect })

const driver: Library = {
  createOutbox: onDriver.createOutbox,
  createInbox: () => onDriver.createInbox({ consumer, database: pool as never }) as never,
  transaction: inTransaction as Library['transaction'],
  send: (tx: Connection, sql) => tx.query(sql),
}
const libraries: Readonly<Record<string, Library>> = {
  'the driver': driver,
  "/sql and the driver's connection": {
    ...driver,
    createOutbox: onSql.createOutbox,
    createInbox: () => onSql.createInbox({ consumer, database: { transaction: inTransaction as never } }) as never,
  },
  Drizzle: {
    createOutbox: onDrizzle.createOutbox,
    createInbox: () => onDrizzle.createInbox({ consumer, database: drizzle }),
    transaction: (work) => drizzle.transaction(work),
    send: async (tx: onDrizzle.DrizzleTransaction, sql) => await tx.execute(drizzleSql.raw(sql)),
  },
  Kysely: {
    createOutbox: onKysely.createOutbox,
    createInbox: () => onKysely.createInbox({ consumer, database: kysely }) as never,
    transaction: (work) => kysely.transaction().execute(work as never),
    send: (tx, sql) => kyselySql.raw(sql).execute(tx),
  },
}

let planId = 0
beforeEach(() => {
  planId++
})

const insertMark = (mark: string): string => `INSERT INTO marks VALUES (${planId}, '${mark}')`
const listStored = async (): Promise<string[]> => (await database.storedBy(planId)).toSorted()
const buildEvent = (more?: Partial<NewEvent>): NewEvent => ({
  eventType: 'event',
  aggregateId: String(planId),
  payload: {},
  ...more,
})
const ignore = (): undefined => undefined

const FAILURES = [
  { failure: 'an invalid event', fields: { eventType: '' }, error: /eventType must be/ },
  { failure: 'a duplicate key', fields: { idempotencyKey: EXISTING_KEY }, error: /same idempotency key/ },
  { failure: 'a database error', fields: {}, schema: 'elsewhere', error: /elsewhere/ },
]

describe.each(Object.entries(libraries))('with %s', (_, library) => {
  const placeOrder = async (tx: never): Promise<void> => {
    await library.send(tx, insertMark('change'))
    await library.createOutbox().write(tx, [buildEvent()])
  }

  describe.each(FAILURES)('a write that fails because of $failure', ({ fields, schema, error }) => {
    const outbox = library.createOutbox({ schema })
    const fail = (tx: never) => outbox.write(tx, [buildEvent(fields)])
    const catchFailure = async (tx: never): Promise<void> => {
      await library.send(tx, insertMark('lost change'))
      await fail(tx).catch(ignore)
    }

    test('makes the commit throw, but not the next one', async () => {
      expect(await library.transaction(catchFailure).catch(printError)).toContain(FAILED_WRITE)
      await library.transaction(placeOrder)

      expect(await listStored()).toEqual(['change', 'event'])
    })

    test("fails a handler that catches the error, but not the event's next delivery", async () => {
      const inbox = library.createInbox()

      await expect(inbox.handle(`message/${planId}`, catchFailure)).rejects.toBeInstanceOf(Error)
      await inbox.handle(`message/${planId}`, placeOrder)

      expect(await listStored()).toEqual(['change', 'event', 'record of message'])
    })

    test('keeps its error if the caller lets it propagate', async () => {
      expect(await library.transaction(fail).catch(printError)).toMatch(error)
    })

    test('is undone by a rollback to an earlier savepoint', async () => {
      await library.transaction(async (tx) => {
        await library.send(tx, 'SAVEPOINT earlier')
        await catchFailure(tx)
        await fail(tx).catch(ignore)
        await library.send(tx, '-- Undo it.\nROLLBACK TO SAVEPOINT earlier')
        await placeOrder(tx)
      })

      expect(await listStored()).toEqual(['change', 'event'])
    })

    test("isn't undone by a rollback to a later savepoint", async () => {
      const result = library.transaction(async (tx) => {
        await catchFailure(tx)
        await library.send(tx, '-- Too late.\nSAVEPOINT later').catch(ignore)
        await library.send(tx, 'ROLLBACK/* a comment */TO later').catch(ignore)
      })

      expect(await result.catch(printError)).toContain(FAILED_WRITE)
      expect(await listStored()).toEqual([])
    })
  })

  test("a database error doesn't reveal a single event's values", async () => {
    const outbox = library.createOutbox({ schema: 'elsewhere' })
    const event = buildEvent({ orderingKey: 'private', headers: { tenant: 'private' }, payload: { name: 'private' } })

    const printed = await library.transaction((tx) => outbox.write(tx, [event])).catch(printError)

    expect(printed).toContain('elsewhere')
    expect(printed).not.toContain('private')
  })

  test('one event without an idempotency key is written with a plain INSERT', async () => {
    const query = vi.spyOn(
      findOwner((isMysql ? mysql.Connection : pg.Client).prototype as unknown as Connection, 'query'),
      'query',
    )
    onTestFinished(() => query.mockRestore())

    await library.transaction((tx) => library.createOutbox().write(tx, [buildEvent()]))

    expect(JSON.stringify(query.mock.calls.map(([statement]) => statement))).toMatch(/\.events \([\w, ]+\) VALUES/)
    expect(await listStored()).toEqual(['event'])
  })

  test("an invalid write that isn't awaited makes the commit throw", async () => {
    const outbox = library.createOutbox()
    await library.transaction((tx) => outbox.write(tx, []))

    const result = library.transaction(async (tx) => {
      await library.send(tx, insertMark('lost change'))
      outbox.write(tx, [buildEvent({ eventType: '' })]).catch(ignore)
    })

    expect(await result.catch(printError)).toContain(FAILED_WRITE)
    expect(await listStored()).toEqual([])
  })

  test('a first write in a transaction that an error has aborted makes the commit throw', async ({ skip }) => {
    skip(isMysql, 'MySQL rolls back only the statement')

    const result = library.transaction(async (tx) => {
      await library.send(tx, 'SELECT missing').catch(ignore)
      await library.createOutbox().write(tx, [buildEvent()]).catch(ignore)
    })

    expect(await result.catch(printError)).toContain(FAILED_WRITE)
  })

  // These are the counts of release 0.18.0. MySQL reads a key's ID separately, and /sql asks mysql2 for its status.
  test.for([
    { description: 'one event', build: () => [buildEvent()], mysqlLookups: 0 },
    { description: 'a batch', build: () => [buildEvent(), buildEvent()], mysqlLookups: 0 },
    { description: 'a new key', build: () => [buildEvent({ idempotencyKey: crypto.randomUUID() })], mysqlLookups: 1 },
  ])('a successful write of $description sends no statement for its checks', async ({ build, mysqlLookups }) => {
    const outbox = library.createOutbox()
    await library.transaction((tx) => outbox.write(tx, build()))
    const statusQueries = library.createOutbox === onSql.createOutbox ? 1 : 0
    const prototype = (isMysql ? mysql.Connection : pg.Client).prototype as unknown as Connection

    await library.transaction(async (tx) => {
      const query = vi.spyOn(findOwner(prototype, 'query'), 'query')
      onTestFinished(() => query.mockRestore())
      await outbox.write(tx, build())

      expect(query).toHaveBeenCalledTimes(isMysql ? 1 + mysqlLookups + statusQueries : 1)
    })
  })
})

/** Imitates a version of pg or mysql2 that doesn't report the transaction's status. */
function withoutStatus(library: Library): Library {
  const transaction: Library['transaction'] = async (work) => {
    const client = await connect()
    const connection = (isMysql ? Reflect.get(client, 'connection') : client) as object
    const name = isMysql ? 'serverStatus' : 'getTransactionStatus'
    const descriptor = Object.getOwnPropertyDescriptor(connection, name)
    if (descriptor?.get !== ignore) {
      Reflect.defineProperty(connection, name, { get: ignore, set: ignore, configurable: true })
      onTestFinished(() => {
        Reflect.deleteProperty(connection, name)
        Object.defineProperties(connection, descriptor === undefined ? {} : { [name]: descriptor })
      })
    }
    client.release()
    return library.transaction(work)
  }
  return { ...library, transaction }
}

/** Imitates Kysely 0.27, whose transactions still provide their connection after they end. */
const inOldKyselyTransaction: Library['transaction'] = (work) =>
  kysely.getExecutor().provideConnection(async (connection) => {
    const executor = kysely.getExecutor().withConnectionProvider(new SingleConnectionProvider(connection))
    const kyselyDriver = dialect.createDriver()
    try {
      await kyselyDriver.beginTransaction(connection, {})
      await work({ isTransaction: true, getExecutor: () => executor } as never)
      await kyselyDriver.commitTransaction(connection)
    } catch (error) {
      await kyselyDriver.rollbackTransaction(connection)
      throw error
    }
  })

const olderLibraries = Object.entries(libraries).map(([name, library]): [string, Library] => [
  `${name} in an older version`,
  name === 'Kysely' ? { ...library, transaction: inOldKyselyTransaction } : withoutStatus(library),
])

const wrap = (target: Pick<Connection, 'query'>) => ({
  query: (sql: string, values: unknown[]) => target.query(sql, values),
})
const wrapper: Library = {
  ...driver,
  createOutbox(options) {
    const outbox = onSql.createOutbox(options)
    return { write: (tx, events) => outbox.write(wrap(tx), events) }
  },
}

describe.each([...Object.entries(libraries), ...olderLibraries, ['a wrapper', wrapper] as const])(
  'a running write with %s',
  (_, library) => {
    const createUsedOutbox = async (schema?: string): Promise<Outbox<never>> => {
      const outbox = library.createOutbox({ schema })
      await library.transaction((tx) => outbox.write(tx, [])).catch(ignore)
      return outbox
    }

    /** Rolls back after `count` statements while `write` is running and another request is waiting for the connection. */
    async function overtake(write: (tx: never) => Promise<unknown>, count: number): Promise<void> {
      const decline = async (tx: never): Promise<never> => {
        for (let index = 0; index < count; index++) {
          await library.send(tx, 'SELECT 1')
        }
        throw new Error('declined')
      }
      let failedWrite: Promise<unknown> | undefined

      const declined = library.transaction((tx) => Promise.all([(failedWrite = write(tx)), decline(tx)])).catch(ignore)
      await library.transaction(async (tx) => {
        await failedWrite?.catch(ignore)
        await library.send(tx, insertMark('change'))
        await library.createOutbox().write(tx, [buildEvent()])
      })
      await declined
    }

    describe.each(FAILURES)('that fails because of $failure', ({ fields, schema }) => {
      test.for([0, 1, 2])('spares a waiting request if a rollback overtakes it after %i statements', async (count) => {
        const outbox = await createUsedOutbox(schema)

        await overtake((tx) => outbox.write(tx, [buildEvent(fields)]), count)

        expect(await listStored()).toEqual(['change', 'event'])
      })

      test.for([1, 2, 4])(
        'spares a waiting request if it is queued behind %i statements at the rollback',
        async (count) => {
          const outbox = await createUsedOutbox(schema)

          await overtake((tx) => {
            for (let index = 0; index < count; index++) {
              library.send(tx, 'SELECT 1').catch(ignore)
            }
            return outbox.write(tx, [buildEvent(fields)])
          }, 0)

          expect(await listStored()).toEqual(['change', 'event'])
        },
      )

      test.for([0, 1])(
        'spares a waiting request if a rollback overtakes a first write after %i statements',
        async (count) => {
          await overtake((tx) => library.createOutbox({ schema }).write(tx, [buildEvent(fields)]), count)

          expect(await listStored()).toEqual(['change', 'event'])
        },
      )
    })

    test.for([0, 1, 2])('stores no event if a rollback overtakes a valid write after %i statements', async (count) => {
      const outbox = await createUsedOutbox()

      await overtake((tx) => outbox.write(tx, [buildEvent({ idempotencyKey: crypto.randomUUID() })]), count)

      expect(await listStored()).toEqual(['change', 'event'])
    })

    // On MySQL, a wrapper's commit can't be prevented.
    test.skipIf(isMysql && library === wrapper)(
      'makes the commit throw if it fails among concurrent writes',
      async () => {
        const outbox = await createUsedOutbox()
        const events = [buildEvent(), buildEvent({ idempotencyKey: EXISTING_KEY }), buildEvent()]

        const result = library.transaction((tx) => Promise.allSettled(events.map((event) => outbox.write(tx, [event]))))

        expect(await result.catch(printError)).toContain(FAILED_WRITE)
        expect(await listStored()).toEqual([])
      },
    )

    test('leaves the connection as it was after concurrent writes', async () => {
      const outbox = await createUsedOutbox()
      const listMembers = async (): Promise<unknown[]> => {
        const client = await connect()
        client.release()
        const kyselyConnection = await kysely.getExecutor().provideConnection((found) => Promise.resolve(found))
        const connection = (isMysql ? Reflect.get(client, 'connection') : client) as object
        return [connection, kyselyConnection].flatMap((target) => [
          Object.getOwnPropertySymbols(target),
          ...['query', 'execute', 'executeQuery'].map((name) => Object.getOwnPropertyDescriptor(target, name)),
        ])
      }
      const before = await listMembers()

      await library.transaction((tx) => Promise.all([1, 2, 3].map(() => outbox.write(tx, [buildEvent()]))))

      expect(await listMembers()).toEqual(before)
      expect(await listStored()).toEqual(['event', 'event', 'event'])
    })
  },
)

/** Returns the prototype that defines a method. mysql2's pooled and plain connections share only a base class. */
function findOwner<Value extends object>(value: Value, method: string): Value {
  return Object.hasOwn(value, method) ? value : findOwner(Object.getPrototypeOf(value) as Value, method)
}

describe("the driver's connection after a failed write", () => {
  const failOn = async (connection: Connection): Promise<void> => {
    await connection.query('BEGIN')
    await connection.query(insertMark('lost change'))
    await expect(driver.createOutbox().write(connection as never, [buildEvent({ eventType: '' })])).rejects.toThrow(
      'eventType',
    )
  }
  const checkOut = async (): Promise<Connection> => {
    const connection = await connect()
    onTestFinished(() => connection.release())
    return connection
  }

  test.for(isMysql ? ['commit', 'execute'] : ['query'])('rolls back if %s() commits', async (method) => {
    const connection = await checkOut()
    await failOn(connection)

    const commit = Reflect.get(connection, method) as Connection['query']
    await expect(commit.call(connection, 'COMMIT')).rejects.toThrow(FAILED_WRITE)
    await connection.query('COMMIT')

    expect(await listStored()).toEqual([])
  })

  test.runIf(isMysql)("doesn't commit the abandoned transaction when the next one begins", async () => {
    const connection = await checkOut()
    await failOn(connection)

    for (const sql of ['BEGIN', insertMark('change'), 'COMMIT']) {
      await connection.query(sql)
    }

    expect(await listStored()).toEqual(['change'])
  })

  test.runIf(isMysql)('can roll back an XA transaction', async () => {
    const connection = await checkOut()
    await connection.query("XA START 'failed'")
    await driver
      .createOutbox()
      .write(connection as never, [buildEvent({ eventType: '' })])
      .catch(ignore)

    for (const sql of ["XA END 'failed'", "XA ROLLBACK 'failed'", 'BEGIN', insertMark('change'), 'COMMIT']) {
      await connection.query(sql)
    }

    expect(await listStored()).toEqual(['change'])
  })

  test.runIf(isMysql)('can commit without BEGIN after a reset', async () => {
    const connection = mysql.createConnection(mysqlOptions).promise()
    onTestFinished(() => connection.end())
    await failOn(connection as never)

    await connection.reset()
    for (const sql of ['SET autocommit = 0', insertMark('change'), 'COMMIT']) {
      await connection.query(sql)
    }

    expect(await listStored()).toEqual(['change'])
  })
})

/** Imitates a TypeORM entity manager, whose transaction counts as active until its rollback has finished. */
function toEntityManager(tx: Connection): never {
  const databaseConnection: unknown = isMysql ? Reflect.get(tx, 'connection') : tx
  const queryRunner = { isTransactionActive: true, databaseConnection }
  return { ...wrap(tx), queryRunner, transaction: ignore } as never
}

const typeOrm: Library = {
  ...libraries["/sql and the driver's connection"],
  transaction: (work) => inTransaction((tx) => work(toEntityManager(tx))),
} as Library

describe.each([...Object.entries(libraries), ['TypeORM', typeOrm] as const])(
  'a call with %s that starts within a few ticks of a rollback',
  (_, library) => {
    /** Starts `call` at each distance from a failure in the same `Promise.all`. */
    async function race(call: (tx: never) => Promise<unknown>): Promise<void> {
      const waitTicks = async (count: number): Promise<void> => {
        for (let index = 0; index < count; index++) {
          await Promise.resolve()
        }
      }

      for (let headStart = -8; headStart <= 8; headStart++) {
        let running: Promise<unknown> | undefined
        await library
          .transaction((tx) => {
            running = waitTicks(-headStart).then(() => call(tx))
            return Promise.all([running, waitTicks(headStart).then(() => Promise.reject(new Error('declined')))])
          })
          .catch(ignore)
        await running?.catch(ignore)
      }
    }

    test('stores no event', async () => {
      const outbox = library.createOutbox()
      await library.transaction((tx) => outbox.write(tx, [buildEvent()]))

      await race((tx) => outbox.write(tx, [buildEvent()]))

      expect(await listStored()).toEqual(['event'])
    })

    test('stores no inbox record', async () => {
      const inbox = library.createInbox()
      const eventId = crypto.randomUUID()
      const once = (tx: never, id: string) => inbox.once(tx, id, () => Promise.resolve())
      await library.transaction((tx) => once(tx, crypto.randomUUID()))

      await race((tx) => once(tx, eventId))

      expect(await inbox.handle(eventId, () => Promise.resolve())).toMatchObject({ handled: true })
    })
  },
)

// Kysely doesn't expose its queue.
describe.each([...Object.entries(libraries).filter(([name]) => name !== 'Kysely'), ['TypeORM', typeOrm] as const])(
  'a call with %s that a rollback to a savepoint overtakes',
  (name, library) => {
    const OVERTAKEN = 'rolled back while this call was running'
    const isDrizzle = name === 'Drizzle'
    const isConnection = !isDrizzle && name !== 'TypeORM'
    type Call = (tx: never) => Promise<unknown>

    const nest = (tx: never, work: Call): Promise<unknown> => (tx as onDrizzle.DrizzleDatabase<never>).transaction(work)
    // The name must not be mistaken for one of Drizzle's. Drizzle sends its statement a tick later, which is still ahead of the call's.
    const rollBack = (tx: never) => library.send(tx, 'ROLLBACK TO SAVEPOINT sp0')
    const expectOvertaken = (call: Promise<unknown>) => expect(call).rejects.toThrow(OVERTAKEN)

    async function callBehindRollback(tx: never, call: Call): Promise<void> {
      await library.send(tx, 'SAVEPOINT sp0')
      await Promise.all([rollBack(tx), expectOvertaken(call(tx))])
    }

    const ORDERS: readonly {
      order: string
      isSupported?: boolean
      commits: boolean
      play: (tx: never, call: Call) => Promise<unknown>
    }[] = [
      { order: 'starts after the rollback', commits: false, play: callBehindRollback },
      {
        order: "starts after the rollback and isn't awaited",
        commits: false,
        async play(tx, call) {
          await library.send(tx, 'SAVEPOINT sp0')
          const rollback = rollBack(tx)
          call(tx).catch(ignore)
          await rollback
        },
      },
      {
        order: 'starts while the savepoint is queued',
        commits: false,
        isSupported: !isDrizzle,
        play: (tx, call) => Promise.all([library.send(tx, 'SAVEPOINT sp0'), expectOvertaken(call(tx)), rollBack(tx)]),
      },
      {
        order: 'starts before the savepoint',
        commits: false,
        isSupported: !isDrizzle,
        play: (tx, call) => Promise.all([expectOvertaken(call(tx)), library.send(tx, 'SAVEPOINT sp0'), rollBack(tx)]),
      },
      {
        order: 'starts between the savepoint and the rollback',
        commits: isConnection,
        async play(tx, call) {
          await library.send(tx, 'SAVEPOINT sp0')
          await Promise.all([expectOvertaken(call(tx)), rollBack(tx)])
        },
      },
      {
        order: 'uses the nested transaction that is rolled back',
        commits: true,
        isSupported: isDrizzle,
        async play(tx, call) {
          let overtaken: Promise<unknown> | undefined
          await nest(tx, (nested) => {
            overtaken = library.send(nested, insertMark('step')).then(() => expectOvertaken(call(nested)))
            return Promise.reject(new Error('declined'))
          }).catch(ignore)
          await overtaken
        },
      },
      {
        order: 'uses a nested transaction that continues',
        commits: false,
        isSupported: isDrizzle,
        play: (tx, call) => nest(tx, (nested) => callBehindRollback(nested, call)),
      },
    ]

    describe.each(ORDERS.filter(({ isSupported = true }) => isSupported))('if it $order', ({ commits, play }) => {
      const outcome = commits ? 'spares the commit' : 'makes the commit throw, but not the next one'

      test.for(['first', 'later'])(`the %s write stores no event and ${outcome}`, async (position) => {
        const outbox = library.createOutbox()
        if (position === 'later') {
          await library.transaction((tx) => outbox.write(tx, []))
        }

        const committed = library.transaction(async (tx) => {
          await library.send(tx, insertMark('change'))
          await play(tx, (inner) => outbox.write(inner, [buildEvent()]))
        })
        const result = await committed.then(() => 'committed', printError)
        await library.transaction((tx) => library.send(tx, insertMark('next')))

        expect(result).toContain(commits ? 'committed' : FAILED_WRITE)
        expect(await listStored()).toEqual(commits ? ['change', 'next'] : ['next'])
      })
    })

    test('stores no inbox record', async () => {
      const inbox = library.createInbox()

      await library.transaction(async (tx) => {
        await library.send(tx, insertMark('change'))
        await callBehindRollback(tx, () => inbox.once(tx, `step/${planId}`, () => Promise.resolve()))
      })

      expect(await listStored()).toEqual(['change'])
    })
  },
)

describe('a wrapper that hides its connection', () => {
  test('gets the same SQL in every transaction, so it can prepare its statements', async () => {
    const outbox = onSql.createOutbox()
    const listStatements = async (): Promise<string[]> => {
      const statements: string[] = []
      await inTransaction(async (tx) => {
        const query = (sql: string, values: unknown[]) => {
          statements.push(sql)
          return tx.query(sql, values)
        }
        await outbox.write({ query }, [buildEvent()])
        await outbox.write({ query }, [buildEvent({ idempotencyKey: EXISTING_KEY })], { onDuplicate: 'skip' })
      })
      return statements
    }
    // The first write also detects the engine.
    await listStatements()

    expect(await listStatements()).toEqual(await listStatements())
  })

  test('is rejected if it sends its statements to a pool', async () => {
    const written = onSql.createOutbox().write(wrap(pool), [buildEvent()])

    await expect(written).rejects.toMatchObject({ code: 'Configuration', setting: 'tx' })
    expect(await listStored()).toEqual([])
  })

  test('stores no event if its statements wait until after the rollback', async () => {
    const outbox = onSql.createOutbox()
    await inTransaction((tx) => outbox.write(wrap(tx), []))
    const connection = await connect()
    onTestFinished(() => connection.release())
    const query = async (sql: string, values: unknown[]) => {
      if (writesEvents(sql)) {
        await connection.query('ROLLBACK')
      }
      return connection.query(sql, values)
    }

    await connection.query('BEGIN')

    await expect(outbox.write({ query }, [buildEvent()])).rejects.toThrow(/transaction ended|not an open transaction/)
    expect(await listStored()).toEqual([])
  })

  test('is accepted in a transaction, both before and after its first change', async () => {
    await inTransaction(async (tx) => {
      await onSql.createOutbox().write(wrap(tx), [buildEvent()])
      await onSql.createOutbox().write(wrap(tx), [buildEvent()])
    })

    expect(await listStored()).toEqual(['event', 'event'])
  })

  test.runIf(isMysql)("explains the fix if the outbox doesn't have the procedure that it needs", async () => {
    const result = inTransaction((tx) => onSql.createOutbox({ schema: 'mysql' }).write(wrap(tx), [buildEvent()]))

    await expect(result).rejects.toMatchObject({ setting: 'schema' })
    await expect(result).rejects.toThrow('migrate')
  })

  test.runIf(!isMysql)('fails the commit if query_timeout drops the statements of a write', async () => {
    const client = new pg.Client({ connectionString: database.url, query_timeout: 300 })
    await client.connect()
    onTestFinished(() => client.end())
    const outbox = onSql.createOutbox()
    await inTransaction((tx) => outbox.write(wrap(tx), []))

    // The statement outlasts its own timeout, the write's and the first cursor's.
    await client.query('BEGIN')
    await client.query(insertMark('lost change'))
    await client.query('SELECT pg_sleep(1.5)').catch(ignore)
    await expect(outbox.write(wrap(client), [buildEvent()])).rejects.toThrow('Query read timeout')

    // Wait for the connection so that the commit isn't dropped too.
    await vi.waitFor(() => client.query('SELECT 1'), 10_000)
    await expect(client.query('COMMIT')).rejects.toThrow(FAILED_WRITE)
    expect(await listStored()).toEqual([])
  })

  test.runIf(!isMysql)('fails the commit after an invalid write', async () => {
    const result = inTransaction((tx) =>
      onSql
        .createOutbox()
        .write(wrap(tx), [buildEvent({ eventType: '' })])
        .catch(ignore),
    )

    await expect(result).rejects.toThrow(FAILED_WRITE)
  })
})

test.runIf(!isMysql)(
  "closes the connection if query_timeout drops the rollback after a failed write's commit",
  async () => {
    const client = new pg.Client(database.url)
    await client.connect()
    onTestFinished(() => client.end())
    await pgPool.query('SELECT pg_advisory_lock(7)')
    await client.query('BEGIN')
    await client.query(insertMark('lost change'))

    // Every later statement times out in the queue behind this one.
    const waiting = client.query('SELECT pg_advisory_xact_lock(7)').catch(ignore)
    const { connectionParameters } = client as unknown as { connectionParameters: { query_timeout: number } }
    connectionParameters.query_timeout = 20
    await expect(onPg.createOutbox().write(client, [buildEvent()])).rejects.toThrow('Query read timeout')
    await expect(client.query('COMMIT')).rejects.toThrow(/./)

    connectionParameters.query_timeout = 0
    await pgPool.query('SELECT pg_advisory_unlock(7)')
    await waiting
    await expect(client.query('COMMIT')).rejects.toThrow('not queryable')
    expect(await listStored()).toEqual([])
  },
)
