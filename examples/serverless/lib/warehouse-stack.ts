import type { OutboxRelay } from 'aurora-outbox-relay/cdk'
import { type App, Stack } from 'aws-cdk-lib'
import { orderPlaced } from '../src/events.js'
import { addFunction } from './function.js'

export class WarehouseStack extends Stack {
  constructor(app: App, id: string, outbox: OutboxRelay) {
    super(app, id)
    const picks = addFunction(this, 'Picks', 'warehouse.ts')
    outbox.addConsumer('warehouse', { handler: picks, events: [orderPlaced], role: 'shop_warehouse' })
  }
}
