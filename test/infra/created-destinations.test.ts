import { Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { EventBus, Rule } from 'aws-cdk-lib/aws-events'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { SqsSubscription } from 'aws-cdk-lib/aws-sns-subscriptions'
import { describe, expect, it } from 'vitest'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { OutboxRelay } from '../../lib/index.js'
import {
  getFunctionEnvironment,
  exampleTemplate,
  type Resource,
  getResourcesByType,
  exampleStack,
  resource,
  temporaryApp,
} from './synthesis.js'
import { type AlarmDefinition, evaluate } from '../support/deployment/alarm-evaluator.js'

const withDestination = (destination: Readonly<Record<string, unknown>>): Template =>
  exampleTemplate({ destinations: { work: destination }, routes: [] })

const getCreatedResources = (template: Template, type: string): Readonly<Record<string, Resource>> =>
  Object.fromEntries(
    Object.entries(getResourcesByType(template, type)).filter(([id]) => id.startsWith('Destinationwork')),
  )

/** Returns the logical ID and resource of the created queue and its dead-letter queue. */
function getQueues(template: Template): readonly [queue: [string, Resource], deadLetters: [string, Resource]] {
  const entries = Object.entries(getCreatedResources(template, 'AWS::SQS::Queue'))
  const [deadLetters] = entries.filter(([id]) => id.includes('DeadLetters'))
  const [queue] = entries.filter(([id]) => !id.includes('DeadLetters'))
  if (entries.length !== 2 || queue === undefined || deadLetters === undefined) {
    throw new Error(`${entries.length} queues`)
  }
  return [queue, deadLetters]
}

/** Returns the relay role's policy statements for one resource. */
function getRelayStatements(template: Template, id: string): readonly unknown[] {
  const [policy] = Object.entries(getResourcesByType(template, 'AWS::IAM::Policy')).filter(([name]) =>
    name.startsWith('OutboxRelayRole'),
  )
  const { Statement } = policy?.[1].Properties.PolicyDocument as {
    readonly Statement: readonly { readonly Resource: unknown }[]
  }
  return Statement.filter(({ Resource }) => JSON.stringify(Resource).includes(`"${id}"`))
}

const getArnOutput = (template: Template): unknown =>
  (template.findOutputs('DestinationWorkArn').DestinationWorkArn as { readonly Value: unknown } | undefined)?.Value

/** Resources are retained when the stack is deleted, but not if its first deployment fails. */
const retentionPolicies = { DeletionPolicy: 'RetainExceptOnCreate', UpdateReplacePolicy: 'Retain' }

const denyWithoutTls = { Effect: 'Deny', Condition: { Bool: { 'aws:SecureTransport': 'false' } } }

describe('a queue that the stack creates', () => {
  it('is encrypted, TLS-only and retained, as is its dead-letter queue', () => {
    const template = withDestination({ type: 'sqs', create: {} })
    const [[, queue], [deadLettersId, deadLetters]] = getQueues(template)
    expect(queue.Properties).toEqual({
      MessageRetentionPeriod: 1_209_600,
      VisibilityTimeout: 30,
      SqsManagedSseEnabled: true,
      RedrivePolicy: { deadLetterTargetArn: { 'Fn::GetAtt': [deadLettersId, 'Arn'] }, maxReceiveCount: 60 },
    })
    expect(deadLetters.Properties).toEqual({ MessageRetentionPeriod: 1_209_600, SqsManagedSseEnabled: true })
    for (const createdQueue of [queue, deadLetters]) {
      expect(createdQueue).toMatchObject(retentionPolicies)
    }

    const policies = Object.values(getCreatedResources(template, 'AWS::SQS::QueuePolicy'))
    expect(policies).toHaveLength(2)
    for (const { Properties } of policies) {
      expect(Properties.PolicyDocument).toMatchObject({ Statement: [denyWithoutTls] })
    }
  })

  it('can be a high-throughput FIFO queue, with a FIFO dead-letter queue', () => {
    const create = { order: 'fifo', maxReceiveCount: 3, visibilityTimeoutSeconds: 120, retentionDays: 14 }
    const [[, queue], [, deadLetters]] = getQueues(withDestination({ type: 'sqs', create }))

    expect(queue.Properties).toMatchObject({
      FifoQueue: true,
      DeduplicationScope: 'messageGroup',
      FifoThroughputLimit: 'perMessageGroupId',
      MessageRetentionPeriod: 1_209_600,
      VisibilityTimeout: 120,
      RedrivePolicy: { maxReceiveCount: 3 },
    })
    expect(deadLetters.Properties).toMatchObject({ FifoQueue: true })
  })

  it("appears in the relay's destinations, the relay's permissions and the stack outputs", () => {
    const template = withDestination({ type: 'sqs', create: {}, format: 'raw' })
    const [[id]] = getQueues(template)

    expect(JSON.stringify(getFunctionEnvironment(template, 'OutboxRelayFunction').OUTBOX_DESTINATIONS)).toContain(
      `{"Ref":"${id}"}`,
    )
    expect(JSON.stringify(getFunctionEnvironment(template, 'OutboxRelayFunction').OUTBOX_DESTINATIONS)).toContain('raw')
    expect(getRelayStatements(template, id)).toEqual([
      {
        Effect: 'Allow',
        Action: ['sqs:SendMessage', 'sqs:GetQueueAttributes'],
        Resource: { 'Fn::GetAtt': [id, 'Arn'] },
      },
    ])
    expect(getArnOutput(template)).toEqual({ 'Fn::GetAtt': [id, 'Arn'] })
  })
})

describe('a topic that the stack creates', () => {
  it('uses the AWS managed key and a policy that only enforces TLS', () => {
    const template = withDestination({ type: 'sns', create: {} })
    const [topic] = Object.values(getCreatedResources(template, 'AWS::SNS::Topic'))
    expect(getCreatedResources(template, 'AWS::KMS::Key')).toEqual({})
    expect(JSON.stringify(topic?.Properties)).toContain(':kms:eu-central-1:111122223333:alias/aws/sns')

    const [policy] = Object.values(getCreatedResources(template, 'AWS::SNS::TopicPolicy'))
    expect((policy?.Properties.PolicyDocument as { readonly Statement: unknown }).Statement).toEqual([
      expect.objectContaining({ Action: 'sns:Publish', ...denyWithoutTls }),
    ])
  })

  it('is a high-throughput FIFO topic if order is "fifo"', () => {
    const [topic] = Object.values(
      getCreatedResources(withDestination({ type: 'sns', create: { order: 'fifo' } }), 'AWS::SNS::Topic'),
    )

    expect(topic?.Properties).toMatchObject({ FifoTopic: true, FifoThroughputScope: 'MessageGroup' })
    expect(topic?.Properties.TopicName).toMatch(/\.fifo$/)
  })

  it('lets the relay publish without any KMS permissions', () => {
    const template = withDestination({ type: 'sns', create: {} })
    const [id = ''] = Object.keys(getCreatedResources(template, 'AWS::SNS::Topic'))

    expect(getRelayStatements(template, id)).toEqual([
      { Effect: 'Allow', Action: ['sns:Publish', 'sns:GetTopicAttributes'], Resource: { Ref: id } },
    ])
    expect(JSON.stringify(getResourcesByType(template, 'AWS::IAM::Policy'))).not.toContain('kms:')
    expect(getArnOutput(template)).toEqual({ Ref: id })
  })
})

describe('a bus that the stack creates', () => {
  it('lets the relay publish without granting access to other accounts', () => {
    const template = withDestination({ type: 'eventbridge', create: {} })
    const [id = ''] = Object.keys(getCreatedResources(template, 'AWS::Events::EventBus'))

    template.resourceCountIs('AWS::Events::EventBusPolicy', 0)
    expect(getRelayStatements(template, id)).toEqual([
      expect.objectContaining({
        Action: expect.arrayContaining(['events:PutEvents']) as unknown,
        Resource: { 'Fn::GetAtt': [id, 'Arn'] },
      }),
    ])
    expect(JSON.stringify(getFunctionEnvironment(template, 'OutboxRelayFunction').OUTBOX_DESTINATIONS)).toContain(
      `["${id}","Arn"]`,
    )
    expect(getArnOutput(template)).toEqual({ 'Fn::GetAtt': [id, 'Arn'] })
  })

  it('is retained under a name that cannot conflict with a recreated stack', () => {
    const [bus] = Object.values(
      getCreatedResources(withDestination({ type: 'eventbridge', create: {} }), 'AWS::Events::EventBus'),
    )

    expect(bus).toMatchObject(retentionPolicies)
    expect(JSON.stringify(bus?.Properties.Name)).toContain('{"Ref":"AWS::StackId"}')
  })
})

it('the stack has no output for an existing destination', () => {
  expect(Object.keys(exampleTemplate().findOutputs('*')).filter((name) => name.startsWith('Destination'))).toEqual([])
})

it('a created queue has an alarm that fires while its dead-letter queue holds a message', () => {
  const template = exampleTemplate({ destinations: { mail: { type: 'sqs', create: {} } }, routes: undefined })
  const alarm = resource(template, 'AWS::CloudWatch::Alarm', 'OutboxDeadLettersAlarmmail')
    .Properties as unknown as AlarmDefinition

  expect(alarm).toMatchObject({
    Namespace: 'AWS/SQS',
    MetricName: 'ApproximateNumberOfMessagesVisible',
    Dimensions: [{ Value: { 'Fn::GetAtt': [expect.stringMatching(/^DestinationmailDeadLetters/), 'QueueName'] } }],
    AlarmActions: [{ Ref: expect.stringMatching(/^OutboxAlarmTopic/) as string }],
  })
  expect(evaluate(alarm, [null, null], 'INSUFFICIENT_DATA')).toBe('OK')
  expect(evaluate(alarm, [0, 1], 'OK')).toBe('ALARM')
  expect(evaluate(alarm, [1, 0], 'ALARM')).toBe('OK')
})

describe('addDeadLetterAlarm with multiple stacks', () => {
  function createShop() {
    const app = temporaryApp()
    const stack = new Stack(app, 'Shop')
    const [bus, topic, secret] = [new EventBus(stack, 'Bus'), new Topic(stack, 'Topic'), new Secret(stack, 'Secret')]
    const cluster = { clusterArn: 'arn:aws:rds:eu-central-1:111122223333:cluster:shop', secret, database: 'shop' }
    const outbox = new OutboxRelay(stack, 'Outbox', {
      cluster,
      destinations: { bus, topic },
      routes: [],
      dashboard: 'on',
    })

    const subscribe = (consumer: Stack) =>
      new Rule(consumer, 'Rule', { eventBus: bus, eventPattern: { source: ['shop'] } })
    return { app, stack, topic, outbox, subscribe }
  }

  it("creates the alarm in the outbox's stack unless that would cause a dependency cycle", () => {
    const { app, stack, topic, outbox, subscribe } = createShop()
    const unrelated = new Stack(app, 'Unrelated')
    const busConsumer = new Stack(app, 'OfBus')
    const topicConsumer = new Stack(app, 'OfTopic')
    const declared = new Stack(app, 'Declared')
    subscribe(busConsumer)
    topic.addSubscription(new SqsSubscription(new Queue(topicConsumer, 'Queue')))
    declared.addStackDependency(stack)

    const queues = [busConsumer, unrelated, stack, busConsumer, topicConsumer, declared].map(
      (scope, index) => new Queue(scope, `Dead${index}`),
    )
    const alarms = queues.map((queue) => outbox.addDeadLetterAlarm('bus', queue))
    outbox.addDestination('mail', new Queue(unrelated, 'Mail'))

    expect(outbox.addDeadLetterAlarm('bus', queues[2]!)).toBe(alarms[2])
    expect(alarms.map((alarm) => Stack.of(alarm).node.id)).toEqual([
      'OfBus',
      'Shop',
      'Shop',
      'OfBus',
      'OfTopic',
      'Declared',
    ])
    expect(alarms[1]!.node.path).toBe('Shop/Outbox/DeadLettersAlarm-bus')
    Template.fromStack(busConsumer).resourcePropertiesCountIs('AWS::CloudWatch::Alarm', { Namespace: 'AWS/SQS' }, 2)
  })

  it("fails synthesis with advice if it is called before the consumer's stack subscribes to the bus", () => {
    const { app, outbox, subscribe } = createShop()
    const consumer = new Stack(app, 'Consumer')
    outbox.addDeadLetterAlarm('bus', new Queue(consumer, 'Dead'))
    subscribe(consumer)

    expect(() => app.synth()).toThrow(
      /for Consumer\/Dead .* Call it after creating the consumer's rule or subscription/,
    )
  })
})

it('addDeadLetterAlarm rejects an unknown destination', () => {
  const stack = exampleStack()

  expect(() => stack.outbox.addDeadLetterAlarm('biling', new Queue(stack, 'Dead'))).toThrow(
    'destination is "biling", but must be one of: bus, billing',
  )
})
