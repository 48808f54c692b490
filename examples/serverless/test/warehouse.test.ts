import { randomUUID } from 'node:crypto'
import { expect, test } from 'vitest'
import { startShop } from './local-shop.js'

const shop = await startShop()

test('lists the orders for an article once each, in the order in which they were placed', async () => {
  for (const quantity of [3, 1, 2]) await shop.putOrder(randomUUID(), { sku: 'book', quantity })
  const batch = await shop.deliver('ordered')

  expect(await shop.warehouse(batch)).toEqual({ batchItemFailures: [] })
  expect(await shop.warehouse(batch)).toEqual({ batchItemFailures: [] })
  expect(await shop.query('SELECT quantity FROM picks ORDER BY position')).toEqual([3, 1, 2].map((quantity) => ({ quantity })))
})
