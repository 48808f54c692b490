import { Annotations as CdkAnnotations, CfnParameter, Duration, Fn, PropertyInjectors, Stack } from 'aws-cdk-lib'
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions'
import { EventBus, Match as EventMatch } from 'aws-cdk-lib/aws-events'
import { type CfnFunction, Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { StringParameter } from 'aws-cdk-lib/aws-ssm'
import { describe, expect, it } from 'vitest'
import { ConsumerQueue, OutboxRelay } from '../../lib/index.js'
import { blocksBelow } from '../support/commands/manual-steps.js'
import { type AlarmDefinition, watch } from '../support/deployment/alarm-evaluator.js'
import { runExample } from '../support/manual/run-example.js'
import {
  exampleStack,
  exampleTemplate,
  getSynthesisMessages,
  otherStack,
  buildOutboxProps,
  resource,
  getResourcesByType,
  getWarningIds,
} from './synthesis.js'

const createFunction = (stack: Stack, changes = {}, id = 'Stock') =>
  new LambdaFunction(stack, id, {
    runtime: Runtime.NODEJS_26_X,
    handler: 'index.handler',
    code: Code.fromInline('exports.handler = () => {}'),
    timeout: Duration.seconds(30),
    ...changes,
  })

const addQueue = (stack: Stack, changes = {}, id = 'Queue') =>
  new ConsumerQueue(stack, id, {
    from: new EventBus(stack, `${id}Bus`),
    events: ['OrderPlaced'],
    handler: createFunction(stack, {}, `${id}Handler`),
    alarmTopic: new Topic(stack, `${id}Alarms`),
    ...changes,
  })

/** Synthesizes a stack with one consumer. `buildOverrides` returns the props to override. */
function synthesizeConsumer(buildOverrides: (stack: Stack) => object = () => ({})) {
  const stack = otherStack()
  const queue = addQueue(stack, buildOverrides(stack))
  return { stack, queue, template: Template.fromStack(stack) }
}

const fifo = (stack: Stack) => ({ from: new Topic(stack, 'Ordered', { fifo: true }) })
const importTopic = (stack: Stack, region: string, account = '111122223333') =>
  Topic.fromTopicArn(stack, 'Imported', `arn:aws:sns:${region}:${account}:orders`)
const withTimeout = (stack: Stack, seconds: number) => ({
  handler: createFunction(stack, { timeout: Duration.seconds(seconds) }),
})
const withReservedConcurrency = (stack: Stack, reservedConcurrentExecutions: number) => ({
  handler: createFunction(stack, { reservedConcurrentExecutions }),
})
/** Each type adds 32 characters to the event pattern, which has a fixed overhead of 17. */
const withEventTypes = (length: number) => ({
  events: Array.from({ length }, (_, index) => `Order${index}`.padEnd(29, 'x')),
})
const getLagAlarm = (template: Template, prefix = 'Queue') =>
  resource(template, 'AWS::CloudWatch::Alarm', `${prefix}ConsumerLagAlarm`).Properties as unknown as AlarmDefinition
const getWarnings = (stack: Stack) =>
  Annotations.fromStack(stack)
    .findWarning('*', Match.stringLikeRegexp('aurora-outbox-relay:'))
    .map(({ entry }) => entry.data)

describe('the Consumer lag alarm', () => {
  const { stack, queue, template } = synthesizeConsumer()
  const alarm = getLagAlarm(template)

  it("monitors the queue's oldest message and names the consumer and runbook section", () => {
    expect(alarm).toMatchObject({
      Namespace: 'AWS/SQS',
      MetricName: 'ApproximateAgeOfOldestMessage',
      Dimensions: [{ Name: 'QueueName', Value: stack.resolve(queue.queue.queueName) as unknown }],
      AlarmActions: [{ Ref: expect.stringMatching(/^QueueAlarms/) as unknown }],
    })
    expect(JSON.stringify(alarm)).toMatch(
      /shop\/Queue .*https:\/\/sqs.*600 s.*aurora-outbox-relay status.*section \\"Consumer lag/,
    )
    expect(queue.alarm.node.id).toBe('DeadLettersAlarm')
    expect(queue.lagAlarm.node.id).toBe('ConsumerLagAlarm')
  })

  it.each<[string, (minute: number) => number | undefined, string[]]>([
    [
      'fires when the consumer stops, and clears once it has caught up',
      (minute) => (minute < 30 ? minute * 60 : 0),
      ['OK', 'ALARM', 'OK'],
    ],
    ['fires when the consumer falls behind', (minute) => minute * 20, ['OK', 'ALARM']],
    ['ignores an idle queue, which stops reporting', (minute) => (minute < 20 ? 0 : undefined), ['OK']],
    ['ignores a message that succeeds at its fourth attempt', (minute) => (minute <= 10 ? minute * 60 : 0), ['OK']],
  ])('%s', (_, getAgeSeconds, states) => {
    const values = Array.from({ length: 60 }, (__, minute) => ({
      atSeconds: minute * 60,
      value: getAgeSeconds(minute),
    }))
    const reported = values.filter(
      (datapoint): datapoint is { atSeconds: number; value: number } => datapoint.value !== undefined,
    )

    expect(watch(alarm, reported, { from: 60, to: 3600, extra: 2 }).slice(1)).toEqual(states)
  })

  it('allows time for three attempts of a slow handler by default', () => {
    // Attempts are six timeouts apart: 3 * 6 * 120 seconds.
    expect(getLagAlarm(synthesizeConsumer((scope) => withTimeout(scope, 120)).template).Threshold).toBe(2160)
  })

  it('uses lagThreshold if it is specified', () => {
    expect(getLagAlarm(synthesizeConsumer(() => ({ lagThreshold: Duration.minutes(2) })).template).Threshold).toBe(120)
  })

  it("uses a created queue's lagThresholdSeconds", () => {
    const destinations = { mail: { type: 'sqs', create: { lagThresholdSeconds: 900 } } }
    const created = exampleTemplate({ destinations, routes: [], dashboard: 'on' })

    expect(getLagAlarm(created, 'Outbox')).toMatchObject({
      Threshold: 900,
      Dimensions: [{ Value: { 'Fn::GetAtt': [expect.stringMatching(/^DestinationmailQueue/), 'QueueName'] } }],
      AlarmActions: [{ Ref: expect.stringMatching(/^OutboxAlarmTopic/) as unknown }],
    })
    expect(JSON.stringify(getResourcesByType(created, 'AWS::CloudWatch::Dashboard'))).toContain(
      'OutboxConsumerLagAlarmmail',
    )
  })

  it.each([
    [{}, 172_800],
    [{ retentionDays: 1 }, 43_200],
    [{ order: 'fifo' }, 1800],
    [{ order: 'fifo', maxReceiveCount: 60 }, 172_800],
  ])('of a queue created with %j has a threshold of %i seconds', (create, seconds) => {
    const created = exampleTemplate({ destinations: { mail: { type: 'sqs', create } }, routes: [] })

    expect(getLagAlarm(created, 'Outbox').Threshold).toBe(seconds)
  })

  it("uses an existing queue's lagThresholdSeconds instead of the default alarm", () => {
    const queueArn = 'arn:aws:sqs:eu-central-1:111122223333:mail'
    const destinations = { mail: { type: 'sqs', queueArn, lagThresholdSeconds: 604_800 } }

    const alarms = Object.values(
      getResourcesByType(exampleTemplate({ destinations, routes: [] }), 'AWS::CloudWatch::Alarm'),
    )

    expect(JSON.stringify(alarms).match(/"Threshold":(604800|172800)/g)).toEqual(['"Threshold":604800'])
  })

  it('rejects lagThresholdSeconds beside create', () => {
    const destinations = { mail: { type: 'sqs', create: {}, lagThresholdSeconds: 900 } }

    expect(() => exampleStack({ destinations, routes: [] })).toThrow('Move it into destinations.mail.create')
  })

  it("requires a lagThresholdSeconds below the queue's retention period", () => {
    const destinations = { mail: { type: 'sqs', create: { lagThresholdSeconds: 86_400, retentionDays: 1 } } }

    expect(() => exampleStack({ destinations, routes: [] })).toThrow(
      'destinations.mail.create.lagThresholdSeconds is 86400, but must be less than the retention period (86400 s)',
    )
  })
})

describe('the Dropped events alarm', () => {
  const getDroppedAlarm = (template: Template) =>
    resource(template, 'AWS::CloudWatch::Alarm', 'QueueDroppedEventsAlarm').Properties as unknown as AlarmDefinition

  /** Evaluates the intrinsic functions in a dimension, using `ref` to resolve references. */
  function resolveIntrinsics(value: unknown, ref: (id: string) => string): unknown {
    if (Array.isArray(value)) {
      return value.map((element) => resolveIntrinsics(element, ref))
    }
    if (typeof value !== 'object' || value === null) {
      return value
    }

    const [name, argument] = Object.entries(value)[0] as [string, unknown]
    if (name === 'Ref') {
      return ref(argument as string)
    }

    const [first, second] = resolveIntrinsics(argument, ref) as [never, never]
    if (name === 'Fn::Join') {
      return (second as string[]).join(first)
    }
    return name === 'Fn::Split' ? (second as string).split(first) : second[first]
  }

  it.each<[string, (stack: Stack) => object, string, string, object]>([
    [
      'a custom bus',
      () => ({}),
      'shop|stock',
      'InvocationsFailedToBeSentToDlq',
      { EventBusName: 'shop', RuleName: 'stock' },
    ],
    [
      'the default bus',
      (stack) => ({ from: EventBus.fromEventBusName(stack, 'Standard', 'default'), source: 'shop' }),
      'stock',
      'InvocationsFailedToBeSentToDlq',
      { RuleName: 'stock' },
    ],
  ])(
    'watches the AWS metric for failed dead-letter deliveries if the source is %s',
    (_, buildOverrides, ruleRef, metric, dimensions) => {
      const { MetricName, Dimensions } = getDroppedAlarm(synthesizeConsumer(buildOverrides).template)
      const ref = (id: string) => (id.startsWith('QueueRule') ? ruleRef : 'shop')

      expect(MetricName).toBe(metric)
      expect(Object.fromEntries(Dimensions.map(({ Name, Value }) => [Name, resolveIntrinsics(Value, ref)]))).toEqual(
        dimensions,
      )
    },
  )

  it("adds the messages that a topic couldn't deliver and those that it couldn't filter", () => {
    const { template } = synthesizeConsumer((stack) => ({ from: importTopic(stack, 'eu-central-1') }))
    const query = (Id: string, MetricName: string) => ({
      Id,
      MetricStat: { Metric: { MetricName, Dimensions: [{ Name: 'TopicName', Value: 'orders' }] }, Stat: 'Sum' },
    })

    expect(getDroppedAlarm(template)).toMatchObject({
      Threshold: 0,
      Metrics: [
        { Expression: 'undelivered + unfilterable' },
        query('undelivered', 'NumberOfNotificationsFailedToRedriveToDlq'),
        query('unfilterable', 'NumberOfNotificationsFilteredOut-InvalidAttributes'),
      ],
    })
  })

  it.each([0, 2, 7])(
    'fires for one dropped event and then clears if CloudWatch looks back %i extra periods',
    (extra) => {
      const alarm = getDroppedAlarm(synthesizeConsumer().template)

      expect(watch(alarm, [], { from: 60, to: 7200, extra }).slice(1)).toEqual(['OK'])
      expect(watch(alarm, [{ atSeconds: 1200, value: 1 }], { from: 60, to: 7200, extra }).slice(1)).toEqual([
        'OK',
        'ALARM',
        'OK',
      ])
    },
  )

  // Otherwise, a rollback would have to remove an export that is in use.
  it("does not require an additional export from the topic's stack", () => {
    const stack = otherStack()
    const producer = new Stack(stack.node.root, 'Producer', { env: { account: stack.account, region: stack.region } })
    addQueue(stack, { from: new Topic(producer, 'Orders') })

    expect(Object.keys(Template.fromStack(producer).findOutputs('*'))).toEqual([expect.stringContaining('RefOrders')])
  })

  it('is omitted with an info message if the topic is in another account', () => {
    const { stack, queue } = synthesizeConsumer((scope) => ({
      from: importTopic(scope, 'eu-central-1', '444455556666'),
    }))

    expect(queue.droppedAlarm).toBeUndefined()
    expect(getSynthesisMessages(stack)).toContainEqual(
      expect.stringMatching(/^info: .*444455556666, so this consumer has no alarm on dropped/),
    )
  })
})

it('ConsumerQueue keeps its default lagThreshold even if a CDK property injector sets a shorter queue retention', () => {
  const stack = otherStack()
  const inject = (originalProps: object) => ({ ...originalProps, retentionPeriod: Duration.hours(1) })
  PropertyInjectors.of(stack).add({ constructUniqueId: Queue.PROPERTY_INJECTION_ID, inject })
  addQueue(stack, withTimeout(stack, 900))
  CdkAnnotations.of(stack).acknowledgeWarning('aurora-outbox-relay:attemptsOutlastRetention')

  // The default allows three attempts that are six timeouts apart: 3 * 6 * 900 seconds.
  expect(resource(Template.fromStack(stack), 'AWS::CloudWatch::Alarm', 'QueueConsumerLag').Properties.Threshold).toBe(
    16_200,
  )
})

it('ConsumerQueue adds an info message if its handler has no explicit timeout', () => {
  const getTimeoutMessages = (changes: object) =>
    getSynthesisMessages(synthesizeConsumer((stack) => ({ handler: createFunction(stack, changes) })).stack).filter(
      (message) => message.includes('timeout'),
    )

  expect(getTimeoutMessages({ timeout: undefined })).toEqual([
    expect.stringMatching(/^info: shop\/Stock has Lambda's default timeout of 3 seconds/),
  ])
  expect(getTimeoutMessages({ timeout: Duration.seconds(3) })).toEqual([])
})

it.each<[string, (stack: Stack) => object, number]>([
  ['10 for a standard queue', () => ({}), 10],
  ['1 for a FIFO queue', fifo, 1],
  ['10 for a standard queue that subscribes to a FIFO topic', (stack) => ({ ...fifo(stack), order: 'standard' }), 10],
  ['4 for a FIFO queue whose batchSize is 4', (stack) => ({ ...fifo(stack), batchSize: 4 }), 4],
])("ConsumerQueue sets the event source mapping's BatchSize to %s", (_, buildOverrides, size) => {
  const { Properties } = resource(
    synthesizeConsumer(buildOverrides).template,
    'AWS::Lambda::EventSourceMapping',
    'Queue',
  )

  expect(Properties.BatchSize).toBe(size)
})

it.each<[string, (stack: Stack) => object, RegExp]>([
  [
    'retries that take more than half of the retention period',
    (stack) => ({ ...withTimeout(stack, 900), maxReceiveCount: 113 }),
    /maxReceiveCount is 113.*5400 s.*14 days.*at most 112.*attemptsOutlastRetention/,
  ],
  [
    'a reserved concurrency of 4',
    (stack) => withReservedConcurrency(stack, 4),
    /of 4, .*adds up to 5.*reservedConcurrencyTooLow/,
  ],
  ['a reserved concurrency of 0', (stack) => withReservedConcurrency(stack, 0), /of 0, .*reservedConcurrencyTooLow/],
  [
    'an event pattern above the default size quota',
    () => withEventTypes(64),
    /64 types.* 2065 characters.*2048 by default.*largeEventPattern/,
  ],
  [
    'a topic in another region',
    (stack) => ({ from: importTopic(stack, 'us-east-1') }),
    /topic in us-east-1, but the dead-letter queue is in eu-central-1.*topicInOtherRegion/,
  ],
])('ConsumerQueue warns about %s', (_, buildOverrides, warning) => {
  expect(getWarnings(synthesizeConsumer(buildOverrides).stack)).toEqual([expect.stringMatching(warning)])
})

it.each<[string, (stack: Stack) => object]>([
  ['a FIFO queue with the default retries', fifo],
  ['a type with a backslash on a bus', () => ({ events: ['App\\OrderPlaced'] })],
  [
    'every source on the default bus',
    (stack) => ({ from: EventBus.fromEventBusName(stack, 'Shared', 'default'), source: EventMatch.prefix('') }),
  ],
  ['retries that take half of the retention period', (stack) => ({ ...withTimeout(stack, 900), maxReceiveCount: 112 })],
  ['a reserved concurrency that equals maxConcurrency', (stack) => withReservedConcurrency(stack, 5)],
  [
    'a reserved concurrency that is known only at deployment',
    (stack) => withReservedConcurrency(stack, new CfnParameter(stack, 'Reserved', { type: 'Number' }).valueAsNumber),
  ],
  ['63 event types on a bus', () => withEventTypes(63)],
  ['150 event types on a topic', (stack) => ({ from: new Topic(stack, 'Topic'), ...withEventTypes(150) })],
  ['a topic in another account', (stack) => ({ from: importTopic(stack, 'eu-central-1', '444455556666') })],
  [
    'a topic whose ARN is known only at deployment',
    (stack) => ({ from: Topic.fromTopicArn(stack, 'Imported', Fn.importValue('orders')), order: 'standard' }),
  ],
])('ConsumerQueue accepts %s without a warning', (_, buildOverrides) => {
  expect(getWarningIds(synthesizeConsumer(buildOverrides).stack)).toEqual([])
})

it("ConsumerQueue warns if the total maxConcurrency of a function's queues exceeds its reserved concurrency", () => {
  const stack = otherStack()
  const handler = createFunction(stack)
  for (const id of ['First', 'Second']) {
    addQueue(stack, { handler }, id)
  }
  addQueue(stack, {}, 'Unrelated')

  const cfnFunction = handler.node.defaultChild as CfnFunction
  cfnFunction.reservedConcurrentExecutions = 9
  const warning: unknown = expect.stringContaining('of 9, but the maxConcurrency of its queues adds up to 10')

  expect(getWarnings(stack)).toEqual([warning, warning])
})

it("synthesis warns if a created queue's retries take more than half of its retention period", () => {
  const queue = (maxReceiveCount: number) => ({
    type: 'sqs',
    create: { maxReceiveCount, visibilityTimeoutSeconds: 3600 },
  })
  const stack = exampleStack({
    destinations: { fits: queue(168), long: queue(169) },
    routes: [{ eventType: '*', to: 'fits' }],
  })

  expect(getWarnings(stack)).toEqual([expect.stringMatching(/maxReceiveCount is 169.*14 days.*at most 168/)])
})

it.each<[string, string, (stack: Stack) => object]>([
  [
    'retries that outlast the retention period',
    // 224 attempts that are 90 minutes apart take 14 days.
    'maxReceiveCount is 224 and the attempts are 5400 s apart, so they take all of the retention period of 14 days',
    (stack) => ({ ...withTimeout(stack, 900), maxReceiveCount: 224 }),
  ],
  [
    'the default bus without a source',
    "source is missing, but from is the account's default bus",
    (stack) => ({ from: EventBus.fromEventBusName(stack, 'Shared', 'default') }),
  ],
  [
    "the default bus's ARN without a source",
    "source is missing, but from is the account's default bus",
    (stack) => ({
      from: EventBus.fromEventBusArn(stack, 'Shared', 'arn:aws:events:eu-central-1:111122223333:event-bus/default'),
    }),
  ],
  ['a FIFO alarm topic', 'alarmTopic is a FIFO topic', (stack) => ({ alarmTopic: fifo(stack).from })],
  ['a batchSize above 10', 'batchSize must be at most 10. Received: 11', () => ({ batchSize: 11 })],
  ['a batchSize of 0', 'batchSize must be at least 1. Received: 0', () => ({ batchSize: 0 })],
  ['a lagThreshold that is not a Duration', 'lagThreshold must be a Duration', () => ({ lagThreshold: 600 })],
  [
    'a lagThreshold under one minute',
    'lagThreshold is 59 seconds, but must be at least 1 minute',
    () => ({ lagThreshold: Duration.seconds(59) }),
  ],
  ['a lagThreshold of 14 days', 'lagThreshold is 14 days, but must be', () => ({ lagThreshold: Duration.days(14) })],
  [
    'more event types than fit in an EventBridge pattern',
    'events has 128 types, resulting in a pattern of 4113 characters, but EventBridge allows at most 4096',
    () => withEventTypes(128),
  ],
  [
    'more event types than an SNS filter policy allows',
    'events has 151 types, but an SNS filter policy allows at most 150',
    (stack) => ({ from: new Topic(stack, 'Topic'), ...withEventTypes(151) }),
  ],
  [
    'a bus in another region',
    'from is a bus in region us-east-1, but must be in eu-central-1',
    (stack) => ({
      from: EventBus.fromEventBusArn(stack, 'Imported', 'arn:aws:events:us-east-1:111122223333:event-bus/shop'),
    }),
  ],
  [
    'an alarm topic in another region',
    'alarmTopic is in us-east-1, but must be in eu-central-1',
    (stack) => ({ alarmTopic: importTopic(stack, 'us-east-1') }),
  ],
  [
    'a function alias as the handler',
    'handler is the alias or version shop/Stock/Aliaslive, but must be the function itself',
    (stack) => ({ handler: createFunction(stack).addAlias('live') }),
  ],
  [
    'a function version as the handler',
    'handler is the alias or version shop/Stock/CurrentVersion',
    (stack) => ({ handler: createFunction(stack).currentVersion }),
  ],
])('ConsumerQueue rejects %s', (_, message, buildOverrides) => {
  expect(() => synthesizeConsumer(buildOverrides)).toThrow(message)
})

it.each(['App\\OrderPlaced', 'Order "Placed"', 'Order\tPlaced'])(
  'ConsumerQueue rejects the type %j on a topic',
  (type) => {
    expect(() => synthesizeConsumer((stack) => ({ ...fifo(stack), events: ['OrderPaid', type] }))).toThrow(
      /^events\[1\] is .*, but SNS filters drop every event/,
    )
  },
)

it('OutboxRelay rejects an alarms.topic in another region', () => {
  const stack = otherStack()
  const props = buildOutboxProps(stack, { alarms: { topic: importTopic(stack, 'us-east-1') } })

  expect(() => new OutboxRelay(stack, 'Outbox', props)).toThrow(
    'alarms.topic is in us-east-1, but must be in eu-central-1',
  )
})

it('ConsumerQueue skips the region check for the placeholder ARN of an unresolved CDK context lookup', () => {
  const lookUp = (stack: Stack, service: string, name: string) =>
    StringParameter.valueFromLookup(stack, `/shop/${service}`, `arn:aws:${service}:us-east-1:111122223333:${name}`)
  const { template } = synthesizeConsumer((stack) => ({
    from: EventBus.fromEventBusArn(stack, 'Bus', lookUp(stack, 'events', 'event-bus/shop')),
    alarmTopic: Topic.fromTopicArn(stack, 'Topic', lookUp(stack, 'sns', 'alarms')),
  }))

  expect(Object.keys(getResourcesByType(template, 'AWS::CloudWatch::Alarm'))).toHaveLength(3)
})

const getEventPattern = (template: Template) =>
  resource(template, 'AWS::Events::Rule', '').Properties.EventPattern as Record<string, unknown>

describe('the source prop', () => {
  it.each<[string, string | string[], unknown]>([
    ['a name', 'shop.prod', ['shop.prod']],
    ['a list', ['old', 'new', 'old'], ['old', 'new']],
    ['a prefix matcher', EventMatch.prefix('shop.'), [{ prefix: 'shop.' }]],
    ['a wildcard matcher', EventMatch.wildcard('*.prod'), [{ wildcard: '*.prod' }]],
    ['a token', Fn.importValue('a'), [{ 'Fn::ImportValue': 'a' }]],
    ['a list token', Fn.split(',', Fn.importValue('a')), { 'Fn::Split': [',', { 'Fn::ImportValue': 'a' }] }],
  ])("adds %s to the rule's pattern", (_, source, expected) => {
    const { template } = synthesizeConsumer(() => ({ source }))

    expect(getEventPattern(template)).toEqual({ 'detail-type': ['OrderPlaced'], source: expected })
  })

  it('changes nothing else in the template', () => {
    const { template } = synthesizeConsumer(() => ({ source: 'shop.prod' }))

    const withoutSource = JSON.stringify(template).replace(',"source":["shop.prod"]', '')

    expect(withoutSource).toBe(JSON.stringify(synthesizeConsumer().template))
  })

  it.each([[[]], [''], ['*'], [['shop', 'shop.*']], [null], [[undefined]], [{ prefix: 'shop.' }]])(
    'rejects %j',
    (source) => {
      expect(() => addQueue(otherStack(), { source })).toThrow(/^source must be one or more sources .+ Received: /)
    },
  )

  it('is rejected with a topic', () => {
    const stack = otherStack()

    expect(() => addQueue(stack, { ...fifo(stack), source: 'shop' })).toThrow('source is "shop", but from is a topic')
  })

  it("counts toward the pattern's size", () => {
    // The types take 17 + 127 * 32 = 4081 characters, and the source adds 23.
    expect(() => addQueue(otherStack(), { ...withEventTypes(127), source: 'shop.prod' })).toThrow(
      'events has 127 types and source lists 1, resulting in a pattern of 4104 characters',
    )
  })
})

describe('the examples in constructs.md', () => {
  const getExample = (heading: string) => blocksBelow('docs/reference/constructs.md', heading, 'ts').join('\n')

  it('subscribe to every type on a topic', async () => {
    const stack = otherStack()
    const example = getExample('### Subscribe to every type').replace('this', 'stack')
    const props = { bus: fifo(stack).from, handler: createFunction(stack), alarmTopic: new Topic(stack, 'Alarms') }

    await runExample(example, { ConsumerQueue, Match: EventMatch, stack, ...props })

    const { FilterPolicy } = resource(Template.fromStack(stack), 'AWS::SNS::Subscription', '').Properties
    expect(FilterPolicy).toEqual({ eventType: [{ 'anything-but': ['OutboxCanary'] }] })
  })

  it('add a batching window to the event source mapping', async () => {
    const stack = otherStack()

    await runExample(getExample('### Change the event source mapping'), { stockQueue: addQueue(stack) })

    expect(resource(Template.fromStack(stack), 'AWS::Lambda::EventSourceMapping', '').Properties).toMatchObject({
      MaximumBatchingWindowInSeconds: 5,
      FunctionResponseTypes: ['ReportBatchItemFailures'],
    })
  })
})
