import { randomUUID } from 'node:crypto'
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { PlanDatabase } from '../support/library/database.js'
import { createPlanDrivers, type Driver } from '../support/library/drivers.js'

const database = await PlanDatabase.start()
const drivers = await createPlanDrivers(database)
const isMysql = database.engine === 'mysql'

const PADDING = "repeat('x', 1500) AS padding"
const EVENT = { eventType: 'OrderPlaced', payload: {} }

const write = (driver: Driver, length: number) =>
  driver.transaction((tx) =>
    driver.outbox.write(
      tx,
      Array.from({ length }, () => ({ ...EVENT, idempotencyKey: randomUUID() })),
    ),
  )

/** Returns the statements of a second run, because an instance's first run also inspects the database. */
async function listWarmStatements(run: () => Promise<unknown>): Promise<string[]> {
  await run()
  database.api.requests.length = 0

  await run()
  return database.api.requests.flatMap(({ sql }) => sql ?? [])
}

describe.each(drivers.filter(({ name }) => ['/data-api', 'Drizzle on the Data API'].includes(name)))(
  '$name',
  (driver) => {
    it.each([1, 15])('pads every response when it writes %i events', async (length) => {
      const statements = await listWarmStatements(() => write(driver, length))

      // MySQL looks up the idempotency keys separately.
      expect(statements).toEqual(Array(isMysql ? 2 : 1).fill(expect.stringContaining(PADDING)))
    })

    it("doesn't pad a response with more than 15 rows", async () => {
      const statements = await listWarmStatements(() => write(driver, 16))

      expect(statements.at(-1)).not.toContain(PADDING)
    })

    it.each([false, true])("pads the inbox's queries but not the handler's (redelivered: %s)", async (redelivered) => {
      const statements = await listWarmStatements(() =>
        driver.inbox.handle(randomUUID(), (tx) => driver.send(tx, 'SELECT 7 AS mine'), { redelivered }),
      )

      // MySQL's insert returns no rows, and neither does its wait for a new record.
      const unpadded = statements.filter((sql) => !sql.includes(PADDING) && !/^INSERT IGNORE|MAX_EXECUTION/.test(sql))
      expect(unpadded).toEqual(['SELECT 7 AS mine'])
    })
  },
)

it.each(drivers.filter(({ name }) => ['pg', 'mysql2', 'Drizzle'].includes(name)))(
  "$name doesn't pad statements on a direct connection",
  async (driver) => {
    const sentSql = await driver.transaction(async (tx) => {
      const { session } = tx as { readonly session?: { readonly client: unknown } }
      const query = vi.spyOn((session?.client ?? tx) as { query(sql: unknown): unknown }, 'query')
      onTestFinished(() => query.mockRestore())

      await driver.inbox.once(tx, randomUUID(), () => driver.outbox.write(tx, [EVENT, EVENT]))
      return JSON.stringify(query.mock.calls)
    })

    expect(sentSql).toContain('AS recorded')
    expect(sentSql).not.toContain('padding')
  },
)
