import { Transactional, TransactionHost } from '@nestjs-cls/transactional'
import type { TransactionalAdapterTypeOrm } from '@nestjs-cls/transactional-adapter-typeorm'
import { Injectable } from '@nestjs/common'
import { createInbox, createOutbox, eventHandler, type ReceivedEvent } from 'aurora-outbox-relay/sql'
import type { EntityManager } from 'typeorm'
import { Stock } from './entities'

@Injectable()
export class StockService {
  private readonly outbox = createOutbox()

  constructor(private readonly host: TransactionHost<TransactionalAdapterTypeOrm>) {}

  @Transactional()
  async take(sku: string): Promise<void> {
    await this.host.tx.decrement(Stock, { sku }, 'available', 1)
    await this.outbox.write(this.host.tx, [{ eventType: 'StockTaken', payload: { sku } }])
  }
}

@Injectable()
export class StockConsumer {
  readonly handle: (event: ReceivedEvent) => Promise<void>

  constructor(host: TransactionHost<TransactionalAdapterTypeOrm>, stock: StockService) {
    const database = {
      transaction: <T>(work: (manager: EntityManager) => Promise<T>) => host.withTransaction(() => work(host.tx)),
    }
    this.handle = eventHandler(createInbox({ consumer: 'stock', database, retentionDays: 30 }), {
      OrderPlaced: ({ data }: ReceivedEvent<{ sku: string }>) => stock.take(data.sku),
    })
  }
}
