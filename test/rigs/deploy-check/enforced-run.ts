import assert from 'node:assert'
import { waitFor } from '../../../scripts/support/poll.js'
import { mustSucceed } from '../../../scripts/support/program.js'
import type { Step } from '../../../scripts/support/steps.js'
import { TICK_SECONDS } from './account.js'
import { environmentName } from './cdk.js'
import type { Site } from './site.js'

/** Checks that the relay can only send to permitted destinations when IAM is enforced. */
export async function enforcedSteps(site: Site, signal: AbortSignal): Promise<readonly Step[]> {
  const { account, cdk, cluster } = site
  const orders = await account.queue('orders')
  const withheld = await account.queue('withheld')
  const bus = await account.bus('shop', 'shop')
  const config = await site.configured('enforced', {
    installation: 'orders',
    cluster,
    source: 'shop',
    destinations: {
      bus: { type: 'eventbridge', eventBusArn: bus.arn },
      orders: { type: 'sqs', queueArn: orders.arn },
      withheld: { type: 'sqs', queueArn: withheld.arn },
    },
    routes: [
      { eventType: 'Order*', to: 'orders' },
      { eventType: 'Withheld*', to: 'withheld' },
      { eventType: '*', to: 'bus' },
    ],
  })

  return [
    {
      name: 'cdk bootstrap and cdk deploy succeed with IAM enforced',
      onFailure: 'ends-the-run',
      async check() {
        mustSucceed(await cdk.run('bootstrap', environmentName, ...config))
        mustSucceed(await cdk.deploy(...config))
        return 'deployed'
      },
    },
    {
      name: 'the relay has permission to send to its queue',
      async check() {
        const id = await site.write('OrderCreated')
        await account.received(orders, id)
        return `event ${id}`
      },
    },
    {
      name: 'the relay has permission to send to its bus',
      async check() {
        const id = await site.write('CustomerMoved')
        await account.received(bus.target, id)
        return `event ${id}`
      },
    },
    {
      name: "an event stays pending with AccessDenied if the relay isn't allowed to send to its queue",
      async check() {
        const id = await site.write('WithheldOrder')
        const { status, code } = await waitFor('an attempt', { seconds: TICK_SECONDS, signal }, async () => {
          const sql = 'SELECT status, last_error_code AS code FROM outbox.status WHERE id = CAST(:id AS uuid)'
          const found = await site.row(sql, { id })
          return typeof found['code'] === 'string' ? { status: found['status'], code: found['code'] } : undefined
        })
        assert(status === 'pending', `the event is ${status ?? ''}`)
        assert(/AccessDenied/.test(code), `the error is ${code}`)
        return `event ${id} ${status}: ${code}`
      },
    },
  ]
}
