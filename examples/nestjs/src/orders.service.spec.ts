import { receivedEvent, recordTransaction } from 'aurora-outbox-relay/testing'
import type { DataSource } from 'typeorm'
import { OrdersService } from './orders.service'

it('announces an order, without a database and with fake timers', async () => {
  jest.useFakeTimers()
  const manager = { create: jest.fn(), save: jest.fn().mockResolvedValue({ id: '7' }) }
  const dataSource = { transaction: (work: (tx: unknown) => unknown) => work(manager) } as DataSource

  const { events } = await recordTransaction(manager, () => new OrdersService(dataSource).place('book'))

  const payload = { orderId: '7', sku: 'book' }
  expect(events).toStrictEqual([
    { id: expect.any(String), eventType: 'OrderPlaced', aggregateId: '7', orderingKey: '7', payload },
  ])
  expect(events.map(receivedEvent)).toMatchObject([{ type: 'OrderPlaced', subject: '7', data: payload }])
})
