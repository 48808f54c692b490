// The alarms for an app's queues.
import { CfnCondition, CfnResource, Duration, Fn, Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { SqsSubscription } from 'aws-cdk-lib/aws-sns-subscriptions'
import { type CfnQueue, type IQueue, Queue } from 'aws-cdk-lib/aws-sqs'
import { describe, expect, it } from 'vitest'
import { ConsumerQueue, OutboxRelay } from '../../lib/index.js'
import { type AlarmDefinition, watch } from '../support/deployment/alarm-evaluator.js'
import { buildFunctionProps } from './existing-app.js'
import { getSynthesisMessages, buildOutboxProps, resource, getResourcesByType, temporaryApp } from './synthesis.js'

const env = { account: '111122223333', region: 'eu-central-1' }

function createShop(props: { env?: typeof env } = { env }) {
  const app = temporaryApp()
  const stack = new Stack(app, 'Shop', props)
  const topic = new Topic(stack, 'Orders')
  const outbox = new OutboxRelay(
    stack,
    'Outbox',
    buildOutboxProps(stack, {
      destinations: { orders: topic },
      routes: [{ eventType: '*', to: 'orders' }],
      dashboard: true,
    }),
  )
  const imported = (region: string, account: string) =>
    Queue.fromQueueArn(stack, 'Queue', `arn:aws:sqs:${region}:${account}:billing`)
  return { app, stack, topic, outbox, imported }
}

describe("a queue destination's default lag alarm", () => {
  type Shop = ReturnType<typeof createShop>
  const TWO_DAYS = 172_800

  const getLagAlarms = (stack: Stack) =>
    Object.values(getResourcesByType(Template.fromStack(stack), 'AWS::CloudWatch::Alarm'))
      .map(({ Properties }) => Properties)
      .filter(({ MetricName }) => MetricName === 'ApproximateAgeOfOldestMessage')
  const keepFor = (retentionPeriod: Duration) => (shop: Shop) => new Queue(shop.stack, 'Billing', { retentionPeriod })

  it.each<[string, number[], (shop: Shop) => IQueue]>([
    ["SQS's default retention", [TWO_DAYS], ({ stack }) => new Queue(stack, 'Billing')],
    ['14 days of retention', [TWO_DAYS], keepFor(Duration.days(14))],
    ['one hour of retention', [1800], keepFor(Duration.hours(1))],
    ['an imported ARN', [TWO_DAYS], ({ imported }) => imported(env.region, env.account)],
    ['an unknown ARN', [TWO_DAYS], ({ stack }) => Queue.fromQueueArn(stack, 'Billing', Fn.importValue('queue'))],
    ["another account's ARN", [], ({ imported }) => imported(env.region, '444455556666')],
  ])('for a queue with %s has the thresholds %j', (_, thresholds, createQueue) => {
    const shop = createShop()

    shop.outbox.addDestination('billing', createQueue(shop))

    expect(getLagAlarms(shop.stack).map(({ Threshold }) => Threshold)).toEqual(thresholds)
  })

  it('watches the queue, notifies the topic and appears on the dashboard', () => {
    const { stack, outbox } = createShop()
    const queue = new Queue(stack, 'Billing')

    outbox.addDestination('billing', queue)

    expect(getLagAlarms(stack)).toMatchObject([
      {
        Dimensions: [{ Name: 'QueueName', Value: stack.resolve(queue.queueName) as unknown }],
        AlarmActions: [stack.resolve(outbox.alarmTopic.topicArn)],
      },
    ])
    const dashboards = getResourcesByType(Template.fromStack(stack), 'AWS::CloudWatch::Dashboard')
    expect(JSON.stringify(dashboards)).toContain('OutboxConsumerLagAlarmbilling')
  })

  it("gets the condition that the app sets on each of the outbox's resources", () => {
    const { stack, outbox } = createShop()
    outbox.addDestination('billing', new Queue(stack, 'Billing'))

    const condition = new CfnCondition(stack, 'IsProd', { expression: Fn.conditionEquals(stack.stackId, 'prod') })
    for (const { cfnOptions } of outbox.node.findAll().filter((child) => CfnResource.isCfnResource(child))) {
      cfnOptions.condition = condition
    }

    Template.fromStack(stack).hasResource('AWS::CloudWatch::Alarm', {
      Condition: 'IsProd',
      Properties: { Threshold: TWO_DAYS },
    })
  })

  it('is replaced by addLagAlarm', () => {
    const { stack, outbox } = createShop()
    const queue = new Queue(stack, 'Billing')
    outbox.addDestination('billing', queue)

    outbox.addLagAlarm('billing', queue, Duration.days(3))

    expect(getLagAlarms(stack)).toMatchObject([{ Threshold: 259_200 }])
  })

  it('is created once if two destinations share the queue', () => {
    const { stack, outbox } = createShop()
    const queue = new Queue(stack, 'Billing')

    outbox.addDestination('billing', queue)
    outbox.addDestination('replays', queue)

    expect(getLagAlarms(stack)).toHaveLength(1)
  })

  it("is omitted for a ConsumerQueue's queue, which has its own", () => {
    const { stack, topic, outbox } = createShop()
    const handler = new LambdaFunction(stack, 'Stock', buildFunctionProps())
    const { alarmTopic } = outbox
    const { queue } = new ConsumerQueue(stack, 'Queue', { from: topic, events: ['OrderPlaced'], handler, alarmTopic })

    outbox.addDestination('stock', queue)

    expect(getLagAlarms(stack)).toMatchObject([{ Threshold: 600 }])
  })

  // Otherwise, a rollback would have to remove an export that is in use.
  it("does not require an additional export from the queue's stack", () => {
    const { app, stack, outbox } = createShop()
    const data = new Stack(app, 'Data', { env })

    outbox.addDestination('billing', new Queue(data, 'Billing'))

    expect(getLagAlarms(stack)).toHaveLength(1)
    expect(JSON.stringify(Template.fromStack(data).findOutputs('*'))).not.toContain('QueueName')
  })
})

describe('addLagAlarm', () => {
  it('adds a dashboard alarm that fires when the consumer stops and clears when it catches up', () => {
    const { stack, outbox } = createShop()
    const queue = new Queue(stack, 'Billing')

    outbox.addLagAlarm('orders', queue)
    const template = Template.fromStack(stack)
    const alarm = resource(template, 'AWS::CloudWatch::Alarm', 'OutboxLagorders')
      .Properties as unknown as AlarmDefinition
    expect(alarm).toMatchObject({
      MetricName: 'ApproximateAgeOfOldestMessage',
      Dimensions: [{ Name: 'QueueName', Value: stack.resolve(queue.queueName) as unknown }],
      Threshold: 600,
      AlarmActions: [stack.resolve(outbox.alarmTopic.topicArn)],
    })

    const ages = Array.from({ length: 60 }, (_, minute) => ({
      atSeconds: minute * 60,
      value: minute < 30 ? minute * 60 : 0,
    }))
    expect(watch(alarm, ages, { from: 60, to: 3600, extra: 2 }).slice(1)).toEqual(['OK', 'ALARM', 'OK'])
    expect(JSON.stringify(getResourcesByType(template, 'AWS::CloudWatch::Dashboard'))).toContain('OutboxLagorders')
  })

  it('adds an info message only for a standard queue that is known to have no DLQ', () => {
    const { stack, outbox, imported } = createShop()
    const deadLetterQueue = { queue: new Queue(stack, 'DeadLetters'), maxReceiveCount: 5 }
    const late = new Queue(stack, 'Late')
    const others = [new Queue(stack, 'Fifo', { fifo: true }), new Queue(stack, 'Redriven', { deadLetterQueue })]

    for (const queue of [new Queue(stack, 'Bare'), late, ...others, imported(env.region, env.account)]) {
      outbox.addLagAlarm('orders', queue)
    }
    const lateCfnQueue = late.node.defaultChild as CfnQueue
    lateCfnQueue.addPropertyOverride('RedrivePolicy', {
      deadLetterTargetArn: deadLetterQueue.queue.queueArn,
      maxReceiveCount: 5,
    })

    expect(getSynthesisMessages(stack).filter((message) => message.includes('dead-letter queue'))).toEqual([
      expect.stringMatching(/^info.*Shop\/Bare has no dead-letter queue/),
    ])
  })

  it("creates the alarm in the consumer's stack if that stack depends on the outbox's stack", () => {
    const { app, topic, outbox } = createShop()
    const consumer = new Stack(app, 'Billing', { env })
    const queue = new Queue(consumer, 'Queue')
    topic.addSubscription(new SqsSubscription(queue))
    outbox.addLagAlarm('orders', queue, Duration.hours(1))

    expect(resource(Template.fromStack(consumer), 'AWS::CloudWatch::Alarm', 'Lagorders').Properties.Threshold).toBe(
      3600,
    )
  })

  it.each<[string, string, (outbox: OutboxRelay, queue: Queue) => unknown]>([
    [
      'an unknown destination',
      'destination is "other", but must be one of: orders',
      (outbox, queue) => outbox.addLagAlarm('other', queue),
    ],
    [
      'a string instead of a queue',
      'queue must be a CDK queue',
      (outbox) => outbox.addLagAlarm('orders', 'billing' as never),
    ],
    [
      'a threshold that is not a Duration',
      'lagThreshold must be a Duration',
      (outbox, queue) => outbox.addLagAlarm('orders', queue, 600 as never),
    ],
    [
      'a threshold under one minute',
      'is 59 seconds, but must be at least 1 minute',
      (outbox, queue) => outbox.addLagAlarm('orders', queue, Duration.seconds(59)),
    ],
    [
      "a threshold equal to the queue's retention period",
      "less than the queue's retention period of 4 days",
      (outbox, queue) => outbox.addLagAlarm('orders', queue, Duration.days(4)),
    ],
    [
      'a second call for the same queue',
      'was called twice for Shop/Billing',
      (outbox, queue) => [1, 2].map(() => outbox.addLagAlarm('orders', queue)),
    ],
  ])('rejects %s', (_, message, call) => {
    const { stack, outbox } = createShop()
    expect(() => call(outbox, new Queue(stack, 'Billing'))).toThrow(message)
  })
})

describe.each([
  ['account 444455556666', env.region, '444455556666'],
  ['region us-east-1', 'us-east-1', env.account],
])("a queue outside the stack's environment, in %s", (location, region, account) => {
  it.each(['addLagAlarm', 'addDeadLetterAlarm'] as const)('is rejected by %s', (method) => {
    const { outbox, imported } = createShop()
    expect(() => outbox[method]('orders', imported(region, account))).toThrow(`in ${location}, but an alarm in`)
  })
})

it.each(['addLagAlarm', 'addDeadLetterAlarm'] as const)(
  "%s adds info messages about an imported queue's account and region if the stack has no env",
  (method) => {
    const getMessageLevels = ({ stack, outbox, imported }: ReturnType<typeof createShop>) => {
      outbox[method]('orders', imported(env.region, env.account))
      return getSynthesisMessages(stack).flatMap((message) => (message.includes(method) ? message.split(':')[0] : []))
    }

    expect(getMessageLevels(createShop({}))).toEqual(['info', 'info'])
    expect(getMessageLevels(createShop())).toEqual([])
  },
)
