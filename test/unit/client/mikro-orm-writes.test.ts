// Uses a real Kysely transaction, whose queue doesn't always serve its callers in order.
import { setImmediate } from 'node:timers/promises'
import { CompiledQuery, DummyDriver, Kysely, PostgresDialect, type DatabaseConnection } from 'kysely'
import { expect, it } from 'vitest'
import { createOutbox } from '../../../src/client/drivers/sql.js'

/** Returns the members of a MikroORM 7 entity manager that the writer uses. */
async function beginTransaction(ticks: number, executeQuery: (query: CompiledQuery) => Promise<unknown>) {
  const driver = new DummyDriver()
  driver.acquireConnection = () => Promise.resolve({ executeQuery } as DatabaseConnection)
  const dialect = Object.assign(new PostgresDialect({ pool: undefined as never }), { createDriver: () => driver })
  const transaction = await new Kysely({ dialect }).startTransaction().execute()

  return {
    isInTransaction: () => true,
    getTransactionContext: () => transaction,
    execute: async (sql: string, values: unknown[]) => {
      for (let tick = 0; tick < ticks; tick++) {
        await Promise.resolve()
      }
      return transaction.executeQuery(CompiledQuery.raw(sql, values))
    },
  }
}

// The outcome of a race depends on how many ticks MikroORM takes to queue a statement.
it.for([0, 20])("a writer's first calls keep their order if they're concurrent, after %i ticks", async (ticks) => {
  const eventTypes = ['A', 'B', 'C', 'D', 'E', 'F', 'G', 'H']
  const insertedTypes: unknown[] = []
  const em = await beginTransaction(ticks, async ({ parameters }) => {
    insertedTypes.push(...parameters.filter((value) => eventTypes.includes(value as string)))
    await setImmediate()
    return { rows: [{ version: 'PostgreSQL' }] }
  })
  const outbox = createOutbox()

  await Promise.all(eventTypes.map((eventType) => outbox.write(em, [{ eventType, orderingKey: 'k', payload: {} }])))

  expect(insertedTypes).toEqual(eventTypes)
})
