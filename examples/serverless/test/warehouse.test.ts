import { randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import { startShop } from './local-shop.js'

const shop = await startShop()

test('lists each order for a product once, in the order they were placed', async () => {
  for (const quantity of [3, 1, 2]) await shop.putOrder(randomUUID(), { sku: 'book', quantity })
  const batch = await shop.deliver('warehouse')

  expect(await shop.warehouse(batch)).toEqual({ batchItemFailures: [] })
  expect(await shop.warehouse(batch)).toEqual({ batchItemFailures: [] })
  expect(await shop.query('SELECT quantity FROM picks ORDER BY position')).toEqual([3, 1, 2].map((quantity) => ({ quantity })))
})

test('leaves an order in the queue until it can be handled', async () => {
  await shop.putOrder(randomUUID(), { sku: 'book', quantity: 1 })
  const batch = await shop.deliver('warehouse')

  await shop.query('REVOKE INSERT ON picks FROM shop_warehouse')
  expect((await shop.warehouse(batch)).batchItemFailures).toHaveLength(1)
  await shop.query('GRANT INSERT ON picks TO shop_warehouse')
  expect(await shop.warehouse(batch)).toEqual({ batchItemFailures: [] })
})
