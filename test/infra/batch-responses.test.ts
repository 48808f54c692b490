// The variables that tell sqsHandler which queues' batch responses Lambda reads.
import { CfnCondition, type CfnResource, Fn } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Role } from 'aws-cdk-lib/aws-iam'
import { Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { describe, expect, it } from 'vitest'
import { ConsumerQueue } from '../../lib/index.js'
import { buildFunctionProps } from './existing-app.js'
import { getFunctionEnvironment, otherStack } from './synthesis.js'

/** Creates a function with two queues and a role that the app can't change. */
function createConsumer() {
  const stack = otherStack()
  const role = Role.fromRoleName(stack, 'Role', 'stock', { mutable: false })
  const handler = new LambdaFunction(stack, 'Handler', { ...buildFunctionProps(), role })
  const props = {
    from: new EventBus(stack, 'Bus'),
    events: ['OrderPlaced'],
    handler,
    alarmTopic: new Topic(stack, 'Alarms'),
  }

  // `Template.fromStack` throws if the template has a cycle.
  const getAnnouncedArns = () =>
    Object.entries(getFunctionEnvironment(Template.fromStack(stack), 'Handler'))
      .filter(([name]) => name.startsWith('OUTBOX_CONSUMER_QUEUE_'))
      .map(([, value]) => value)
  const getArn = ({ queue }: ConsumerQueue): unknown => stack.resolve(queue.queueArn)

  const first = new ConsumerQueue(stack, 'First', props)
  const second = new ConsumerQueue(stack, 'Second', props)
  return { handler, first, second, getArn, getAnnouncedArns }
}

describe("a ConsumerQueue's handler", () => {
  it("gets a variable with each queue's ARN", () => {
    const { first, second, getArn, getAnnouncedArns } = createConsumer()

    expect(getAnnouncedArns()).toEqual([getArn(first), getArn(second)])
  })

  it('gets no variable for a queue whose mapping was changed to ignore the response', () => {
    const { first, second, getArn, getAnnouncedArns } = createConsumer()

    const mapping = first.node.findChild('Mapping').node.defaultChild as CfnResource
    mapping.addPropertyDeletionOverride('FunctionResponseTypes')

    expect(getAnnouncedArns()).toEqual([getArn(second)])
  })

  it('gets no variable for a queue that exists only under a condition', () => {
    const { handler, first, second, getArn, getAnnouncedArns } = createConsumer()

    const queue = first.queue.node.defaultChild as CfnResource
    const expression = Fn.conditionEquals(handler.stack.stackId, 'prod')
    queue.cfnOptions.condition = new CfnCondition(handler.stack, 'IsProd', { expression })

    expect(getAnnouncedArns()).toEqual([getArn(second)])
  })

  it('gets no variable that would form a cycle with a queue that waits for it', () => {
    const { handler, first, second, getArn, getAnnouncedArns } = createConsumer()

    first.node.addDependency(handler)

    expect(getAnnouncedArns()).toEqual([getArn(second)])
  })
})
