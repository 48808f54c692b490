// The alarms that an app adds for its own queues.
import { Duration, Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { SqsSubscription } from 'aws-cdk-lib/aws-sns-subscriptions'
import { type CfnQueue, Queue } from 'aws-cdk-lib/aws-sqs'
import { describe, expect, it } from 'vitest'
import { OutboxRelay } from '../../lib/index.js'
import { type AlarmDefinition, watch } from '../support/deployment/alarm-evaluator.js'
import { getSynthesisMessages, buildOutboxProps, resource, getResourcesByType, temporaryApp } from './synthesis.js'

const env = { account: '111122223333', region: 'eu-central-1' }

function createShop(props: { env?: typeof env } = { env }) {
  const app = temporaryApp()
  const stack = new Stack(app, 'Shop', props)
  const topic = new Topic(stack, 'Orders')
  const outbox = new OutboxRelay(
    stack,
    'Outbox',
    buildOutboxProps(stack, { destinations: { orders: topic }, dashboard: true }),
  )
  const imported = (region: string, account: string) =>
    Queue.fromQueueArn(stack, 'Queue', `arn:aws:sqs:${region}:${account}:billing`)
  return { app, stack, topic, outbox, imported }
}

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
