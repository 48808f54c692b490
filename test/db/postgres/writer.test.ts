import { inspect } from 'node:util'
import { BeginTransactionCommand, CommitTransactionCommand, ExecuteStatementCommand } from '@aws-sdk/client-rds-data'
import { afterEach, beforeAll, describe, expect, test } from 'vitest'
import { createDataApiDatabase, createOutbox, type NewEvent } from '../../../src/client/drivers/data-api.js'
import { DATA_API_LIMITS } from '../../../src/local/data-api/shared/limits.js'
import { holdTimers } from '../../support/relay/held-timers.js'
import { startServiceDatabase, type ServiceDatabase } from '../../support/database/service-database.js'
import { TestClock } from '../../support/relay/test-clock.js'

const idleTimers = holdTimers(DATA_API_LIMITS.transactionIdleMs)
let service: ServiceDatabase
const outbox = createOutbox()

beforeAll(async () => {
  service = await startServiceDatabase()
})
afterEach(async () => {
  service.server.clearFaults()
  idleTimers.expire()
  await expect.poll(() => service.server.dataApi.openTransactions().length).toBe(0)
  await service.server.db.query('TRUNCATE outbox.events, outbox.queue, orders')
  service.server.requests.length = 0
})

const insertOrder = 'INSERT INTO orders (id) VALUES (:id)'
const orderCreated = (orderId: number): NewEvent => ({ eventType: 'OrderCreated', payload: { orderId } })
const placeOrder = (id: number, events: readonly NewEvent[] = [orderCreated(id)]): Promise<readonly string[]> =>
  service.database.transaction(async (tx) => {
    await tx.execute(insertOrder, { id })
    return outbox.write(tx, events)
  })
const count = async (table: string): Promise<number> =>
  Number((await service.server.db.query<{ rows: string }>(`SELECT count(*) AS rows FROM ${table}`))[0]?.rows)
const countRows = async (): Promise<{ orders: number; events: number; queued: number }> => ({
  orders: await count('orders'),
  events: await count('outbox.events'),
  queued: await count('outbox.queue'),
})
const listCalls = (): string[] =>
  service.server.requests.flatMap(({ operation, sql = '' }) =>
    // The version is queried only once per database.
    sql.startsWith('SELECT version()') ? [] : [sql.includes('outbox') ? 'events' : operation],
  )

describe('a transaction', () => {
  test('commits its business row and events together, with the events in order', async () => {
    const ids = await service.database.transaction(async (tx) => {
      await tx.execute(insertOrder, { id: 1 })
      return outbox.write(tx, [orderCreated(1), orderCreated(2), orderCreated(3)])
    })
    expect(await countRows()).toEqual({ orders: 1, events: 3, queued: 3 })
    expect(listCalls()).toEqual(['BeginTransaction', 'Execute', 'events', 'CommitTransaction'])

    const written = await service.server.db.query<{ id: string }>(
      'SELECT event_id AS id FROM outbox.queue ORDER BY seq',
    )
    expect(written.map((row) => row.id)).toEqual(ids)
  })

  test('sends no outbox statement if it writes no events', async () => {
    await service.database.transaction((tx) => tx.execute(insertOrder, { id: 1 }))
    expect(listCalls()).toEqual(['BeginTransaction', 'Execute', 'CommitTransaction'])
    expect(await countRows()).toEqual({ orders: 1, events: 0, queued: 0 })
  })

  test.each<[string, () => Promise<unknown>, RegExp]>([
    [
      'whose callback throws',
      () =>
        service.database.transaction(async (tx) => {
          await tx.execute(insertOrder, { id: 1 })
          await outbox.write(tx, [orderCreated(1)])
          throw new Error('out of stock')
        }),
      /^out of stock$/,
    ],
    [
      'with an invalid event',
      () => placeOrder(1, [{ eventType: '', payload: {} }]),
      /^eventType must be 1 to 255 bytes long/,
    ],
    [
      'with events that the database rejects',
      () =>
        placeOrder(1, [
          // This is too deeply nested for PostgreSQL's JSON parser but not for JSON.parse.
          { eventType: 'Deep', payload: '['.repeat(200_000) + ']'.repeat(200_000) },
        ]),
      /54001/,
    ],
  ])('%s is rolled back without a retry', async (_what, run, message) => {
    await expect(run()).rejects.toThrow(message)
    expect(service.server.dataApi.openTransactions()).toEqual([])
    expect(await countRows()).toEqual({ orders: 0, events: 0, queued: 0 })
    expect(listCalls().filter((call) => call === 'BeginTransaction')).toHaveLength(1)
  })

  test('sends its events to the configured schema', async () => {
    await expect(
      service.database.transaction((tx) => createOutbox({ schema: 'elsewhere' }).write(tx, [orderCreated(1)])),
    ).rejects.toThrow(/42P01|3F000/)
    expect(service.server.requests.some((request) => request.sql?.includes('"elsewhere".events') === true)).toBe(true)
    expect(() => createOutbox({ schema: 'a"b' })).toThrow('schema must be a plain lowercase name')
  })
})

describe('a transaction with a transient failure', () => {
  const RETRY = { maxAttempts: 3 }

  test('is retried even if its callback wraps the error', async () => {
    service.server.inject({ operation: 'Execute', match: 'INSERT INTO orders', fault: { kind: 'reset' } })
    await service.database.transaction(async (tx) => {
      await tx.execute(insertOrder, { id: 1 }).catch((cause: unknown) => {
        throw new Error('order failed', { cause })
      })
    }, RETRY)
    expect(await countRows()).toMatchObject({ orders: 1 })
  })

  test('is retried even if its callback ignores the error', async () => {
    service.server.inject({ operation: 'Execute', match: 'INSERT INTO orders', fault: { kind: 'reset' } })
    await service.database.transaction(async (tx) => {
      await tx.execute(insertOrder, { id: 1 }).catch(() => undefined)
      await outbox.write(tx, [orderCreated(1)])
    }, RETRY)
    expect(await countRows()).toEqual({ orders: 1, events: 1, queued: 1 })
  })

  test('is attempted at most maxAttempts times', async () => {
    service.server.inject({ operation: 'Execute', match: 'INSERT INTO orders', times: 5, fault: { kind: 'reset' } })
    await expect(
      service.database.transaction((tx) => tx.execute(insertOrder, { id: 1 }), { maxAttempts: 1 }),
    ).rejects.toMatchObject({
      kind: 'transaction-lost',
    })
    expect(listCalls().filter((call) => call === 'BeginTransaction')).toHaveLength(1)
    await expect(service.database.transaction((tx) => tx.execute(insertOrder, { id: 1 }), RETRY)).rejects.toMatchObject(
      {
        kind: 'transaction-lost',
      },
    )
    expect(listCalls().filter((call) => call === 'BeginTransaction')).toHaveLength(4)
    expect(await countRows()).toMatchObject({ orders: 0 })
  })

  test('is retried after a deadlock', async () => {
    await service.server.db.query('INSERT INTO orders (id) VALUES (1), (2)')
    let arrived = 0
    let meet = (): void => undefined
    const met = new Promise<void>((resolve) => (meet = resolve))
    const touch = (first: number, second: number): Promise<void> =>
      service.database.transaction(async (tx) => {
        // A retry that took its row back before the survivor woke up would deadlock again.
        if (arrived === 2) {
          await Promise.race(transactions)
        }
        await outbox.write(tx, [orderCreated(first)])
        await tx.execute('UPDATE orders SET id = id WHERE id = :id', { id: first })
        if (++arrived === 2) {
          meet()
        }
        await met
        await tx.execute('UPDATE orders SET id = id WHERE id = :id', { id: second })
      }, RETRY)

    const transactions = [touch(1, 2), touch(2, 1)]
    await Promise.all(transactions)

    expect(listCalls().filter((call) => call === 'BeginTransaction')).toHaveLength(3)
    expect(await countRows()).toEqual({ orders: 2, events: 2, queued: 2 })
  })
})

describe('a commit that gets no response', () => {
  const openWithShortDeadline = () =>
    createDataApiDatabase({
      client: service.client,
      resourceArn: service.resourceArn,
      secretArn: service.secretArn,
      database: service.server.database,
      defaultDeadlineMs: 500,
      clock: new TestClock(),
    })

  test('fails with transaction-lost if none of its attempts reached the database', async () => {
    service.server.inject({ operation: 'CommitTransaction', times: 100, fault: { kind: 'reset' } })
    const placed = openWithShortDeadline().transaction(
      async (tx) => {
        await tx.execute(insertOrder, { id: 1 })
        await outbox.write(tx, [orderCreated(1)])
      },
      { maxAttempts: 1 },
    )

    await expect(placed).rejects.toMatchObject({ kind: 'transaction-lost' })
    await expect(placed).rejects.toThrow(/^nothing was committed: /)
    expect(service.server.dataApi.openTransactions()).toEqual([])
    expect(await countRows()).toEqual({ orders: 0, events: 0, queued: 0 })
  })

  test('is reported as ambiguous if the transaction wrote no events', async () => {
    service.server.inject({ operation: 'CommitTransaction', fault: { kind: 'drop-reply' } })

    const result = service.database.transaction((tx) => tx.execute(insertOrder, { id: 1 }), { maxAttempts: 3 })

    await expect(result).rejects.toMatchObject({ kind: 'ambiguous' })
    expect(listCalls().filter((call) => call === 'BeginTransaction')).toHaveLength(1)
  })
})

describe("a transaction started by the caller's client", () => {
  test('commits the events that were written using joinTransaction', async () => {
    const arns = { resourceArn: service.resourceArn, secretArn: service.secretArn }
    const { transactionId = '' } = await service.client.send(
      new BeginTransactionCommand({ ...arns, database: service.server.database }),
    )
    await service.client.send(
      new ExecuteStatementCommand({ ...arns, transactionId, sql: 'INSERT INTO orders (id) VALUES (1)' }),
    )
    const ids = await outbox.write(service.database.joinTransaction(transactionId), [orderCreated(1), orderCreated(2)])

    expect(ids).toHaveLength(2)
    expect(await countRows()).toEqual({ orders: 0, events: 0, queued: 0 })

    await service.client.send(new CommitTransactionCommand({ ...arns, transactionId }))
    expect(await countRows()).toEqual({ orders: 1, events: 2, queued: 2 })
    expect(listCalls()).toEqual(['BeginTransaction', 'Execute', 'events', 'CommitTransaction'])
  })

  test('causes write() to fail with transaction-lost if it was already rolled back', async () => {
    const ended = await service.database.begin()
    await ended.rollback()
    await expect(
      outbox.write(service.database.joinTransaction(ended.transactionId), [orderCreated(1)]),
    ).rejects.toMatchObject({
      kind: 'transaction-lost',
    })
  })
})

describe('many concurrent writers', () => {
  test('store exactly one event per committed order despite rollbacks and lost Data API calls', async () => {
    for (const operation of ['Execute', 'CommitTransaction', 'BeginTransaction'] as const) {
      service.server.inject({ operation, times: 8, fault: { kind: 'drop-reply' } })
      service.server.inject({ operation, times: 8, fault: { kind: 'reset' } })
    }
    const outcomes = await Promise.allSettled(
      Array.from({ length: 60 }, (_, id) =>
        service.database.transaction(
          async (tx) => {
            await tx.execute(insertOrder, { id })
            await outbox.write(tx, [{ ...orderCreated(id), orderingKey: `customer-${id % 3}` }])
            if (id % 5 === 0) {
              throw new Error('out of stock')
            }
          },
          { maxAttempts: 10 },
        ),
      ),
    )

    // Check this first so that a failure shows why an order was rejected.
    const unexpectedErrors = outcomes.flatMap((outcome) =>
      outcome.status === 'rejected' && String(outcome.reason) !== 'Error: out of stock'
        ? [inspect(outcome.reason)]
        : [],
    )
    expect(unexpectedErrors).toEqual([])
    expect(outcomes.flatMap((outcome, id) => (outcome.status === 'fulfilled' ? [id] : []))).toEqual(
      Array.from({ length: 60 }, (_, id) => id).filter((id) => id % 5 !== 0),
    )

    const rows = await service.server.db.query<{ id: string; events: string }>(
      `SELECT o.id, count(e.id) AS events FROM orders o LEFT JOIN outbox.events e ON CAST(CAST(e.payload AS json) ->> 'orderId' AS bigint) = o.id GROUP BY o.id ORDER BY o.id`,
    )
    expect(rows).toHaveLength(48)
    expect(rows.every((row) => row.events === '1')).toBe(true)
    expect(await countRows()).toEqual({ orders: 48, events: 48, queued: 48 })
  })
})
