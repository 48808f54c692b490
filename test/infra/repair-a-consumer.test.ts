import { runInNewContext } from 'node:vm'
import { Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { expect, it } from 'vitest'
import { ConsumerQueue, OutboxRelay } from '../../lib/index.js'
import { blocksBelow, fillInPlaceholders } from '../support/commands/manual-steps.js'
import { findRoleStatements } from './network-support.js'
import { otherStack, buildOutboxProps, getWarningIds } from './synthesis.js'

const [inSameStack = '', inOtherStack = ''] = blocksBelow('docs/operate/replay.md', '## Replay to one consumer', 'ts')
const warehouseArn = 'arn:aws:sqs:eu-central-1:111122223333:warehouse.fifo'

/** Creates an outbox with a consumer of its bus in the same stack, and a consumer of its FIFO topic in another. */
function createShopWithConsumers() {
  const stack = otherStack()
  const [bus, ordered] = [new EventBus(stack, 'Orders'), new Topic(stack, 'Ordered', { fifo: true })]
  const routes = [{ eventType: '*', to: ['bus', 'ordered'], onFailure: 'block' }] as const
  const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { destinations: { bus, ordered }, routes }))

  const addConsumer = (scope: Stack, from: EventBus | Topic) => {
    const handler = new LambdaFunction(scope, 'Handler', {
      runtime: Runtime.NODEJS_26_X,
      handler: 'a.b',
      code: Code.fromInline('//'),
    })
    // The tutorial's consumers wait for a migration that waits for the outbox.
    handler.node.addDependency(outbox)
    const { alarmTopic } = outbox
    return new ConsumerQueue(scope, 'Consumer', {
      from,
      events: ['OrderPlaced'],
      handler,
      alarmTopic,
      maxReceiveCount: 100,
    })
  }

  const warehouse = new Stack(stack.node.root, 'warehouse', { env: { account: stack.account, region: stack.region } })
  return { stack, outbox, stockQueue: addConsumer(stack, bus), picksQueue: addConsumer(warehouse, ordered) }
}

it("the replay destinations in replay.md let the relay send to each consumer's queue", () => {
  const { stack, outbox, stockQueue } = createShopWithConsumers()
  const steps = `(function () { ${inSameStack}; ${fillInPlaceholders(inOtherStack, { 'queue ARN': warehouseArn })} }).call(stack)`
  runInNewContext(steps, { stack, outbox, stock: stockQueue, Queue })

  const granted = JSON.stringify(findRoleStatements(Template.fromStack(stack), 'OutboxRelay', 'sqs:SendMessage'))
  expect(granted).toContain(warehouseArn)
  expect(granted).toContain(JSON.stringify(stack.resolve(stockQueue.queue.queueArn)))

  const baselineStack = createShopWithConsumers().stack
  Template.fromStack(baselineStack)
  expect(getWarningIds(stack)).toEqual(getWarningIds(baselineStack))
})

it('addDestination causes a dependency cycle if it references a ConsumerQueue in another stack', () => {
  const { stack, outbox, picksQueue } = createShopWithConsumers()
  outbox.addDestination('warehouse', picksQueue.queue)

  expect(() => Template.fromStack(stack)).toThrow(/cyclic/)
})
