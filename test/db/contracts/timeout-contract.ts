import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { sqsHandler, type Inbox } from '../../../src/client/drivers/shared/exports.js'
import type { ConsumerDatabase } from '../../support/database/consumer-database.js'

/**
 * The `stock` consumer for one library. Its pool has a single connection, so it recovers only if that connection is
 * replaced or returned.
 */
export interface ConsumerUnderTest<Tx> {
  readonly inbox: Inbox<Tx>
  /** Builds a statement as far as the library allows and returns a function that sends it. */
  prepare(tx: Tx, sql: string): () => PromiseLike<unknown>
  /**
   * The same consumer with a pool of two, if the inbox cannot close a connection of this library to make room for
   * another.
   */
  readonly withSecondConnection?: Inbox<Tx> | undefined
  /** True if the library keeps the connection until the handler returns. */
  readonly keepsConnection?: boolean
  /** True if the PostgreSQL session remains open after the connection is returned to the library. */
  readonly keepsSession?: boolean
  /** True if the inbox can't cancel a statement because it must not use a second session. */
  readonly waitsForStatement?: boolean
}

/** If cancellation is broken, every driver waits this long. The total must fit within a mutant's time limit. */
const CANCEL_TIMEOUT_MS = 15_000

const realSetTimeout = setTimeout

export const buildSqsMessage = (id: string, attributes: Record<string, string> = { ApproximateReceiveCount: '1' }) => ({
  messageId: id,
  body: JSON.stringify({ specversion: '1.0', id, type: 'A' }),
  attributes,
})

/**
 * Returns a Lambda context and a function that fires its deadline timer so that tests don't depend on statement
 * duration. `graceMs` overrides how long the inbox waits for the rollback. `answerMs` overrides how long it waits
 * before treating a session as busy, which only needs to be long if a test depends on the session being idle.
 */
export function invocation({ graceMs = 60_000, answerMs = 100 } = {}) {
  const remainingMs = 600_000
  const timers = vi.spyOn(globalThis, 'setTimeout')
  const delays: Record<number, number> = { 500: graceMs, 100: answerMs }
  timers.mockImplementation((fire, delay = 0, ...rest: unknown[]) =>
    realSetTimeout(fire, delays[delay] ?? delay, ...rest),
  )
  onTestFinished(() => timers.mockRestore())

  const expire = () => timers.mock.calls.findLast(([, delay]) => delay === remainingMs - 1_000)![0]()
  return { context: { getRemainingTimeInMillis: () => remainingMs }, expire }
}

export function gate() {
  let open!: () => void
  const opened = new Promise<void>((resolve) => (open = resolve))
  return { open, opened }
}

interface Delivery<Tx> {
  readonly context?: unknown
  readonly attributes?: Record<string, string>
  readonly inbox?: Inbox<Tx> | undefined
}

/** Waits until a session is running `sql` and returns its ID. */
export async function sessionRunning(database: ConsumerDatabase, sql: string): Promise<unknown> {
  const sessionSql =
    database.engine === 'mysql'
      ? `SELECT id AS id FROM information_schema.processlist WHERE info = '${sql}' AND user = '${database.login.user}'`
      : `SELECT pid AS id FROM pg_stat_activity WHERE query = '${sql}' AND usename = '${database.login.user}'`
  return vi.waitUntil(async () => (await database.query(sessionSql))[0]?.['id'], { timeout: 60_000, interval: 10 })
}

let lastOrder = 1_000_000

/** Tests the behavior that every driver must provide when a consumer's function times out. */
export function describeTimeout<Tx>(name: string, database: ConsumerDatabase, consumer: ConsumerUnderTest<Tx>): void {
  const {
    withSecondConnection,
    keepsConnection = false,
    keepsSession = keepsConnection,
    waitsForStatement = false,
  } = consumer
  const isMysql = database.engine === 'mysql'
  const insert = (id: number) => `INSERT INTO orders (id) VALUES (${id})`
  const readStoredIds = async (...ids: number[]) =>
    (await database.query(`SELECT id FROM orders WHERE id IN (${ids.join()}) ORDER BY id`)).map(({ id }) => Number(id))
  const trySend = (send: () => PromiseLike<unknown>) =>
    Promise.resolve()
      .then(send)
      .then(
        () => 'ran',
        () => 'refused',
      )

  /** Delivers one event per order and returns the error codes for the failed events. */
  async function deliver(
    ids: number[],
    effect: (id: number, tx: Tx) => Promise<unknown>,
    { context, attributes, inbox = consumer.inbox }: Delivery<Tx> = {},
  ) {
    const codes: Record<string, unknown> = {}
    const handler = sqsHandler(inbox, { A: ({ id }, tx) => effect(Number(id), tx) }, (error, { messageId }) => {
      codes[messageId] = (error as { code?: string }).code ?? error
    })
    const { batchItemFailures } = await handler(
      { Records: ids.map((id) => buildSqsMessage(String(id), attributes)) },
      context,
    )

    expect(batchItemFailures.map(({ itemIdentifier }) => itemIdentifier)).toEqual(Object.keys(codes))
    return codes
  }
  const placeOrder = async (id: number, tx: Tx) => consumer.prepare(tx, insert(id))()
  const newOrders = () => [++lastOrder, ++lastOrder, ++lastOrder, ++lastOrder] as const

  /** A session that the library keeps is only idle on PostgreSQL. */
  async function expectEnded(session: unknown) {
    const sessionSql = isMysql
      ? `SELECT 1 FROM information_schema.processlist WHERE id = ${String(session)}`
      : `SELECT 1 FROM pg_stat_activity WHERE pid = ${String(session)} ${keepsSession ? "AND state = 'active'" : ''}`
    await expect.poll(() => database.query(sessionSql), { interval: 10, timeout: CANCEL_TIMEOUT_MS }).toEqual([])
  }

  /** Delivers an event and times out while the handler is waiting for another session's row lock. */
  async function timeOutInStatement(inbox: Inbox<Tx> | undefined, graceMs: number) {
    const [slow, blocked, late] = newOrders()
    const { context, expire } = invocation({ graceMs })
    const release = await database.hold(insert(blocked))
    let settle!: (outcome: string) => void
    const nextStatement = new Promise<string>((resolve) => (settle = resolve))
    const blockingHandler = async (tx: Tx) => {
      await placeOrder(slow, tx)
      await trySend(() => placeOrder(blocked, tx))
      settle(await trySend(() => placeOrder(late, tx)))
    }

    const handled = (inbox ?? consumer.inbox).handle(String(slow), blockingHandler, { context, redelivered: false })
    const session = await sessionRunning(database, insert(blocked))
    expire()
    const failure = handled.catch((error: unknown) => error)
    return { slow, failure, session, release, nextStatement, committed: () => readStoredIds(slow, blocked, late) }
  }

  describe(`a consumer timeout with ${name}`, () => {
    test("rolls back, fails the rest of the batch and rejects the handler's later statements", async () => {
      const [first, slow, rest, late] = newOrders()
      const { context, expire } = invocation({ graceMs: keepsConnection ? 100 : 60_000, answerMs: 60_000 })
      const [resumed, returned] = [gate(), gate()]
      const outcomes: string[] = []
      const slowHandler = async (id: number, tx: Tx) => {
        await placeOrder(id, tx)
        if (id !== slow) {
          return
        }

        const preparedStatement = consumer.prepare(tx, insert(late))
        setImmediate(expire)
        await resumed.opened
        outcomes.push(await trySend(preparedStatement), await trySend(() => placeOrder(late, tx)))
        returned.open()
      }

      const failures = await deliver([first, slow, rest], slowHandler, { context })

      expect(failures).toEqual({ [slow]: 'HandlerTimedOut', [rest]: 'HandlerTimedOut' })

      // This would wait if the transaction still held its row.
      await (
        await database.hold(insert(slow))
      )()
      const resume = () => (resumed.open(), returned.opened)
      if (keepsConnection) {
        await resume()
      }

      // The abandoned handler resumes in the middle of the redelivery's transaction.
      expect(await deliver([slow, rest], (id, tx) => placeOrder(id, tx).then(resume))).toEqual({})
      expect(outcomes).toEqual(['refused', 'refused'])
      expect(await readStoredIds(first, slow, rest, late)).toEqual([first, slow, rest])
    })

    test.skipIf(keepsConnection)('lets the next invocation run immediately in another session', async () => {
      const [slow, next] = newOrders()
      const { context, expire } = invocation({ answerMs: 60_000 })

      // Block the handler on a row first so that the test can identify its session.
      const release = await database.hold(insert(slow))
      const hangingHandler = (id: number, tx: Tx) =>
        placeOrder(id, tx).then(() => new Promise(() => setImmediate(expire)))
      const delivery = deliver([slow], hangingHandler, { context })
      const session = await sessionRunning(database, insert(slow))
      await release()

      expect(await delivery).toEqual({ [slow]: 'HandlerTimedOut' })
      expect(await deliver([next], placeOrder)).toEqual({})
      await expectEnded(session)
    })

    test.skipIf(waitsForStatement)("cancels a blocked statement and releases the handler's locks", async () => {
      const { slow, failure, session, release, nextStatement, committed } = await timeOutInStatement(
        withSecondConnection,
        CANCEL_TIMEOUT_MS,
      )
      try {
        expect(await failure).toMatchObject({
          code: 'HandlerTimedOut',
          message: expect.not.stringContaining('may still') as unknown,
        })
        await expectEnded(session)
        // The redelivery needs both the record and the row of the abandoned transaction.
        expect(await deliver([slow], placeOrder)).toEqual({})
      } finally {
        await release()
      }

      expect([await nextStatement, await committed()]).toEqual(['refused', [slow]])
    })

    test.runIf(withSecondConnection)(
      'fails on time and prevents a late commit if the pool has no spare connection to cancel the statement',
      async () => {
        const { slow, failure, release, nextStatement, committed } = await timeOutInStatement(undefined, 200)
        const error = await failure
        await release()

        expect(error).toMatchObject({
          code: 'HandlerTimedOut',
          message: expect.stringContaining('may still') as unknown,
        })
        expect(await nextStatement).toBe('refused')
        expect(await deliver([slow], placeOrder)).toEqual({})
        expect(await committed()).toEqual([slow])
      },
    )

    test.runIf(waitsForStatement)(
      'is reported only after an uncancelable statement finishes, with nothing committed',
      async () => {
        const { failure, release, nextStatement, committed } = await timeOutInStatement(undefined, 1)
        const early = await Promise.race([failure, sleep(150, 'waiting')])
        await release()

        expect([early, await failure]).toMatchObject(['waiting', { code: 'HandlerTimedOut' }])
        expect([await nextStatement, await committed()]).toEqual(['refused', []])
      },
    )

    test("fails only the redelivered event whose inbox record is locked, without changing the handler's lock timeout", async () => {
      const [before, locked, after] = newOrders()
      const setting = isMysql ? '@@innodb_lock_wait_timeout' : "current_setting('lock_timeout')"
      const [{ own } = {}] = await database.query(`SELECT ${setting} AS own`)
      const placeIfUnchanged = async (id: number, tx: Tx) =>
        consumer.prepare(tx, `INSERT INTO orders (id) SELECT ${id} WHERE ${setting} = '${String(own)}'`)()
      const release = await database.hold(
        `INSERT INTO ${database.schema}.inbox_events (consumer, event_id) VALUES ('stock', '${locked}')`,
      )
      const attributes = { ApproximateReceiveCount: '2' }

      expect(await deliver([before, locked, after], placeIfUnchanged, { attributes })).toEqual({
        [locked]: 'RecordLocked',
      })

      await release()
      expect(await deliver([before, locked], placeIfUnchanged, { attributes })).toEqual({})
      expect(await readStoredIds(before, locked, after)).toEqual([before, locked, after])
    })
  })
}
