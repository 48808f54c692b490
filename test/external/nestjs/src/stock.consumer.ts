import { Injectable } from '@nestjs/common'
import { createInbox, sqsHandler, type ReceivedEvent } from 'aurora-outbox-relay/sql'
import { DataSource } from 'typeorm'
import { Stock } from './entities'

@Injectable()
export class StockConsumer {
  readonly handle: ReturnType<typeof sqsHandler>

  constructor(dataSource: DataSource) {
    this.handle = sqsHandler(createInbox({ consumer: 'stock', database: dataSource }), {
      OrderPlaced: async ({ data }: ReceivedEvent<{ sku: string }>, manager) => {
        await manager.decrement(Stock, { sku: data.sku }, 'available', 1)
      },
    })
  }
}
