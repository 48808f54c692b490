import { describe, expect, test, type TestContext } from 'vitest'
import type { Inbox } from '../../../src/client/drivers/shared/exports.js'
import { isQueryTimeout } from '../../../src/client/drivers/connections/query-timeout.js'
import type { ConsumerDatabase } from '../../support/database/consumer-database.js'

/** Long enough for a statement that doesn't wait for a lock, even on a busy machine. */
export const QUERY_TIMEOUT_MS = 1_500

/** The `stock` consumer for one library, with a single connection that has a `query_timeout`. */
export interface ConsumerWithTimeout<Tx> {
  readonly inbox: Inbox<Tx>
  readonly run: (tx: Tx, sql: string) => PromiseLike<unknown>
  /** Runs `step` in the library's nested transaction. By default, the test sends the savepoint statements itself. */
  readonly nest?: (tx: Tx, step: (inner: Tx) => Promise<void>) => PromiseLike<unknown>
  readonly end: () => PromiseLike<unknown>
}

let lastId = 2_000_000

/** Returns a number to use as both an event ID and an order ID. */
export const createId = (): number => ++lastId

export const insertOrder = (id: number): string => `INSERT INTO orders (id) VALUES (${id})`

export async function readOrders(database: ConsumerDatabase, ids: readonly number[]): Promise<number[]> {
  const rows = await database.query(`SELECT id FROM orders WHERE id IN (${ids.join()}) ORDER BY id`)
  return rows.map(({ id }) => Number(id))
}

/** Tests that a statement dropped by pg's `query_timeout` never lets failed work commit. */
export function describeQueryTimeout<Tx>(
  name: string,
  database: ConsumerDatabase,
  open: () => ConsumerWithTimeout<Tx> | Promise<ConsumerWithTimeout<Tx>>,
): void {
  async function setUp({ onTestFinished }: TestContext) {
    const consumer = await open()
    onTestFinished(async () => {
      await consumer.end()
    })

    const { inbox, run } = consumer
    const nestManually: typeof consumer.nest = async (tx, step) => {
      await run(tx, 'SAVEPOINT step')
      await step(tx).catch(async (error: unknown) => {
        await run(tx, 'ROLLBACK TO SAVEPOINT step')
        throw error
      })
      await run(tx, 'RELEASE SAVEPOINT step')
    }
    return { inbox, run, nest: consumer.nest ?? nestManually }
  }

  describe.concurrent(`${name} with a query_timeout`, () => {
    test.for([
      ['the handler', insertOrder],
      [
        'the inbox record',
        (id: number) => `INSERT INTO outbox.inbox_events (consumer, event_id, replay_id) VALUES ('stock', '${id}', '')`,
      ],
    ] as const)('runs the redelivery if the rollback times out behind %s', async ([, buildLock], context) => {
      const { inbox, run } = await setUp(context)
      const ids = [createId(), createId(), createId()] as const
      const deliver = () =>
        inbox.handle(String(ids[1]), async (tx) => {
          for (const id of ids) {
            await run(tx, insertOrder(id))
          }
        })

      const release = await database.hold(buildLock(ids[1]))
      await expect(deliver().finally(release)).rejects.toSatisfy(isQueryTimeout)
      const next = await inbox.handle(String(createId()), () => Promise.resolve())

      expect(next.handled).toBe(true)
      expect(await readOrders(database, ids)).toEqual([])
      expect(await deliver()).toMatchObject({ handled: true })
      expect(await readOrders(database, ids)).toEqual(ids)
    })

    test.for([
      ['rollback', (statement: PromiseLike<unknown>) => statement],
      ['release', (statement: PromiseLike<unknown>) => Promise.allSettled([statement])],
    ] as const)(
      'never commits a step and its fallback if the %s of a savepoint times out',
      async ([, wait], context) => {
        const { inbox, run, nest } = await setUp(context)
        const stepId = createId()
        const fallbackId = createId()
        const release = await database.hold(insertOrder(stepId))
        const deliver = () =>
          inbox.handle(String(stepId), async (tx) => {
            try {
              await nest(tx, async (inner) => {
                await wait(run(inner, insertOrder(stepId)))
              })
            } catch {
              await release()
              await run(tx, insertOrder(fallbackId))
            }
          })

        await expect(deliver()).rejects.toThrow(/./)

        expect(await readOrders(database, [stepId, fallbackId])).toEqual([])
        expect(await deliver()).toMatchObject({ handled: true })
        expect(await readOrders(database, [stepId, fallbackId])).toEqual([stepId])
      },
    )

    test('commits if the handler catches a timeout and continues', async (context) => {
      const { inbox, run } = await setUp(context)
      const ids = [createId(), createId()] as const
      const release = await database.hold(insertOrder(ids[0]))

      await inbox.handle(String(ids[0]), async (tx) => {
        await expect(Promise.resolve(run(tx, insertOrder(ids[0]))).finally(release)).rejects.toThrow(/./)
        await run(tx, insertOrder(ids[1]))
      })

      expect(await readOrders(database, ids)).toEqual(ids)
    })
  })
}
