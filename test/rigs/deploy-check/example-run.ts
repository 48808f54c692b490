import assert from 'node:assert'
import { mustSucceed } from '../../../scripts/support/program.js'
import type { Step } from '../../../scripts/support/steps.js'
import { environmentName } from './cdk.js'
import type { Site } from './site.js'

/** examples/cdk/app.mjs: one new cluster with two outboxes. */
export function exampleSteps(site: Site): Promise<readonly Step[]> {
  const { account, cdk } = site
  return Promise.resolve([
    {
      name: 'cdk deploy creates the stack in examples/cdk/app.mjs',
      onFailure: 'ends-the-run',
      async check() {
        mustSucceed(await cdk.run('bootstrap', environmentName))
        mustSucceed(await cdk.deploy())
        const status = await account.stackStatus('Shop')
        assert(status === 'CREATE_COMPLETE', `the stack is ${status ?? 'not there'}`)
        return `Shop ${status}`
      },
    },
    {
      name: 'each outbox has a separate schema and installation name',
      async check() {
        const { names } = await site.row(
          'SELECT (SELECT installation FROM orders.meta) || $$, $$ || (SELECT installation FROM billing.meta) AS names',
        )
        assert(names === 'shop_orders, shop_billing', `they are ${names ?? 'not recorded'}`)
        return names
      },
    },
    {
      name: 'an event from the orders outbox arrives in the queue',
      async check() {
        const id = await site.write('OrderCreated', undefined, 'orders')
        const body = await account.received(await account.queueLike('Shop-Shipping'), id)
        assert(body.includes('"source":"shop_orders"'), `its source is not the installation's name: ${body}`)
        return `event ${id}`
      },
    },
    {
      name: 'an event from the billing outbox arrives on the bus',
      async check() {
        const target = await account.listenToBusLike('Shop')
        const id = await site.write('InvoiceSent', undefined, 'billing')
        await account.received(target, id)
        return `event ${id}`
      },
    },
  ])
}
