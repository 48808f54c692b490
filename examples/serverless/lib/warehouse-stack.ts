import { ConsumerQueue, DataApiUser } from 'aurora-outbox-relay/cdk'
import { type App, Stack } from 'aws-cdk-lib'
import { orderPlaced } from '../src/events.js'
import { addFunction } from './function.js'
import type { ShopStack } from './shop-stack.js'

export class WarehouseStack extends Stack {
  constructor(app: App, id: string, { cluster, ordered, outbox: { alarmTopic } }: ShopStack) {
    super(app, id)
    const handler = addFunction(this, 'Picks', 'warehouse.ts')
    new DataApiUser(this, 'PicksUser', { cluster, role: 'shop_warehouse', inbox: true }).attachTo(handler)
    new ConsumerQueue(this, 'PicksQueue', {
      from: ordered,
      order: 'fifo',
      events: [orderPlaced],
      handler,
      alarmTopic,
    })
  }
}
