import { Injectable } from '@nestjs/common'
import { createInbox, eventHandler, type ReceivedEvent } from 'aurora-outbox-relay/sql'
import { DataSource } from 'typeorm'
import { Stock } from './entities'

@Injectable()
export class StockConsumer {
  readonly handle: (event: ReceivedEvent) => Promise<void>

  constructor(dataSource: DataSource) {
    const inbox = createInbox({ consumer: 'stock', database: dataSource, retentionDays: 30 })
    this.handle = eventHandler(inbox, {
      OrderPlaced: async ({ data }: ReceivedEvent<{ sku: string }>, manager) => {
        await manager.decrement(Stock, { sku: data.sku }, 'available', 1)
      },
    })
  }
}
