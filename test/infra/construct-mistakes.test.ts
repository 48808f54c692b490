import { Duration, type Stack } from 'aws-cdk-lib'
import { Annotations as Annotated, Match, Template } from 'aws-cdk-lib/assertions'
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { describe, expect, it, vi } from 'vitest'
import { OutboxDestination, OutboxRelay, type OutboxRelayProps } from '../../lib/index.js'
import { ConfigurationError } from '../../src/core/model/errors.js'
import { exampleStack, otherStack, buildOutboxProps, resource } from './synthesis.js'

describe('OutboxRelay prop validation', () => {
  const mistakes: readonly (readonly [mistake: string, changes: Partial<OutboxRelayProps>, message: string])[] = [
    [
      'a schedule interval of 90 seconds',
      { tick: Duration.seconds(90) },
      'tick is 1.5 minutes, but must be a whole number of minutes from 1 to 13. For a longer interval, use the "drain" profile',
    ],
    [
      'an empty email address',
      { alarms: { email: '' } },
      'alarms.email is "", but must be one email address, such as "on-call@example.com", or be omitted. To notify more addresses, subscribe them to the alarm topic',
    ],
    [
      'a schedule interval of half a second',
      { tick: Duration.millis(500) },
      'tick is 0.008 minutes, but must be a whole number of minutes from 1 to 13. For a longer interval, use the "drain" profile',
    ],
    [
      'a schedule interval of 100 ms with the drain profile',
      { profile: 'drain', tick: Duration.millis(100) },
      'tick is 0.002 minutes, but the "drain" profile requires one of 10, 12, 15, 20, 30, 60 minutes',
    ],
    [
      'a backlog threshold of half a second',
      { alarms: { backlogAge: Duration.millis(500) } },
      'alarms.backlogAge is 0.5 s, but must be a positive whole number of seconds',
    ],
    ...([Duration.days(1001), Duration.hours(36)] as const).map(
      (passwordRotation) =>
        [
          `password rotation every ${passwordRotation.toHours()} hours`,
          { passwordRotation },
          `passwordRotation is ${passwordRotation.toDays({ integral: false })} days, but must be a whole number of days from 1 to 1000, or 0 to rotate only on demand`,
        ] as const,
    ),
    [
      'a schedule interval longer than a run',
      { tick: Duration.minutes(2) },
      'relay.passSeconds is 75, but must exceed the schedule interval (120 s) or delivery would stop between runs. Set it to 135 or shorten the interval',
    ],
    [
      "a backlog threshold equal to the drain profile's schedule interval",
      { profile: 'drain', alarms: { backlogAge: Duration.minutes(10) } },
      'alarms.backlogAge is 600 s, but must exceed the schedule interval (600 s) by at least a minute. With the "drain" profile, events normally wait for the next run and for the cluster to resume. Set it to 660 s or more',
    ],
    [
      'password rotation for a schema that is managed elsewhere',
      { schemaManagement: 'managed-elsewhere', passwordRotation: Duration.days(7) },
      'passwordRotation is 7 days, but rotation requires the migrate function, which is not created when the schema is managed elsewhere. Remove the rotation setting, or set schemaManagement to "at-deployment"',
    ],
    [
      'a retention period under one minute',
      { retention: Duration.seconds(10) },
      'retention is 10 s, but must be a whole number of seconds from 1 minute to 3650 days',
    ],
    [
      'a retention period with fractional seconds',
      { retention: Duration.millis(90_500) },
      'retention is 90.5 s, but must be a whole number of seconds from 1 minute to 3650 days',
    ],
    ['a relay count of 0', { relays: 0 }, 'relays is 0, but must be a whole number from 1 to 8'],
    ['a fractional relay count', { relays: 1.5 }, 'relays is 1.5, but must be a whole number from 1 to 8'],
    ['a relay count above 8', { relays: 9 }, 'relays is 9, but must be a whole number from 1 to 8'],
    [
      'too little reserved concurrency for two overlapping runs',
      { reservedConcurrency: 1 },
      'reservedConcurrency is 1, but the relay running for up to 90 s every 60 s may need 2 concurrent executions. Throttling would stall delivery. Set it to 2 or more, or omit it',
    ],
    [
      'too little reserved concurrency for four relays',
      { relays: 4, reservedConcurrency: 7 },
      'reservedConcurrency is 7, but 4 relays running for up to 90 s every 60 s may need 8 concurrent executions. Throttling would stall delivery. Set it to 8 or more, or omit it',
    ],
  ]

  it.each(mistakes)('%s is rejected', (_, changes, message) => {
    const construct = (): unknown => {
      const stack = otherStack()
      return new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, changes))
    }

    expect(construct).toThrow(ConfigurationError)
    expect(construct).toThrow(expect.objectContaining({ message }) as Error)
  })

  it('a reserved concurrency of 1 is accepted with the drain profile because runs do not overlap', () => {
    const stack = otherStack()
    new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { profile: 'drain', reservedConcurrency: 1 }))
    const relay = resource(Template.fromStack(stack), 'AWS::Lambda::Function', 'OutboxRelayFunction')

    expect(relay.Properties.ReservedConcurrentExecutions).toBe(1)
  })
})

describe('OutboxRelay prop validation without type checking', () => {
  const secretArn = 'arn:aws:secretsmanager:eu-central-1:111122223333:secret:shop-a1B2c3'
  const { cluster, destinations } = buildOutboxProps(otherStack(), {})
  const allowed = 'Valid properties: installation, cluster, databaseName, destinations, routes'
  const mistakes: readonly (readonly [mistake: string, changes: object, message: string])[] = [
    [
      'a missing cluster',
      { cluster: undefined },
      'cluster is missing. It must be a DatabaseCluster, a DatabaseInstance, or { clusterArn or endpoint, secret, database }',
    ],
    [
      'an ARN instead of a cluster',
      { cluster: 'arn:aws:rds:eu-central-1:111122223333:cluster:shop' },
      'cluster must be a DatabaseCluster, a DatabaseInstance, or { clusterArn or endpoint, secret, database }. Received: "arn:aws:rds:eu-central-1:111122223333:cluster:shop"',
    ],
    [
      'an ARN instead of a secret',
      { cluster: { ...cluster, secret: secretArn } },
      `cluster.secret must be a CDK secret, such as Secret.fromSecretCompleteArn(this, "Secret", "<ARN>"). Received: "${secretArn}"`,
    ],
    [
      'a password instead of a secret',
      { cluster: { ...cluster, secret: 'hush' } },
      'cluster.secret must be a CDK secret, such as Secret.fromSecretCompleteArn(this, "Secret", "<ARN>"). Received: a string',
    ],
    [
      'a cluster name instead of its ARN',
      { cluster: { ...cluster, clusterArn: 'shop' } },
      'cluster.clusterArn must be the ARN of an Aurora cluster (arn:aws:rds:<region>:<account>:cluster:<name>). Received: "shop"',
    ],
    [
      'an unknown cluster property',
      { cluster: { ...cluster, colour: 'blue' } },
      'cluster.colour is not a valid property. Remove it. Valid properties: clusterArn, secret, database',
    ],
    ['a misspelled property', { destination: {} }, 'destination is not a valid property. Did you mean destinations?'],
    ['an unknown property', { colour: 'blue' }, `colour is not a valid property. Remove it. ${allowed}`],
    [
      'an unknown alarms property',
      { alarms: { colour: 'red' } },
      'alarms.colour is not a valid property. Remove it. Valid properties: backlogAge, consumers, missedAfter, relayErrors, topic, email, runbookUrl',
    ],
    [
      'a number instead of a Duration',
      { tick: 5 },
      'tick must be a Duration, such as Duration.minutes(5). Received: 5',
    ],
    [
      'an unknown profile',
      { profile: 'fast' },
      'profile must be one of "continuous", "drain", "on-demand". Received: "fast"',
    ],
    [
      'an ARN instead of a queue',
      { destinations: { orders: 'arn:aws:sqs:eu-central-1:111122223333:orders' } },
      'destinations.orders must be a CDK queue, topic or event bus, such as Queue.fromQueueArn(this, "Queue", "<ARN>"). Received: "arn:aws:sqs:eu-central-1:111122223333:orders"',
    ],
    [
      'a webhook URL instead of a destination',
      { destinations: { partner: 'https://example.com/hooks/hush' } },
      'destinations.partner must be a CDK queue, topic or event bus, such as Queue.fromQueueArn(this, "Queue", "<ARN>"). Received: a string',
    ],
    [
      'a destination with a space in its name',
      { destinations: { 'my orders': destinations?.bus } },
      'destinations.my orders is not a valid name: it must be 1 to 64 letters, digits, ".", "-" or "_", beginning with a letter or digit',
    ],
  ]

  it.each(mistakes)('%s is rejected', (_, changes, message) => {
    const construct = () => {
      const stack = otherStack()
      return new OutboxRelay(stack, 'Outbox', { ...buildOutboxProps(stack, {}), ...changes })
    }

    expect(construct).toThrow(ConfigurationError)
    expect(construct).toThrow(message)
    expect(construct).not.toThrow('hush')
  })

  it('OutboxDestination.queue rejects an unknown format', () => {
    const queue = Queue.fromQueueArn(otherStack(), 'Queue', 'arn:aws:sqs:eu-central-1:111122223333:orders')

    expect(() => OutboxDestination.queue(queue, { format: 'xml' as 'raw' })).toThrow(
      'format must be one of "cloudevents", "raw". Received: "xml"',
    )
  })

  it('OutboxDestination.queue rejects a value that is not a queue', () => {
    expect(() => OutboxDestination.queue('orders' as unknown as Queue)).toThrow(
      'OutboxDestination.queue expects a CDK resource with "queueArn". Received: "orders"',
    )
  })

  it('accepts an OutboxDestination from another copy of the module, such as the CommonJS build', async () => {
    const copy = await vi.importActual<{ OutboxDestination: typeof OutboxDestination }>(
      '../../lib/props/destination.js?copy',
    )
    const stack = otherStack()
    const orders = copy.OutboxDestination.queue(new Queue(stack, 'Orders'), { format: 'raw' })

    new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { destinations: { orders } }))

    expect(orders).not.toBeInstanceOf(OutboxDestination)
    expect(JSON.stringify(Template.fromStack(stack).toJSON())).toMatch(/format\W+raw/)
  })

  it('grantWrite rejects an ARN string instead of a CDK secret', () => {
    const stack = otherStack()
    const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, {}))
    const service = new Role(stack, 'Service', { assumedBy: new ServicePrincipal('ecs-tasks.amazonaws.com') })

    expect(() => outbox.grantWrite(service, secretArn as unknown as ISecret)).toThrow(
      new ConfigurationError(
        'userSecret',
        `userSecret must be a CDK secret, such as Secret.fromSecretCompleteArn(this, "Secret", "<ARN>"). Received: "${secretArn}"`,
      ),
    )
  })

  it('several destinations without routes are rejected at synthesis', () => {
    const stack = otherStack()
    const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, {}))
    outbox.addDestination('orders', new Queue(stack, 'Queue'))

    expect(() => Template.fromStack(stack)).toThrow(
      '[shop/Outbox] routes is missing. With multiple destinations (bus, orders), events that do not specify one need a route. ' +
        'Add one, such as { eventType: "*", to: "bus" }, or use [] if every event specifies its destination',
    )
  })
})

describe('synthesis', () => {
  const getWarnings = (stack: Stack): readonly string[] =>
    Annotated.fromStack(stack)
      .findWarning('*', Match.anyValue())
      .map(({ entry }) => entry.data as string)

  it('warns if there are multiple destinations and no routes', () => {
    expect(getWarnings(exampleStack())).toEqual([])
    expect(getWarnings(exampleStack({ routes: [] }))).toContain(
      'there are 3 destinations and no routes, so events that do not specify a destination wait in the outbox. ' +
        'For example, add "routes": [{ "eventType": "*", "to": "bus" }] [ack: aurora-outbox-relay:noRoutes]',
    )
  })

  it("doesn't warn about routes without a catch-all", () => {
    expect(getWarnings(exampleStack({ routes: [{ eventType: 'Order*', to: ['bus'] }] }))).toEqual([])
  })

  it('warns that a FIFO destination needs ordering keys unless its route sets onFailure', () => {
    const stack = otherStack()
    const fifo = Queue.fromQueueArn(stack, 'Fifo', 'arn:aws:sqs:eu-central-1:111122223333:a.fifo')
    const route = { eventType: '*', to: 'shipping' }
    new OutboxRelay(stack, 'Keyed', {
      ...buildOutboxProps(stack, { routes: [{ ...route, onFailure: 'block' }] }),
      destinations: { shipping: fifo },
    })

    expect(getWarnings(stack)).toEqual([])

    const outbox = new OutboxRelay(
      stack,
      'Outbox',
      buildOutboxProps(stack, { schema: 'other', routes: [route] }, 'Other'),
    )
    outbox.addDestination('shipping', fifo)
    expect(getWarnings(stack)).toEqual([
      'destinations.shipping is FIFO, which only preserves order among events with the same ordering key. Set an ordering key on each event. ' +
        'Set onFailure on its route to silence this warning. With "block", a failed event blocks later events with the same key. ' +
        `With "skip", they are delivered without it. Example: routes: [{ eventType: '*', to: 'shipping', onFailure: 'block' }] [ack: aurora-outbox-relay:fifoWithoutOrderingKey]`,
    ])
  })

  it('prints the existing route with onFailure added in its warning about a FIFO queue', () => {
    const stack = otherStack()
    const routes = [
      { eventType: 'Order*', to: ['bus', 'shipping'] },
      { eventType: '*', to: 'bus' },
    ]
    const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { routes }))
    for (const name of ['shipping', 'replays']) {
      outbox.addDestination(name, Queue.fromQueueArn(stack, name, `arn:aws:sqs:eu-central-1:111122223333:${name}.fifo`))
    }

    expect(getWarnings(stack)).toEqual([
      expect.stringContaining("[{ eventType: 'Order*', to: ['bus', 'shipping'], onFailure: 'block' }]"),
    ])
  })
})
