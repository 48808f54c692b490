import { setTimeout as pause } from 'node:timers/promises'
import { afterEach, beforeAll, describe, expect, test } from 'vitest'
import {
  createDataApiDatabase,
  createOutbox,
  type DataApiDatabase,
  type NewEvent,
} from '../../../src/client/drivers/data-api.js'
import { DATA_API_LIMITS } from '../../../src/local/data-api/shared/limits.js'
import { holdTimers } from '../../support/relay/held-timers.js'
import { startServiceDatabase, type ServiceDatabase } from '../../support/database/service-database.js'
import { TestClock } from '../../support/relay/test-clock.js'

/** Sleeps in real time so that the database can make progress, but doesn't count slow responses toward a deadline. */
class PacedClock extends TestClock {
  override async sleep(ms: number, signal?: AbortSignal): Promise<void> {
    if (signal === undefined) {
      await pause(ms)
    }
    await super.sleep(ms, signal)
  }
}

const clock = new PacedClock()
const deadlineMs = 500

const idleTimers = holdTimers(DATA_API_LIMITS.transactionIdleMs)
let service: ServiceDatabase
let database: DataApiDatabase
const outbox = createOutbox()

beforeAll(async () => {
  service = await startServiceDatabase()
  const { client, resourceArn, secretArn } = service
  database = createDataApiDatabase({
    client,
    resourceArn,
    secretArn,
    database: service.server.database,
    defaultDeadlineMs: deadlineMs,
    clock,
  })
})
afterEach(async () => {
  service.server.clearFaults()
  idleTimers.expire()
  await expect.poll(() => service.server.dataApi.openTransactions().length).toBe(0)
  await service.server.db.query('TRUNCATE outbox.events, outbox.queue, orders')
  service.server.requests.length = 0
})

const orderCreated: NewEvent = { eventType: 'OrderCreated', payload: { orderId: 1 } }
const placeOrder = (event: NewEvent, maxAttempts: number, setting = ''): Promise<readonly string[]> =>
  database.transaction(
    async (tx) => {
      if (setting !== '') {
        await tx.execute(setting)
      }
      await tx.execute('INSERT INTO orders (id) VALUES (:id)', { id: 1 })
      return outbox.write(tx, [event], { onDuplicate: 'skip' })
    },
    { maxAttempts },
  )
const count = async (table: string): Promise<number> =>
  Number((await service.server.db.query<{ rows: string }>(`SELECT count(*) AS rows FROM ${table}`))[0]?.rows)
const countRows = async () => ({ orders: await count('orders'), events: await count('outbox.events') })
const countTransactions = () =>
  service.server.requests.filter(({ operation }) => operation === 'BeginTransaction').length
const failRollbacks = (name: string, status: number) =>
  service.server.inject({ operation: 'RollbackTransaction', times: 100, fault: { kind: 'error', name, status } })
const transactionNotFound = 'TransactionNotFoundException'

/** Lets the writer's next commit time out. The server executes it when `delay` has finished. */
function timeOutCommit(delay?: () => Promise<void>): void {
  const meanwhile = async () => {
    clock.advance(deadlineMs)
    await delay?.()
  }
  service.server.inject({ operation: 'CommitTransaction', fault: { kind: 'held', meanwhile } })
}

/** Resolves when the writer repeats its lookup after finding its transaction in progress. */
async function waitForSecondLookup(): Promise<void> {
  await expect
    .poll(() => service.server.requests.filter(({ sql }) => sql?.includes('AS outcome')).length)
    .toBeGreaterThan(1)
}

describe('transaction() after a commit gets no response', () => {
  test('succeeds without repeating the transaction if the commit arrives late', async () => {
    timeOutCommit(waitForSecondLookup)
    failRollbacks('AccessDeniedException', 403)

    const [id] = await placeOrder(orderCreated, 3)

    expect(await countRows()).toEqual({ orders: 1, events: 1 })
    expect(await service.server.db.query('SELECT id FROM outbox.events')).toEqual([{ id }])
    expect(countTransactions()).toBe(1)
  })

  test.each([
    ['in the default time zone', ''],
    ['in a time zone set by the transaction', `SET LOCAL TIME ZONE 'Asia/Tokyo'`],
  ])('waits for a commit that is still running after TransactionNotFoundException, %s', async (_, setting) => {
    await service.server.db
      .query(`CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(1.2); RETURN NULL; END $$;
      CREATE CONSTRAINT TRIGGER slow AFTER INSERT ON orders DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION slow()`)
    timeOutCommit()
    failRollbacks(transactionNotFound, 404)
    try {
      await placeOrder(orderCreated, 3, setting)
      expect(await countRows()).toEqual({ orders: 1, events: 1 })
      expect(countTransactions()).toBe(1)
    } finally {
      await service.server.db.query('DROP FUNCTION slow CASCADE')
    }
  })

  test('retries the transaction once the server has rolled it back', async () => {
    timeOutCommit(() => waitForSecondLookup().then(idleTimers.expire))
    failRollbacks('AccessDeniedException', 403)

    const [id] = await placeOrder(orderCreated, 2)

    expect(await countRows()).toEqual({ orders: 1, events: 1 })
    expect(await service.server.db.query('SELECT id FROM outbox.events')).toEqual([{ id }])
    expect(countTransactions()).toBe(2)
  })

  test("looks up the commit's outcome again if the first lookup's response is lost", async () => {
    service.server.inject({ operation: 'CommitTransaction', times: 100, fault: { kind: 'drop-reply' } })
    service.server.inject({ operation: 'Execute', match: 'AS outcome', fault: { kind: 'drop-reply' } })

    await placeOrder(orderCreated, 1)

    expect(await countRows()).toEqual({ orders: 1, events: 1 })
  })

  test("fails as ambiguous without a retry if the commit's outcome can't be looked up", async () => {
    service.server.inject({ operation: 'CommitTransaction', times: 100, fault: { kind: 'drop-reply' } })
    const fault = { kind: 'error', name: 'AccessDeniedException', status: 403 } as const
    service.server.inject({ operation: 'Execute', match: 'AS outcome', times: 100, fault })

    await expect(placeOrder(orderCreated, 3)).rejects.toMatchObject({
      kind: 'ambiguous',
      message: expect.stringMatching(
        /^the transaction may have been committed, so check before retrying it: /,
      ) as string,
    })
    expect(await countRows()).toEqual({ orders: 1, events: 1 })
    expect(countTransactions()).toBe(1)
  })
})

describe('a transaction whose only event is a duplicate', () => {
  const duplicateEvent: NewEvent = { ...orderCreated, idempotencyKey: 'payment-7' }
  const writeFirst = () => service.database.transaction((tx) => outbox.write(tx, [duplicateEvent]))

  test('fails with transaction-lost if its commit never arrives, even though the original event exists', async () => {
    const [first] = await writeFirst()
    service.server.inject({ operation: 'CommitTransaction', times: 100, fault: { kind: 'reset' } })
    await expect(placeOrder(duplicateEvent, 1)).rejects.toMatchObject({ kind: 'transaction-lost' })
    expect(await service.server.db.query('SELECT id FROM outbox.events')).toEqual([{ id: first }])

    failRollbacks(transactionNotFound, 404)
    await expect(
      Promise.all([placeOrder(duplicateEvent, 1), waitForSecondLookup().then(idleTimers.expire)]),
    ).rejects.toMatchObject({
      kind: 'transaction-lost',
    })
    expect(await countRows()).toEqual({ orders: 0, events: 1 })
  })

  test("is recognized as committed if the commit's response is lost", async () => {
    const [first] = await writeFirst()
    service.server.inject({ operation: 'CommitTransaction', times: 100, fault: { kind: 'drop-reply' } })

    expect(await placeOrder(duplicateEvent, 1)).toEqual([first])
    expect(await countRows()).toEqual({ orders: 1, events: 1 })
  })
})

describe('transaction() when another transaction has locked the ordering key', () => {
  const keyedEvent: NewEvent = { ...orderCreated, orderingKey: 'customer-7' }
  const hold = async () => {
    // The production timeout is 5 s.
    await service.server.db.query(`ALTER FUNCTION outbox.enqueue SET lock_timeout = '300ms'`)
    const holder = await service.server.db.connect()
    await holder.query('BEGIN')
    await holder.query(
      `INSERT INTO outbox.events (event_type, payload, ordering_key) VALUES ('Held', '{}', 'customer-7')`,
    )
    return holder
  }

  test('retries until the lock is released', async () => {
    const holder = await hold()
    await service.database.transaction(
      async (tx) => {
        if (countTransactions() === 2) {
          await holder.query('COMMIT')
        }
        await outbox.write(tx, [keyedEvent])
      },
      { maxAttempts: 3 },
    )
    expect(countTransactions()).toBe(2)

    const types = await service.server.db.query<{ event_type: string }>(
      'SELECT o.event_type FROM outbox.events o JOIN outbox.queue d ON d.event_id = o.id ORDER BY d.seq',
    )
    expect(types.map(({ event_type }) => event_type)).toEqual(['Held', 'OrderCreated'])
  })

  test('fails without writing if every attempt times out', async () => {
    const holder = await hold()
    const placed = service.database.transaction((tx) => outbox.write(tx, [keyedEvent]), { maxAttempts: 3 })
    await expect(placed).rejects.toMatchObject({ kind: 'rolled-back', sqlState: '55P03' })
    expect(countTransactions()).toBe(3)

    await holder.query('ROLLBACK')
    expect(await countRows()).toEqual({ orders: 0, events: 0 })
  })
})
