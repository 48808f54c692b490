import type { DataApiTransaction } from 'aurora-outbox-relay/data-api'
import { recordTransaction } from 'aurora-outbox-relay/testing'
import { expect, test } from 'vitest'
import { placeOrder } from '../src/orders.js'

const order = { orderId: crypto.randomUUID(), sku: 'book', quantity: 2 }

test('publishes a new order with its product as the ordering key', async () => {
  const stub = { execute: async () => ({ updatedRows: 1 }) } as unknown as DataApiTransaction

  const { events } = await recordTransaction(stub, (tx) => placeOrder(tx, order))

  expect(events).toMatchObject([{ eventType: 'OrderPlaced', payload: order, orderingKey: 'book' }])
})
