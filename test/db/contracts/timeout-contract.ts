import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { sqsHandler, type Inbox } from '../../../src/client/drivers/exports.js'
import type { ConsumerDatabase } from '../../support/database/consumer-database.js'

/** One library's consumer `stock`. Its pool has one connection, so that it recovers only if that is replaced or returned. */
export interface ConsumerUnderTest<Tx> {
  readonly inbox: Inbox<Tx>
  /** Builds a statement as far as the library can without sending it, and returns the function that sends it. */
  prepare(tx: Tx, sql: string): () => PromiseLike<unknown>
  /** True if the library keeps the connection until the handler returns. */
  readonly keepsConnection?: boolean
}

export const messageOf = (id: string, attributes: Record<string, string> = { ApproximateReceiveCount: '1' }) => ({
  messageId: id,
  body: JSON.stringify({ specversion: '1.0', id, type: 'A' }),
  attributes,
})

/** Returns a context, and a function that fires the timer of its deadline. So no test depends on how long a statement takes. */
export function invocation() {
  const remainingMs = 600_000
  const timers = vi.spyOn(globalThis, 'setTimeout')
  onTestFinished(() => timers.mockRestore())
  const expire = () => timers.mock.calls.findLast(([, delay]) => delay === remainingMs - 1_000)![0]()
  return { context: { getRemainingTimeInMillis: () => remainingMs }, expire }
}

export function gate() {
  let open!: () => void
  const opened = new Promise<void>((resolve) => (open = resolve))
  return { open, opened }
}

let lastOrder = 1_000_000

/** What a consumer may expect when its function's time runs out, whatever its driver. */
export function describeTimeout<Tx>(name: string, database: ConsumerDatabase, consumer: ConsumerUnderTest<Tx>): void {
  const { inbox, keepsConnection = false } = consumer
  const isMysql = database.engine === 'mysql'
  const insert = (id: number) => `INSERT INTO orders (id) VALUES (${id})`
  const stored = async (...ids: number[]) =>
    (await database.query(`SELECT id FROM orders WHERE id IN (${ids.join()}) ORDER BY id`)).map(({ id }) => Number(id))
  const outcomeOf = (send: () => PromiseLike<unknown>) =>
    Promise.resolve()
      .then(send)
      .then(
        () => 'ran',
        () => 'refused',
      )

  /** Delivers one event for each order, and returns the codes of those that failed. */
  async function deliver(
    ids: number[],
    effect: (id: number, tx: Tx) => Promise<unknown>,
    { context, attributes }: { context?: unknown; attributes?: Record<string, string> } = {},
  ) {
    const codes: Record<string, unknown> = {}
    const handler = sqsHandler(inbox, { A: ({ id }, tx) => effect(Number(id), tx) }, (error, { messageId }) => {
      codes[messageId] = (error as { code?: string }).code ?? error
    })
    const { batchItemFailures } = await handler({ Records: ids.map((id) => messageOf(String(id), attributes)) }, context)
    expect(batchItemFailures.map(({ itemIdentifier }) => itemIdentifier)).toEqual(Object.keys(codes))
    return codes
  }
  const place = async (id: number, tx: Tx) => consumer.prepare(tx, insert(id))()
  const newOrders = () => [++lastOrder, ++lastOrder, ++lastOrder, ++lastOrder] as const

  describe(`a timeout with ${name}`, () => {
    test('rolls back, fails the rest of the batch, and refuses what the handler does later', async () => {
      const [first, slow, rest, late] = newOrders()
      const { context, expire } = invocation()
      const [resumed, returned] = [gate(), gate()]
      const outcomes: string[] = []
      const slowly = async (id: number, tx: Tx) => {
        await place(id, tx)
        if (id !== slow) return
        const takenEarlier = consumer.prepare(tx, insert(late))
        setImmediate(expire)
        await resumed.opened
        outcomes.push(await outcomeOf(takenEarlier), await outcomeOf(() => place(late, tx)))
        returned.open()
      }
      const failures = await deliver([first, slow, rest], slowly, { context })
      expect(failures).toEqual({ [slow]: 'HandlerTimedOut', [rest]: 'HandlerTimedOut' })

      // This would wait if the transaction still held its row.
      await (
        await database.hold(insert(slow))
      )()
      const resume = () => (resumed.open(), returned.opened)
      if (keepsConnection) await resume()
      // The abandoned handler resumes in the middle of the redelivery's transaction.
      expect(await deliver([slow, rest], (id, tx) => place(id, tx).then(resume))).toEqual({})
      expect(outcomes).toEqual(['refused', 'refused'])
      expect(await stored(first, slow, rest, late)).toEqual([first, slow, rest])
    })

    test.skipIf(keepsConnection)('lets the next invocation follow at once', async () => {
      const [slow, next] = newOrders()
      const { context, expire } = invocation()
      const hanging = () => new Promise(() => setImmediate(expire))
      expect(await deliver([slow], hanging, { context })).toEqual({ [slow]: 'HandlerTimedOut' })
      expect(await deliver([next], place)).toEqual({})
    })

    test('returns while a statement is running, which neither commits nor lets another follow', async () => {
      const [slow, blocked, late] = newOrders()
      const { context, expire } = invocation()
      const release = await database.hold(insert(blocked))
      const [began, returned] = [gate(), gate()]
      let outcome = ''
      const blocking = async (id: number, tx: Tx) => {
        await place(id, tx)
        began.open()
        await outcomeOf(() => place(blocked, tx))
        outcome = await outcomeOf(() => place(late, tx))
        returned.open()
      }
      const delivery = deliver([slow], blocking, { context })
      await began.opened
      const running = isMysql
        ? `SELECT 1 FROM information_schema.processlist WHERE info = '${insert(blocked)}'`
        : `SELECT 1 FROM pg_stat_activity WHERE state = 'active' AND query = '${insert(blocked)}'`
      await expect.poll(() => database.query(running)).toHaveLength(1)
      expire()
      expect(await delivery).toEqual({ [slow]: 'HandlerTimedOut' })

      await release()
      await returned.opened
      expect(outcome).toBe('refused')
      expect(await deliver([slow], place)).toEqual({})
      expect(await stored(slow, blocked, late)).toEqual([slow])
    })

    test("fails a redelivery alone if its record is held, and leaves the handler's lock timeout as it was", async () => {
      const [before, held, after] = newOrders()
      const setting = isMysql ? '@@innodb_lock_wait_timeout' : "current_setting('lock_timeout')"
      const [{ own } = {}] = await database.query(`SELECT ${setting} AS own`)
      const placeIfUnchanged = async (id: number, tx: Tx) =>
        consumer.prepare(tx, `INSERT INTO orders (id) SELECT ${id} WHERE ${setting} = '${String(own)}'`)()
      const release = await database.hold(
        `INSERT INTO ${database.schema}.inbox_events (consumer, event_id) VALUES ('stock', '${held}')`,
      )
      const attributes = { ApproximateReceiveCount: '2' }
      expect(await deliver([before, held, after], placeIfUnchanged, { attributes })).toEqual({ [held]: 'RecordLocked' })
      await release()
      expect(await deliver([before, held], placeIfUnchanged, { attributes })).toEqual({})
      expect(await stored(before, held, after)).toEqual([before, held, after])
    })
  })
}
