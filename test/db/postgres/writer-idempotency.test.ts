import { BeginTransactionCommand, CommitTransactionCommand } from '@aws-sdk/client-rds-data'
import { afterEach, beforeAll, describe, expect, test } from 'vitest'
import { eventsByIdempotencyKeyStatement } from '../../../src/store/postgres/writing.js'
import { createOutbox, type DataApiTransaction, type NewEvent } from '../../../src/client/drivers/data-api.js'
import { startServiceDatabase, type ServiceDatabase } from '../../support/database/service-database.js'

let service: ServiceDatabase
const outbox = createOutbox()
const SKIP = { onDuplicate: 'skip' } as const

beforeAll(async () => {
  service = await startServiceDatabase()
})
afterEach(async () => {
  service.server.clearFaults()
  await expect.poll(() => service.server.dataApi.openTransactions().length).toBe(0)
  await service.server.db.query('TRUNCATE outbox.events, outbox.queue, orders')
  service.server.requests.length = 0
})

const event = (idempotencyKey: string | undefined, orderId = 1): NewEvent => ({
  eventType: 'OrderCreated',
  payload: { orderId },
  idempotencyKey,
})
const insertOrder = (tx: DataApiTransaction, id: number) => tx.execute('INSERT INTO orders (id) VALUES (:id)', { id })
const write = (events: readonly NewEvent[], orderId?: number): Promise<readonly string[]> =>
  service.database.transaction(async (tx) => {
    if (orderId !== undefined) {
      await insertOrder(tx, orderId)
    }
    return outbox.write(tx, events, SKIP)
  })
const readEvents = async (): Promise<{ id: string; payload: string }[]> =>
  service.server.db.query(
    'SELECT o.id, o.payload FROM outbox.events o JOIN outbox.queue d ON d.event_id = o.id ORDER BY d.seq',
  )
const readOrderIds = async (): Promise<number[]> =>
  (await service.server.db.query<{ id: string }>('SELECT id FROM orders ORDER BY id')).map(({ id }) => Number(id))
const countCalls = (operation: string): number =>
  service.server.requests.filter((request) => request.operation === operation).length
/** Counts this database's sessions waiting for another transaction. */
const countWaitingSessions = async (): Promise<number> =>
  (
    await service.server.db.query(
      `SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock' AND wait_event = 'transactionid'`,
    )
  ).length

describe('a skipped duplicate idempotency key', () => {
  test('takes one more Data API call than a new key', async () => {
    await write([event('the first call asks for the engine, too')])
    service.server.requests.length = 0
    await write([event('payment-7')])
    expect(countCalls('Execute')).toBe(1)

    await write([event('payment-7')])
    expect(countCalls('Execute')).toBe(3)
  })

  test("doesn't affect the other events in the batch or their order", async () => {
    const [first] = await write([event('a', 1)])
    const ids = await write([event(undefined, 2), event('a', 3), event('b', 4), event(undefined, 5)])

    expect(ids[1]).toBe(first)
    expect(new Set(ids).size).toBe(4)
    expect(await readEvents()).toEqual(
      [first, ids[0], ids[2], ids[3]].map((id, index) => ({ id, payload: `{"orderId":${[1, 2, 4, 5][index]}}` })),
    )
  })

  test("returns the first event's ID even within the same transaction or write() call", async () => {
    const ids = await service.database.transaction(async (tx) => {
      const firstIds = await outbox.write(tx, [event('a', 1), event('a', 2)], SKIP)
      await insertOrder(tx, 1)
      return [...firstIds, ...(await outbox.write(tx, [event('a', 3)], SKIP))]
    })
    expect(new Set(ids).size).toBe(1)
    expect(await readEvents()).toEqual([{ id: ids[0], payload: '{"orderId":1}' }])
  })

  test("returns the original event's ID in a transaction from joinTransaction", async () => {
    const [first] = await write([event('a', 1)])
    const { resourceArn, secretArn, client } = service
    const { transactionId = '' } = await client.send(
      new BeginTransactionCommand({ resourceArn, secretArn, database: service.server.database }),
    )
    const ids = await outbox
      .write(service.database.joinTransaction(transactionId), [event('b', 2), event('a', 3)], SKIP)
      .finally(() => client.send(new CommitTransactionCommand({ resourceArn, secretArn, transactionId })))

    expect(ids).toEqual([expect.any(String), first])
    expect((await readEvents()).map(({ payload }) => payload)).toEqual(['{"orderId":1}', '{"orderId":2}'])
  })

  test('results in a new event if the original event is deleted before its ID is looked up', async () => {
    await write([event('a', 1)])
    const meanwhile = () => service.server.db.query('DELETE FROM outbox.queue; DELETE FROM outbox.events')
    service.server.inject({ operation: 'Execute', match: 'idempotency_key = ANY', fault: { kind: 'held', meanwhile } })

    expect(await write([event('a', 2)])).toEqual((await readEvents()).map(({ id }) => id))
    expect((await readEvents())[0]?.payload).toBe('{"orderId":2}')
  })
})

describe('concurrent writes with idempotency keys', () => {
  const race = async (finishFirst: (id: string | undefined) => unknown) => {
    let finish = (): void => undefined
    let inserted = (): void => undefined
    const finishSignal = new Promise<void>((resolve) => (finish = resolve))
    const insertSignal = new Promise<void>((resolve) => (inserted = resolve))

    const first = service.database.transaction(async (tx) => {
      await insertOrder(tx, 1)
      const [id] = await outbox.write(tx, [event('a', 1)])
      inserted()
      await finishSignal
      return finishFirst(id)
    })
    await insertSignal
    const second = write([event('a', 2)], 2)
    await expect.poll(countWaitingSessions).toBe(1)
    finish()
    return Promise.allSettled([first, second])
  }

  test("the second waits and returns the first event's ID if the first commits", async () => {
    const [first, second] = await race((id) => id)
    expect(first.status).toBe('fulfilled')
    expect(second).toEqual({ status: 'fulfilled', value: [(first as PromiseFulfilledResult<unknown>).value] })
    expect((await readEvents()).map(({ payload }) => payload)).toEqual(['{"orderId":1}'])
    expect(await readOrderIds()).toEqual([1, 2])
  })

  test('the second waits and writes its own event if the first rolls back', async () => {
    const [first, second] = await race(() => {
      throw new Error('out of stock')
    })
    expect(first).toMatchObject({ status: 'rejected', reason: { message: 'out of stock' } })

    const [storedEvent] = await readEvents()
    expect(storedEvent?.payload).toBe('{"orderId":2}')
    expect(second).toEqual({ status: 'fulfilled', value: [storedEvent?.id] })
    expect(await readOrderIds()).toEqual([2])
  })

  test('many writers of several keys in any order leave one event for each key', async () => {
    const results = await Promise.all(
      Array.from({ length: 24 }, (_, id) =>
        service.database.transaction(
          async (tx) => {
            await insertOrder(tx, id)
            return outbox.write(
              tx,
              id % 2 === 0 ? [event('a', id), event('b', id)] : [event('b', id), event('a', id)],
              SKIP,
            )
          },
          { maxAttempts: 10 },
        ),
      ),
    )
    expect(new Set(results.map((ids, id) => (id % 2 === 0 ? ids : [...ids].reverse()).join())).size).toBe(1)
    expect(await readEvents()).toHaveLength(2)
    expect(await readOrderIds()).toHaveLength(24)
  })
})

describe('an insert that the SDK silently sends twice', () => {
  test('stores each event once, with the returned ids', async () => {
    const client = service.client
    const twice = {
      name: 'twice',
      step: 'finalizeRequest',
      priority: 'low',
    } as const
    client.middlewareStack.add(
      (next, context) => async (args) => {
        const isInsert = JSON.stringify((args.input as { sql?: string }).sql ?? '').includes('INSERT INTO')
        if (context.commandName === 'ExecuteStatementCommand' && isInsert) {
          await next(args)
        }
        return next(args)
      },
      twice,
    )
    try {
      const ids = await service.database.transaction((tx) =>
        outbox.write(tx, [event(undefined, 1), event('a', 2), event('a', 3)], SKIP),
      )
      expect(ids[1]).toBe(ids[2])
      expect((await readEvents()).map(({ id }) => id)).toEqual(ids.slice(0, 2))
      expect(service.server.requests.filter(({ sql }) => sql?.includes('INSERT INTO') === true)).toHaveLength(2)
    } finally {
      client.middlewareStack.remove(twice.name)
    }
  })
})

test('the lookup of existing idempotency keys uses their index', async () => {
  const session = await service.server.db.connect()
  await session.query('BEGIN')

  // On a small table, a scan is the better plan.
  await session.query(`INSERT INTO outbox.events (event_type, payload, idempotency_key)
    SELECT 'A', '{}', 'key-' || n FROM generate_series(1, 20000) n`)
  await session.query('SET LOCAL ROLE outbox_writer')
  const { sql } = eventsByIdempotencyKeyStatement(['a'], 'outbox')
  const { rows } = await session.query<{ 'QUERY PLAN': string }>(`EXPLAIN ${sql.replace(':keys', '\'["a"]\'')}`)
  await session.query('ROLLBACK')

  expect(rows.map((row) => row['QUERY PLAN']).join('\n')).toMatch(
    /Index (Only )?Scan using events_idempotency_key|Bitmap Index Scan on events_idempotency_key/,
  )
})
