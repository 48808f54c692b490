import { ConsumerQueue, DataApiUser } from 'aurora-outbox-relay/cdk'
import { type App, Duration, Stack } from 'aws-cdk-lib'
import { TreatMissingData } from 'aws-cdk-lib/aws-cloudwatch'
import { SnsAction } from 'aws-cdk-lib/aws-cloudwatch-actions'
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
      maxReceiveCount: 120,
    })

    const errors = handler.metricErrors({ period: Duration.minutes(15) }).createAlarm(handler, 'Errors', {
      alarmDescription:
        'The warehouse keeps failing. Fix it within six hours, or later orders will be processed ahead of the failing ones. ' +
        'See docs/reference/runbook.md in aurora-outbox-relay, section "A FIFO consumer fails".',
      threshold: 2,
      evaluationPeriods: 1,
      treatMissingData: TreatMissingData.NOT_BREACHING,
    })
    errors.addAlarmAction(new SnsAction(alarmTopic))
  }
}
