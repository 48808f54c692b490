import { randomUUID } from 'node:crypto'
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import {
  OutboxError,
  sqsHandler,
  type Inbox,
  type InboxOptions,
  type NewEvent,
  type Outbox,
  type OutboxOptions,
  type PrunableInbox,
  type WriteOptions,
} from '../../../src/client/drivers/shared/exports.js'
import type { EraseOptions } from '../../../src/client/erasure/erase-events.js'
import type { ServedDataApi } from '../../support/database/data-api.js'
import { testPrintedErrors } from './printed-errors-contract.js'

/** One library, as a service uses it. */
export interface DriverUnderTest<Tx> {
  readonly createOutbox: (options?: OutboxOptions) => Outbox<Tx>
  createInbox(options?: Partial<Omit<InboxOptions<unknown>, 'database'>>): PrunableInbox<Tx>
  /** Runs `work` using the library's transaction API. */
  transaction<Value>(work: (tx: Tx) => Promise<Value>): Promise<Value>
  run(tx: Tx, sql: string): Promise<unknown>
  /** This is set if the entry point supports erasure. */
  readonly eraseEvents?: (options: EraseOptions) => Promise<unknown>
  /** Objects that a caller might mistake for a transaction and that the driver can recognize. */
  readonly nonTransactions: readonly unknown[]
  /** The library runs statements after its rollback, on a connection that the inbox cannot close. */
  readonly runsLateStatements?: true
}

/** Additional configurations to test a library with. */
export interface DriverConditions<Tx> {
  /** The same library with each option or plugin that changes rows. */
  readonly rowOptions?: Readonly<Record<string, DriverUnderTest<Tx>>>
  /** The same library with options that make rows unreadable. */
  readonly unreadableRowOptions?: Readonly<Record<string, DriverUnderTest<Tx>>>
  /** The Data API that the library uses, if any. */
  readonly dataApi?: ServedDataApi
}

/** Reads as a superuser: tables `orders`, `outbox.events`, `outbox.queue` and `outbox.inbox_events`. */
export interface DriverDatabase {
  query(sql: string): Promise<readonly Record<string, unknown>[]>
}

/** Tests the writer and inbox behavior that every driver must provide. */
export function describeDriver<Tx>(
  name: string,
  database: DriverDatabase,
  driver: DriverUnderTest<Tx>,
  { rowOptions = {}, unreadableRowOptions = {}, dataApi }: DriverConditions<Tx> = {},
): void {
  const insertOrderSql = (id: number) => `INSERT INTO orders (id) VALUES (${id})`
  const orderCreated = (orderId: number, overrides: Partial<NewEvent> = {}): NewEvent => ({
    eventType: 'OrderCreated',
    payload: { orderId },
    ...overrides,
  })
  const count = async (table: string) => (await database.query(`SELECT * FROM ${table}`)).length
  const clear = async () => {
    for (const table of ['orders', 'outbox.queue', 'outbox.events', 'outbox.inbox', 'outbox.inbox_events']) {
      await database.query(`DELETE FROM ${table}`)
    }
  }

  describe(name, () => {
    let outbox: Outbox<Tx>
    let inbox: Inbox<Tx>
    beforeEach(async () => {
      await clear()
      outbox = driver.createOutbox()
      inbox = driver.createInbox()
    })
    const placeOrder = (id: number, events: readonly NewEvent[] = [orderCreated(id)], options?: WriteOptions) =>
      driver.transaction(async (tx) => {
        await driver.run(tx, insertOrderSql(id))
        return outbox.write(tx, events, options)
      })

    test('a Uint8Array payload is stored as base64', async () => {
      const [id] = await placeOrder(1, [orderCreated(1, { payload: new Uint8Array([0, 0xff, 0x80]) })])
      expect(await database.query(`SELECT payload FROM outbox.events WHERE id = '${id}'`)).toEqual([
        { payload: '{"base64":"AP+A"}' },
      ])
    })

    test('events commit with the business row, byte for byte and in order', async () => {
      const payload = '{"text": "Zoë \\"quotes\\" \\\\ \u{1f4e6} it\'s :this ? $1 %s", "total": 19.90}'
      const fullEvent = orderCreated(2, {
        payload,
        eventVersion: 3,
        aggregateType: 'order',
        aggregateId: '42',
        orderingKey: 'customer-7',
        destination: 'queue',
        headers: { tenant: 't1' },
        idempotencyKey: 'payment-7',
        availableAt: new Date('2030-01-02T03:04:05.678Z'),
      })

      const ids = await placeOrder(1, [orderCreated(1), fullEvent])
      expect(await count('orders')).toBe(1)
      expect(await database.query('SELECT event_id AS id FROM outbox.queue ORDER BY seq')).toEqual(
        ids.map((id) => ({ id })),
      )

      const columns =
        'payload, event_version, aggregate_type, aggregate_id, ordering_key, destination, headers, idempotency_key'
      expect(await database.query(`SELECT ${columns} FROM outbox.events WHERE id = '${ids[1]}'`)).toEqual([
        {
          payload,
          event_version: 3,
          aggregate_type: 'order',
          aggregate_id: '42',
          ordering_key: 'customer-7',
          destination: 'queue',
          headers: '{"tenant":"t1"}',
          idempotency_key: 'payment-7',
        },
      ])
    })

    test("a Temporal instant is stored at the precision of available_at's column", async () => {
      const availableAt = Temporal.ZonedDateTime.from('2031-03-30T09:00:00.123456[Europe/Lisbon]')
      const [server] = await database.query('SELECT version() AS version')
      const isMysql = /^\d/.test(String(server?.['version']))
      const utc = isMysql ? "'2031-03-30 08:00:00.123'" : "'2031-03-30 08:00:00.123456+00'"

      await placeOrder(1, [orderCreated(1, { availableAt }), orderCreated(2, { availableAt: availableAt.toInstant() })])

      expect(await count(`outbox.events WHERE available_at = ${utc}`)).toBe(2)
    })

    test('a rollback discards the business row and its events', async () => {
      const placed = driver.transaction(async (tx) => {
        await driver.run(tx, insertOrderSql(1))
        await outbox.write(tx, [orderCreated(1)])
        throw new Error('out of stock')
      })
      await expect(placed).rejects.toThrow('out of stock')
      expect([await count('orders'), await count('outbox.events'), await count('outbox.queue')]).toEqual([0, 0, 0])
    })

    test("a duplicate idempotency key returns the first event's ID without aborting the transaction if onDuplicate is skip", async () => {
      const [first] = await placeOrder(1, [orderCreated(1, { idempotencyKey: 'payment-7' })])
      expect(await placeOrder(2, [orderCreated(2, { idempotencyKey: 'payment-7' })], { onDuplicate: 'skip' })).toEqual([
        first,
      ])
      expect([await count('orders'), await count('outbox.events')]).toEqual([2, 1])
    })

    test('only one of five concurrent copies of a request commits', async () => {
      // Use a new key. On MySQL, concurrent writers can deadlock on the key of an event that `clear` deleted.
      const events = [orderCreated(1), orderCreated(2, { idempotencyKey: randomUUID() })]
      const request = (orderId: number) =>
        driver.transaction(async (tx) => {
          await driver.run(tx, insertOrderSql(orderId))
          return outbox.write(tx, events)
        })

      const results = await Promise.allSettled([1, 2, 3, 4, 5].map(request))

      const eventId = results.find((result) => result.status === 'fulfilled')?.value[1]
      const duplicates = Array.from({ length: 4 }, () => ({ reason: { code: 'DuplicateEvent', eventId } }))
      expect(results.filter(({ status }) => status === 'rejected')).toMatchObject(duplicates)
      expect(await count('orders')).toBe(1)
      expect(await count('outbox.events')).toBe(2)
    })

    test('a database error during a write rolls back the transaction', async () => {
      const misconfigured = driver.createOutbox({ schema: 'elsewhere' })
      const placed = driver.transaction(async (tx) => {
        await driver.run(tx, insertOrderSql(1))
        return misconfigured.write(tx, [orderCreated(1)])
      })

      await expect(placed).rejects.toBeInstanceOf(Error)
      expect(await count('orders')).toBe(0)
    })

    testPrintedErrors(database, driver)

    test('the error for a missing inbox table explains how to create it', async () => {
      const misconfigured = driver.createInbox({ schema: 'elsewhere' })
      await expect(misconfigured.handle('e1', () => Promise.resolve())).rejects.toThrow(
        'create the table with "outbox migrate --inbox"',
      )
    })

    test("outbox.write and inbox.once reject an argument that isn't a transaction", async () => {
      const expectedError = {
        code: 'Configuration',
        message: expect.stringMatching(/^tx is not an open transaction: /) as string,
      }
      for (const nonTransaction of [...driver.nonTransactions, undefined, {}] as readonly Tx[]) {
        await expect(outbox.write(nonTransaction, [orderCreated(1)])).rejects.toMatchObject(expectedError)
        await expect(inbox.once(nonTransaction, 'e1', () => Promise.resolve())).rejects.toMatchObject(expectedError)
      }
      expect([await count('outbox.events'), await count('outbox.inbox_events')]).toEqual([0, 0])
    })

    test('outbox.write and inbox.once reject a transaction that has ended', async () => {
      const { tx } = await driver.transaction((open) => Promise.resolve({ tx: open }))
      await expect(outbox.write(tx, [orderCreated(1)])).rejects.toBeInstanceOf(Error)
      await expect(inbox.once(tx, 'e1', () => Promise.resolve())).rejects.toBeInstanceOf(Error)
      expect([await count('outbox.events'), await count('outbox.inbox_events')]).toEqual([0, 0])
    })

    test('the inbox handles an event once, plus once per replay ID', async () => {
      const effect = (id: number) => (tx: Tx) => driver.run(tx, insertOrderSql(id)).then(() => 'done')
      const event = { id: 'e1' }

      expect(await inbox.handle(event, effect(1))).toEqual({ handled: true, value: 'done' })
      expect(await inbox.handle(event, effect(2))).toEqual({ handled: false })
      expect(await inbox.handle({ ...event, replayid: 'r1' }, effect(3))).toMatchObject({ handled: true })
      expect(await inbox.handle({ ...event, replayid: 'r1' }, effect(4))).toEqual({ handled: false })
      expect(await count('orders')).toBe(2)
    })

    test('each named consumer handles an event once, until its record is pruned', async () => {
      const consumers = ['stock', 'billing'].map((consumer) => driver.createInbox({ consumer }))
      const deliver = () =>
        Promise.all(consumers.map(async (consumer) => (await consumer.handle('e1', () => Promise.resolve())).handled))
      expect(await deliver()).toEqual([true, true])
      expect(await deliver()).toEqual([false, false])

      await database.query("UPDATE outbox.inbox_events SET handled_at = '2020-01-01'")
      expect(await consumers[0]!.prune({ olderThanDays: 30 })).toEqual({ deleted: 1, more: false })
      expect(await deliver()).toEqual([true, false])
    })

    test('an inbox with retentionDays prunes after its first event without waiting for locked records', async () => {
      const earlier = driver.createInbox({ consumer: 'stock' })
      for (const id of ['locked', 'old', 'recent']) {
        await earlier.handle(id, () => Promise.resolve())
      }
      await database.query("UPDATE outbox.inbox_events SET handled_at = '2020-01-01' WHERE event_id <> 'recent'")
      const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
      onTestFinished(() => warn.mockRestore())
      const pruning = driver.createInbox({ consumer: 'stock', retentionDays: 30 })

      await driver.transaction(async (tx) => {
        await driver.run(
          tx,
          "DELETE FROM outbox.inbox_events WHERE consumer = 'stock' AND event_id = 'locked' AND replay_id = ''",
        )
        expect(await pruning.handle('new', () => Promise.resolve())).toMatchObject({ handled: true })

        const remainingRows = await database.query('SELECT event_id AS id FROM outbox.inbox_events ORDER BY event_id')
        expect(remainingRows).toEqual(['locked', 'new', 'recent'].map((id) => ({ id })))
      })

      expect(warn).not.toHaveBeenCalledWith(expect.anything(), 'InboxPruneWarning')
    })

    test('a handler can call inbox.once for a second event in the same transaction', async () => {
      const outcome = await inbox.handle('e1', (tx) => inbox.once(tx, 'e2', () => Promise.resolve()))
      expect(outcome).toEqual({ handled: true, value: { handled: true } })
    })

    test('a handler that throws is rolled back so that the event can be redelivered', async () => {
      const failing = inbox.handle('e1', async (tx) => {
        await driver.run(tx, insertOrderSql(1))
        throw new Error('out of stock')
      })
      await expect(failing).rejects.toThrow('out of stock')
      expect([await count('orders'), await count('outbox.inbox_events')]).toEqual([0, 0])
      expect(await inbox.handle('e1', (tx) => driver.run(tx, insertOrderSql(1)))).toMatchObject({ handled: true })
    })

    test("sqsHandler logs a failed statement's error code but not its values", async () => {
      const log = vi.spyOn(console, 'error').mockImplementation(() => undefined)
      onTestFinished(() => log.mockRestore())

      // Without this hint, a MySQL server that is not strict would store the value as 0.
      const strict = "/*+ SET_VAR(sql_mode = 'STRICT_ALL_TABLES') */"
      const statements = [
        'SELECT secret FROM orders',
        `INSERT ${strict} INTO orders (id) VALUES ('secret\n    at secret')`,
      ]
      const batch = statements.map((_, index) => ({
        messageId: `m${index}`,
        body: JSON.stringify({ specversion: '1.0', id: String(index), type: 'A' }),
      }))
      await sqsHandler(inbox, { A: ({ id }, tx) => driver.run(tx, statements[Number(id)]!) })({ Records: batch })
      const [unknownColumn, wrongValue] = log.mock.calls
        .map(([line]) => String(line))
        .filter((line) => line.startsWith('Event'))

      expect(unknownColumn).toMatch(/ (42703|42S22|1054)\b/)
      expect(wrongValue).toMatch(/ (22P02|HY000|1366)\b/)
      expect(wrongValue).not.toContain('secret')
    })

    test('nothing is committed if a handler throws while its statements are still running', async ({ skip }) => {
      skip(driver.runsLateStatements === true || dataApi !== undefined, 'the inbox has no connection to close')
      const insertOrders = async (tx: Tx) => {
        for (const id of [1, 2, 3]) {
          await driver.run(tx, insertOrderSql(id))
        }
      }

      let running = Promise.resolve()
      const failing = inbox.handle('e1', (tx) =>
        Promise.all([(running = insertOrders(tx)), Promise.reject(new Error('out of stock'))]),
      )
      await expect(failing).rejects.toThrow('out of stock')

      await Promise.allSettled([running])
      expect([await count('orders'), await count('outbox.inbox_events')]).toEqual([0, 0])
    })

    test('inbox.handle commits an unawaited outbox.write but rolls back if that write gets a database error', async () => {
      const writeWithoutAwait = (tx: Tx, events: NewEvent[]) =>
        Promise.resolve(void outbox.write(tx, events).catch(() => undefined))
      await inbox.handle('e1', (tx) =>
        writeWithoutAwait(tx, [orderCreated(1), orderCreated(2, { idempotencyKey: 'k' })]),
      )
      const misconfigured = driver.createOutbox({ schema: 'elsewhere' })

      const failing = inbox.handle('e3', (tx) =>
        Promise.resolve(void misconfigured.write(tx, [orderCreated(1)]).catch(() => undefined)),
      )

      await expect(failing).rejects.toBeInstanceOf(Error)
      expect([await count('outbox.events'), await count('outbox.inbox_events')]).toEqual([2, 1])
    })

    test('only one of several concurrent consumers handles an event', async () => {
      const outcomes = await Promise.all(
        [1, 2, 3].map((id) => inbox.handle('e1', (tx) => driver.run(tx, insertOrderSql(id)))),
      )
      expect(outcomes.filter(({ handled }) => handled)).toHaveLength(1)
      expect(await count('orders')).toBe(1)
    })

    test('inbox.handle fails without recording the event if the handler runs ROLLBACK', async ({ skip }) => {
      skip(dataApi !== undefined, 'plain SQL cannot end a transaction of the Data API')
      const handled = inbox.handle('e1', (tx) => driver.run(tx, 'ROLLBACK'))

      await expect(handled).rejects.toBeInstanceOf(OutboxError)
      expect(await count('outbox.inbox_events')).toBe(0)
    })

    test("an event written inside inbox.once isn't written again on redelivery", async () => {
      const consume = () => driver.transaction((tx) => inbox.once(tx, 'e1', () => outbox.write(tx, [orderCreated(1)])))
      expect(await consume()).toMatchObject({ handled: true })
      expect(await consume()).toEqual({ handled: false })
      expect(await count('outbox.events')).toBe(1)
    })

    const keyedEvents = ['payment-7', 'payment-8'].map((idempotencyKey) => orderCreated(1, { idempotencyKey }))

    test.for(Object.entries(rowOptions))(
      'the writer and inbox read query results correctly with %s',
      async ([, variant]) => {
        const write = () =>
          variant.transaction(async (tx) => ({
            ids: await variant.createOutbox().write(tx, keyedEvents, { onDuplicate: 'skip' }),
          }))
        expect(await write()).toEqual(await write())
        expect(await count('outbox.events')).toBe(2)

        const owningInbox = variant.createInbox({ consumer: 'stock', ownsUnnamedInbox: true })
        const deliver = async () => (await owningInbox.handle('e1', () => Promise.resolve())).handled
        expect([await deliver(), await deliver()]).toEqual([true, false])

        await database.query("UPDATE outbox.inbox_events SET handled_at = '2020-01-01'")
        const named = variant.createInbox({ consumer: 'stock' })
        expect(await named.prune({ olderThanDays: 30 })).toEqual({ deleted: 1, more: false })
        expect(await count('outbox.inbox_events')).toBe(0)
      },
    )

    test.for(Object.entries(unreadableRowOptions))(
      'the writer and inbox fail if rows are unreadable because of %s',
      async ([, variant]) => {
        await expect(variant.transaction((tx) => variant.createOutbox().write(tx, keyedEvents))).rejects.toBeInstanceOf(
          OutboxError,
        )
        await expect(variant.createInbox().handle('e1', () => Promise.resolve())).rejects.toBeInstanceOf(OutboxError)
        expect([await count('outbox.events'), await count('outbox.inbox_events')]).toEqual([0, 0])
      },
    )

    if (dataApi === undefined) {
      return
    }

    /** Increments a counter and writes an event. */
    const change = async (tx: Tx) => {
      await driver.run(tx, 'UPDATE orders SET id = id + 1')
      await outbox.write(tx, [orderCreated(1)])
    }
    const readEffects = async () => [
      Number((await database.query('SELECT id FROM orders'))[0]?.['id']),
      await count('outbox.events'),
    ]

    /** Runs `call` once per request, dropping a different response each time. */
    const loseEachResponse = async (call: () => Promise<unknown>, check: (hasSucceeded: boolean) => Promise<void>) => {
      onTestFinished(() => dataApi.clearFaults())
      for (let requestIndex = 0; ; requestIndex++) {
        await clear()
        await database.query(insertOrderSql(0))
        dataApi.requests.length = 0
        dataApi.inject({ times: requestIndex, fault: { kind: 'latency', ms: 0 } })
        dataApi.inject({ fault: { kind: 'drop-reply' } })

        const [{ status }] = await Promise.allSettled([call()])
        const wasLost = dataApi.requests.length > requestIndex
        dataApi.clearFaults()
        await check(status === 'fulfilled')
        if (!wasLost) {
          return requestIndex
        }
      }
    }

    test('a transaction takes effect at most once regardless of which Data API response is lost', async () => {
      const requestCount = await loseEachResponse(
        () => driver.transaction(change),
        async (hasSucceeded) => expect([[1, 1], ...(hasSucceeded ? [] : [[0, 0]])]).toContainEqual(await readEffects()),
      )
      expect(requestCount).toBeGreaterThanOrEqual(4)
    })

    test('a redelivered event takes effect exactly once regardless of which Data API response is lost', async () => {
      const deliver = () => inbox.handle('e1', change)
      const requestCount = await loseEachResponse(deliver, async (hasSucceeded) => {
        if (!hasSucceeded) {
          await deliver()
        }
        expect(await readEffects()).toEqual([1, 1])
      })

      expect(requestCount).toBeGreaterThanOrEqual(5)
    })
  })
}
