import { Duration } from 'aws-cdk-lib'
import { Match, Template } from 'aws-cdk-lib/assertions'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Key } from 'aws-cdk-lib/aws-kms'
import { Tracing } from 'aws-cdk-lib/aws-lambda'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { Queue, QueueEncryption } from 'aws-cdk-lib/aws-sqs'
import { describe, expect, it } from 'vitest'
import { OutboxDestination, OutboxRelay } from '../../lib/index.js'
import {
  getFunctionEnvironment,
  otherStack,
  buildOutboxProps,
  resource,
  getResourcesByType,
  getWarningIds,
} from './synthesis.js'

describe('the OutboxRelay construct', () => {
  it('configures queues, topics and buses as destinations, including access to their KMS keys', () => {
    const stack = otherStack()
    const key = new Key(stack, 'Key')
    const queue = new Queue(stack, 'Billing', { fifo: true, encryption: QueueEncryption.KMS, encryptionMasterKey: key })

    new OutboxRelay(stack, 'Outbox', {
      ...buildOutboxProps(stack, { schema: 'billing' }),
      destinations: {
        bus: new EventBus(stack, 'Events'),
        billing: OutboxDestination.queue(queue, { format: 'raw' }),
        news: new Topic(stack, 'News', { masterKey: key }),
      },
      routes: [{ eventType: '*', to: ['bus', 'news'] }],
    })
    const template = Template.fromStack(stack)

    const environment = getFunctionEnvironment(template, 'OutboxRelayFunction')
    expect(environment).toMatchObject({
      OUTBOX_DATABASE: 'shop',
      OUTBOX_SCHEMA: 'billing',
      OUTBOX_INSTALLATION: 'shop_outbox',
    })

    const destinations = JSON.stringify(stack.resolve(environment.OUTBOX_DESTINATIONS))
    for (const part of ['"Ref":"Billing', '"Ref":"News', '"Events', 'raw']) {
      expect(destinations).toContain(part)
    }
    template.hasResourceProperties('AWS::IAM::Policy', {
      PolicyDocument: {
        Statement: Match.arrayWith([
          {
            Effect: 'Allow',
            Action: ['sqs:SendMessage', 'sqs:GetQueueAttributes'],
            Resource: { 'Fn::GetAtt': [Match.stringLikeRegexp('^Billing'), 'Arn'] },
          },
          {
            Effect: 'Allow',
            Action: ['kms:GenerateDataKey', 'kms:Decrypt'],
            Resource: { 'Fn::GetAtt': [Match.stringLikeRegexp('^Key'), 'Arn'] },
            Condition: { StringEquals: { 'kms:ViaService': 'sqs.eu-central-1.amazonaws.com' } },
          },
          {
            Effect: 'Allow',
            Action: ['sns:Publish', 'sns:GetTopicAttributes'],
            Resource: { Ref: Match.stringLikeRegexp('^News') },
          },
          Match.objectLike({ Condition: { StringEquals: { 'kms:ViaService': 'sns.eu-central-1.amazonaws.com' } } }),
        ]),
      },
    })
  })

  it('exposes its functions, topic, alarm and metric', () => {
    const stack = otherStack()
    const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { installation: 'shop-eu' }))

    expect(
      stack.resolve(outbox.metricBacklogAge('bus', { period: Duration.minutes(1) }).toMetricConfig()),
    ).toMatchObject({
      metricStat: {
        namespace: 'OutboxRelay',
        metricName: 'BacklogAge',
        dimensions: [
          { name: 'destination', value: 'bus' },
          { name: 'service', value: 'shop-eu' },
        ],
        statistic: 'Maximum',
      },
    })
    for (const lambdaFunction of [
      outbox.relayFunction,
      outbox.cleanupFunction,
      outbox.monitorFunction,
      outbox.migrateFunction,
    ]) {
      expect(stack.resolve(lambdaFunction?.functionArn)).toEqual({
        'Fn::GetAtt': [expect.stringMatching(/^Outbox/), 'Arn'],
      })
    }
    expect(stack.resolve(outbox.alarmTopic.topicArn)).toEqual({
      Ref: expect.stringMatching(/^OutboxAlarmTopic/) as string,
    })
    expect(outbox.alarms.failedEvents.node.path).toBe('shop/Outbox/FailedEventsAlarm')
    expect(outbox.backlogAlarms.get('bus')?.node.path).toBe('shop/Outbox/BacklogAgeAlarm-bus')
  })

  it('configures and grants access to a queue passed to addDestination unless the name is taken', () => {
    const stack = otherStack()
    const outbox = new OutboxRelay(
      stack,
      'Outbox',
      buildOutboxProps(stack, { routes: [{ eventType: '*', to: ['bus', 'later'] }] }),
    )
    const queue = Queue.fromQueueArn(stack, 'Later', 'arn:aws:sqs:eu-central-1:111122223333:later')
    outbox.addDestination('later', queue)

    expect(() => {
      outbox.addDestination('bus', queue)
    }).toThrow(
      /^destinations\.bus already exists: arn:aws:events:eu-central-1:111122223333:event-bus\/shop\. Choose another name$/,
    )

    const template = Template.fromStack(stack)
    const migration = resource(template, 'Custom::OutboxMigration', 'OutboxMigration').Properties
    for (const settings of [
      getFunctionEnvironment(template, 'OutboxRelayFunction'),
      getFunctionEnvironment(template, 'OutboxMigrateFunction'),
      migration.Settings as Readonly<Record<string, unknown>>,
    ]) {
      expect(JSON.stringify(settings.OUTBOX_DESTINATIONS)).toMatch(/bus.*later/)
    }
    template.hasResourceProperties('AWS::IAM::Policy', {
      PolicyName: Match.stringLikeRegexp('^OutboxRelayRole'),
      PolicyDocument: {
        Statement: Match.arrayWith([
          {
            Effect: 'Allow',
            Action: ['sqs:SendMessage', 'sqs:GetQueueAttributes'],
            Resource: 'arn:aws:sqs:eu-central-1:111122223333:later',
          },
        ]),
      },
    })
  })

  it('throws from addDestination if the name is invalid or the queue is in another region', () => {
    const stack = otherStack()
    const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, {}))
    const add = (name: string, region = 'eu-central-1') => {
      const queueArn = `arn:aws:sqs:${region}:111122223333:billing`
      outbox.addDestination(name, Queue.fromQueueArn(stack, `Queue-${region}-${name}`, queueArn))
    }

    expect(() => {
      add('my queue')
    }).toThrow(/^destinations\.my queue is not a valid name: it must be 1 to 64 letters, digits/)
    expect(() => {
      add('far', 'us-east-1')
    }).toThrow(
      /^destinations\.far is arn:aws:sqs:us-east-1:111122223333:billing, in us-east-1, but the cluster and the relay are in/,
    )
  })

  it('defers errors about unknown or missing destinations until synthesis', () => {
    const stack = otherStack()
    new OutboxRelay(stack, 'Lost', buildOutboxProps(stack, { routes: [{ eventType: '*', to: 'nowhere' }] }))
    new OutboxRelay(stack, 'None', { ...buildOutboxProps(stack, { schema: 'none' }, 'None'), destinations: {} })
    const synth = () => Template.fromStack(stack)

    expect(synth).toThrow(
      /\[shop\/Lost\] routes\[0\]\.to sends "\*" to "nowhere", which is not configured\. Configured destinations: bus/,
    )
    expect(synth).toThrow(/\[shop\/None\] destinations is empty\. Add at least one/)
  })

  it('exposes each metric with its default statistic, period and dimensions', () => {
    const stack = otherStack()
    const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, {}))
    const metricSummaries = [
      outbox.metricBacklogAge('bus'),
      outbox.metricBacklogDepth(),
      outbox.metricFailedEvents(),
      outbox.metricDelivered('bus'),
      outbox.metricDeliveryLatency('bus'),
      outbox.metric('Retried', { destination: 'bus', period: Duration.minutes(1) }),
    ].map(({ metricName, statistic, period, dimensions }) =>
      [metricName, statistic, period.toSeconds(), ...Object.keys(dimensions ?? {})].join(' '),
    )

    expect(metricSummaries).toEqual([
      'BacklogAge Maximum 300 service destination',
      'BacklogDepth Maximum 300 service',
      'FailedEvents Maximum 300 service',
      'DeliveryLatency SampleCount 300 service destination',
      'DeliveryLatency p99 300 service destination',
      'Retried Sum 60 service destination',
    ])
  })

  it("throws from metric() if the destination option does not match the metric's dimensions", () => {
    const stack = otherStack()
    const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, {}))

    expect(() => outbox.metric('Retried')).toThrow(
      'destination is missing: Retried is a per-destination metric. Specify a destination',
    )
    expect(() => outbox.metric('BacklogDepth', { destination: 'bus' })).toThrow(
      'destination is "bus", but BacklogDepth is not a per-destination metric. Omit destination',
    )
  })

  it('creates a schedule per relay and applies the concurrency and tracing props', () => {
    const stack = otherStack()
    new OutboxRelay(
      stack,
      'Outbox',
      buildOutboxProps(stack, { relays: 3, reservedConcurrency: 6, tracing: Tracing.ACTIVE }),
    )
    const template = Template.fromStack(stack)
    const schedules = Object.entries(getResourcesByType(template, 'AWS::Scheduler::Schedule')).filter(([id]) =>
      /^OutboxRelaySchedule\d?[0-9A-F]{8}$/.test(id),
    )

    expect(schedules).toHaveLength(3)
    for (const [, { Properties }] of schedules) {
      expect(Properties).toMatchObject({
        ScheduleExpression: 'rate(1 minute)',
        Target: { Arn: { 'Fn::GetAtt': [expect.stringMatching(/^OutboxRelayFunction/), 'Arn'] } },
      })
    }

    const { Properties } = resource(template, 'AWS::Lambda::Function', 'OutboxRelayFunction')
    expect(Properties).toMatchObject({ ReservedConcurrentExecutions: 6, TracingConfig: { Mode: 'Active' } })

    const monitor = resource(template, 'AWS::Lambda::Function', 'OutboxMonitorFunction')
    expect(monitor.Properties.ReservedConcurrentExecutions).toBeUndefined()
  })

  it('creates no migrate function or permissions if schemaManagement is managed-elsewhere', () => {
    const stack = otherStack()
    const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { schemaManagement: 'managed-elsewhere' }))
    expect(outbox.migrateFunction).toBeUndefined()

    const template = Template.fromStack(stack)
    template.resourceCountIs('Custom::OutboxMigration', 0)
    expect(JSON.stringify(template.toJSON())).not.toMatch(/migrate|rds-data:BeginTransaction/i)
  })

  it("increases the relay function's timeout to fit passSeconds", () => {
    const stack = otherStack()
    new OutboxRelay(
      stack,
      'Outbox',
      buildOutboxProps(stack, { relay: { passSeconds: 200 }, tick: Duration.minutes(2) }),
    )
    const template = Template.fromStack(stack)

    // The timeout is the 200-second run plus 15 seconds to finish.
    expect(resource(template, 'AWS::Lambda::Function', 'OutboxRelayFunction').Properties.Timeout).toBe(215)
    expect(getFunctionEnvironment(template, 'OutboxRelayFunction').OUTBOX_PASS_SECONDS).toBe('200')
    template.hasResourceProperties('AWS::CloudWatch::Alarm', { Period: 360, Threshold: 60 })
  })
})

it('synthesis warns about a source that is not a URI and a route pattern with trailing whitespace', () => {
  const stack = otherStack()
  new OutboxRelay(
    stack,
    'Outbox',
    buildOutboxProps(stack, {
      source: 'Order Service',
      routes: [
        { eventType: 'Paid ', to: 'bus' },
        { eventType: '*', to: 'bus' },
      ],
    }),
  )

  expect(getWarningIds(stack)).toEqual(['sourceNotUri', 'paddedPattern'])
})
