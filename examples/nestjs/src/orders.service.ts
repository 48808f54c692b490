import { Injectable } from '@nestjs/common'
import { createOutbox } from 'aurora-outbox-relay/sql'
import { DataSource } from 'typeorm'
import { Order } from './entities'

@Injectable()
export class OrdersService {
  private readonly outbox = createOutbox()

  constructor(private readonly dataSource: DataSource) {}

  place(sku: string): Promise<Order> {
    return this.dataSource.transaction(async (manager) => {
      const order = await manager.save(manager.create(Order, { sku }))
      await this.outbox.write(manager, [
        { eventType: 'OrderPlaced', aggregateId: order.id, orderingKey: order.id, payload: { orderId: order.id, sku } },
      ])
      return order
    })
  }
}
