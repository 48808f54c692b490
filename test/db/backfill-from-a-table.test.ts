import { afterAll, expect, test, vi } from 'vitest'
import { createDataApiDatabase, createOutbox } from '../../src/client/drivers/data-api.js'
import { blocksBelow } from '../support/commands/manual-steps.js'
import { engine, isMysql } from '../support/database/engine.js'
import { startTestStack } from '../support/local-stack/test-stack.js'
import { runExample } from '../support/manual/run-example.js'

const [script = ''] = blocksBelow('docs/operate/consumers.md', '## Backfill from a table', 'ts')

/** The script reads 100 rows at a time, so these take three batches. */
const SKUS = Array.from({ length: 250 }, (_, index) => `sku-${1000 + index}`)
const CHANGED_SKU = SKUS[150]!

const LOCK_WAITS = isMysql
  ? "SELECT 1 FROM information_schema.innodb_trx WHERE trx_state = 'LOCK WAIT'"
  : "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()"

const { stack } = await startTestStack({ engine, relays: 0 })
for (const [name, value] of Object.entries(stack.environment)) {
  vi.stubEnv(name, value)
}
afterAll(() => vi.unstubAllEnvs())

const database = createDataApiDatabase()
const outbox = createOutbox()
const query = async (sql: string) => (await database.execute({ sql })).rows

test("the manual's backfill sends a snapshot of every row, which includes a concurrent change", async () => {
  await query('CREATE TABLE products (sku varchar(20) PRIMARY KEY, price integer)')
  await query(`INSERT INTO products VALUES ${SKUS.map((sku) => `('${sku}', 1)`).join()}`)

  // The service commits its change only after the script has reached the row.
  const { backfill } = await database.transaction(async (tx) => {
    await tx.execute('UPDATE products SET price = 2 WHERE sku = :sku', { sku: CHANGED_SKU })
    await outbox.write(tx, [{ eventType: 'PriceChanged', orderingKey: CHANGED_SKU, payload: { price: 2 } }])
    const backfill = runExample(script, { database, outbox })
    // MySQL refreshes this table only if it hasn't been read for 100 ms.
    await expect.poll(() => query(LOCK_WAITS), { interval: 200, timeout: 40_000 }).not.toEqual([])
    return { backfill }
  })
  await backfill

  const snapshots = await query(
    "SELECT ordering_key, payload FROM outbox.events WHERE destination = 'stock' ORDER BY ordering_key",
  )
  expect(snapshots.map((row) => row['ordering_key'])).toEqual(SKUS)
  expect(JSON.parse(String(snapshots[150]!['payload']))).toEqual({ sku: CHANGED_SKU, price: 2 })
})
