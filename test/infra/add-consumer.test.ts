import { Aws, CfnCondition, CfnParameter, CfnResource, Duration, Fn, NestedStack, Stack, Stage } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Role } from 'aws-cdk-lib/aws-iam'
import { Key } from 'aws-cdk-lib/aws-kms'
import { Function as LambdaFunction, type FunctionProps } from 'aws-cdk-lib/aws-lambda'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import type { Construct } from 'constructs'
import { describe, expect, it } from 'vitest'
import { type OutboxConsumerProps, OutboxDestination, OutboxRelay, type OutboxRelayProps } from '../../lib/index.js'
import { parsePartialConfig } from '../../src/config/file/parse.js'
import { migrateSettings, monitorSettings } from '../../src/config/settings.js'
import { type AlarmDefinition, watch } from '../support/deployment/alarm-evaluator.js'
import { buildFunctionProps } from './existing-app.js'
import {
  buildOutboxProps,
  getFunctionEnvironment,
  getResourcesByType,
  getWarningIds,
  otherStack,
  policyStatements,
  resource,
} from './synthesis.js'

const ALARM = 'AWS::CloudWatch::Alarm'
const MAPPING = 'AWS::Lambda::EventSourceMapping'
const QUEUE = 'AWS::SQS::Queue'

const createHandler = (scope: Construct, id: string, props?: Partial<FunctionProps>) =>
  new LambdaFunction(scope, id, { ...buildFunctionProps(), ...props })

/** Creates an outbox whose only destination is a bus, unless the changes replace it. */
function createShop(buildChanges: (stack: Stack) => Partial<OutboxRelayProps> = () => ({}), stack = otherStack()) {
  const props = buildOutboxProps(stack, { source: 'shop', ...buildChanges(stack) })
  const outbox = new OutboxRelay(stack, 'Outbox', props)

  const add = (name: string, changes: Partial<OutboxConsumerProps> = {}) => {
    const handler = changes.handler ?? createHandler(stack, `${name}Handler`)
    return outbox.addConsumer(name, { handler, events: ['Placed'], inbox: true, ...changes })
  }
  return { stack, outbox, add, synthesize: () => Template.fromStack(stack) }
}

type Shop = ReturnType<typeof createShop>
type Changes = Parameters<typeof createShop>[0]

const withoutDestinations: Changes = () => ({ destinations: undefined })

const readSetting = (template: Template, functionId: string, { env }: { env: string }): unknown =>
  JSON.parse(getFunctionEnvironment(template, functionId)[env] ?? 'null')

const listProperties = (template: Template, type: string) =>
  Object.values(getResourcesByType(template, type)).map(({ Properties }) => Properties)

const listAlarms = (template: Template, metricName: string) =>
  listProperties(template, ALARM).filter(({ MetricName }) => MetricName === metricName) as unknown as AlarmDefinition[]

describe('the stored routes', () => {
  const withWildcards: Changes = (stack) => ({
    destinations: { bus: new EventBus(stack, 'Events'), audit: new Queue(stack, 'Audit') },
    routes: [
      { eventType: 'Pai?', to: 'audit', onFailure: 'skip' },
      { eventType: 'Placed', to: ['audit', 'bus'] },
      { eventType: '*', to: 'bus' },
    ],
  })
  const besideBus = [
    { eventType: 'Placed', to: ['bus', 'stock'] },
    { eventType: '*', to: 'bus' },
  ]
  const onlyStock = [{ eventType: 'Placed', to: ['stock'] }]

  it.each<[string, Changes, (shop: Shop) => unknown, unknown]>([
    ["keep a sole destination's implicit route", undefined, ({ add }) => add('stock'), besideBus],
    [
      'keep the implicit route of a destination that is added later',
      withoutDestinations,
      ({ add, outbox, stack }) => {
        add('stock')
        outbox.addDestination('bus', new EventBus(stack, 'Events'))
      },
      besideBus,
    ],
    ['send a sole consumer only its types', withoutDestinations, ({ add }) => add('stock'), onlyStock],
    [
      "send nothing to a second name for a consumer's queue",
      withoutDestinations,
      ({ add, outbox }) => outbox.addDestination('stock-backfill', add('stock').queue),
      onlyStock,
    ],
    [
      'send nothing to a consumer without types',
      undefined,
      ({ add }) => add('stock', { events: [] }),
      [{ eventType: '*', to: 'bus' }],
    ],
    [
      "repeat the destinations and onFailure of each type's first matching route",
      withWildcards,
      ({ add }) => [add('stock', { events: ['Placed', 'Paid'] }), add('billing', { events: [{ type: 'Placed' }] })],
      [
        { eventType: 'Paid', to: ['audit', 'stock'], onFailure: 'skip' },
        { eventType: 'Placed', to: ['audit', 'bus', 'billing', 'stock'] },
        { eventType: 'Pai?', to: 'audit', onFailure: 'skip' },
        { eventType: '*', to: 'bus' },
      ],
    ],
  ])('%s', (_, changes, build, routes) => {
    const shop = createShop(changes)

    build(shop)

    expect(readSetting(shop.synthesize(), 'OutboxMigrateFunction', migrateSettings.routes)).toEqual(routes)
  })
})

describe('a consumer with a role and no other settings', () => {
  const shop = createShop()
  shop.add('stock', { role: 'shop_stock', inbox: undefined })
  const template = shop.synthesize()

  it('causes no warning', () => {
    expect(getWarningIds(shop.stack)).toEqual([])
  })

  it('gets single messages from a FIFO queue, which retries them for 12 hours', () => {
    // The first attempt, plus 12 hours at six times the handler's timeout.
    const ATTEMPTS = 1 + 43_200 / 180

    template.hasResourceProperties(QUEUE, {
      FifoQueue: true,
      VisibilityTimeout: 180,
      RedrivePolicy: { maxReceiveCount: ATTEMPTS },
    })
    template.hasResourceProperties(MAPPING, { BatchSize: 1, FunctionResponseTypes: ['ReportBatchItemFailures'] })
  })

  it('tells the handler its name, its queue and its database user', () => {
    const environment = getFunctionEnvironment(template, /stockHandler[\dA-F]{8}/.exec(JSON.stringify(template))![0])

    expect(environment['OUTBOX_CONSUMER']).toBe('stock')
    expect(Object.keys(environment).join()).toMatch(/OUTBOX_CONSUMER_QUEUE_/)
    expect(environment).toHaveProperty('OUTBOX_SECRET_ARN')
  })

  it('is checked for missed events after two hours', () => {
    expect(readSetting(template, 'OutboxMigrateFunction', migrateSettings.expectedConsumers)).toEqual({
      consumers: { stock: ['Placed'] },
      afterSeconds: 7200,
    })
    expect(readSetting(template, 'OutboxMonitorFunction', monitorSettings.watchedConsumers)).toEqual(['stock'])
  })

  it('has one alarm each for lag, dead letters and missed events, and none that compares attempts', () => {
    expect(listAlarms(template, 'ApproximateAgeOfOldestMessage')).toHaveLength(1)
    expect(listAlarms(template, 'ApproximateNumberOfMessagesVisible')).toHaveLength(1)
    expect(listAlarms(template, 'MissedEvents')).toHaveLength(1)
    expect(JSON.stringify(template)).not.toContain('NumberOfMessagesReceived')
  })

  const DEAD_LETTER_SECONDS = 12 * 3600
  it.each<[string, (seconds: number) => number, string[]]>([
    ['ApproximateAgeOfOldestMessage', (seconds) => (seconds < DEAD_LETTER_SECONDS ? seconds : 0), ['ALARM', 'OK']],
    ['MissedEvents', (seconds) => Number(seconds > 7200), ['ALARM']],
    ['ApproximateNumberOfMessagesVisible', (seconds) => Number(seconds > DEAD_LETTER_SECONDS), ['ALARM']],
  ])('fires its alarm on %s once for an event that always fails', (metricName, measure, changes) => {
    const [alarm] = listAlarms(template, metricName)
    const values = Array.from({ length: 13 * 60 }, (_, minute) => ({
      atSeconds: minute * 60,
      value: measure(minute * 60),
    }))

    const states = watch(alarm!, values, { from: 300, to: 13 * 3600, extra: 2 })

    expect(states).toEqual(['INSUFFICIENT_DATA', 'OK', ...changes])
  })
})

describe('the missed-events check', () => {
  it.each<[string, Changes, Partial<OutboxConsumerProps>, Record<string, string[]>]>([
    ['omits a consumer without the inbox', undefined, { inbox: false }, {}],
    ['omits a consumer without types', undefined, { events: [] }, {}],
    [
      'merges a consumer with its entry in alarms.consumers',
      () => ({ alarms: { consumers: { stock: ['Paid'], email: ['Paid'] } } }),
      {},
      { stock: ['Paid', 'Placed'], email: ['Paid'] },
    ],
    [
      'accepts missedAfter without alarms.consumers',
      () => ({ alarms: { missedAfter: Duration.hours(13) } }),
      {},
      { stock: ['Placed'] },
    ],
  ])('%s', (_, changes, props, consumers) => {
    const shop = createShop(changes)

    shop.add('stock', props)

    expect(shop.outbox.localConfig.alarms?.consumers ?? {}).toEqual(consumers)
    expect(listAlarms(shop.synthesize(), 'MissedEvents')).toHaveLength(Object.keys(consumers).length)
  })
})

describe('addConsumer', () => {
  it.each<[count: number, handlerProps: Partial<FunctionProps>, maxConcurrency: number]>([
    [1, {}, 30],
    [6, {}, 10],
    [13, {}, 5],
    [1, { reservedConcurrentExecutions: 4 }, 4],
  ])('gives each of %i consumers with %j a concurrency of %i', (count, handlerProps, MaximumConcurrency) => {
    const { add, stack, synthesize } = createShop()

    for (let index = 0; index < count; index++) {
      add(`stock${index}`, { handler: createHandler(stack, `Stock${index}`, handlerProps) })
    }

    const limits = listProperties(synthesize(), MAPPING).map(({ ScalingConfig }) => ScalingConfig)
    expect(limits).toEqual(Array.from({ length: count }, () => ({ MaximumConcurrency })))
  })

  it.each<[handlerSeconds: number, userSeconds: number, warnings: string[]]>([
    [10, 30, []],
    [120, 120, []],
    [300, 180, ['slowConsumer']],
  ])('gives a handler with a timeout of %i s a user with a timeout of %i s', (seconds, userSeconds, warnings) => {
    const { add, stack, synthesize } = createShop()

    add('stock', { handler: createHandler(stack, 'Stock', { timeout: Duration.seconds(seconds) }), role: 'shop_stock' })

    expect(JSON.stringify(synthesize())).toContain(`timeoutSeconds\\":${userSeconds}}`)
    expect(getWarningIds(stack)).toEqual(warnings)
  })

  it.each<[string, Changes, Partial<OutboxConsumerProps>]>([
    ['missedBeforeLag', undefined, { lagThreshold: Duration.hours(2) }],
    ['shortRetention', () => ({ retention: Duration.days(1) }), {}],
  ])('can cause the warning %s', (id, changes, props) => {
    const { add, stack, synthesize } = createShop(changes)

    add('stock', props)
    synthesize()

    expect(getWarningIds(stack)).toEqual([id])
  })

  it('lets the relay encrypt and the handler decrypt with encryptionKey', () => {
    const { add, stack, synthesize } = createShop()

    add('stock', { encryptionKey: new Key(stack, 'Key') })

    const keyStatements = policyStatements(synthesize(), 'AWS::IAM::Policy').filter(({ Resource }) =>
      JSON.stringify(Resource).includes('["Key'),
    )
    const actions = keyStatements.map(({ Action }) => [Action].flat().sort().join())
    expect(actions.sort()).toEqual(['kms:Decrypt', 'kms:Decrypt,kms:GenerateDataKey'])
  })

  it("adds no policy to a role that the app can't change", () => {
    const { add, stack, synthesize } = createShop()
    const role = Role.fromRoleName(stack, 'Role', 'stock', { mutable: false })

    add('stock', { handler: createHandler(stack, 'Stock', { role }) })

    expect(resource(synthesize(), MAPPING, 'Consumerstock').DependsOn).toBeUndefined()
  })

  it("gives the mapping and its policy the condition that the app sets on the outbox's resources", () => {
    const { add, outbox, stack, synthesize } = createShop()
    add('stock')
    const condition = new CfnCondition(stack, 'IsLive', { expression: Fn.conditionEquals(Aws.REGION, 'eu-central-1') })

    for (const part of outbox.node.findAll().filter((construct) => CfnResource.isCfnResource(construct))) {
      part.cfnOptions.condition = condition
    }

    const template = synthesize()
    expect(resource(template, MAPPING, 'Consumerstock')).toHaveProperty('Condition', 'IsLive')
    expect(resource(template, 'AWS::IAM::Policy', 'Consumerstock')).toHaveProperty('Condition', 'IsLive')
  })

  const withProps = (props: object) => (shop: Shop) => shop.add('stock', props)
  const withHandlerIn = (createScope: (stack: Stack) => Construct) => (shop: Shop) =>
    shop.add('stock', { handler: createHandler(createScope(shop.stack), 'Stock') })
  const env = { account: '111122223333', region: 'eu-central-1' }

  it.each<[string, Changes, (shop: Shop) => unknown, RegExp]>([
    ['a name that a destination has', undefined, ({ add }) => add('bus'), /destinations.bus already exists/],
    ['an invalid name', undefined, ({ add }) => add('shop:stock'), /is not a valid name/],
    ['a misspelled prop', undefined, withProps({ retryfor: 1 }), /Did you mean retryFor/],
    ['missing events', undefined, withProps({ events: undefined }), /events is missing/],
    ['the wildcard *', undefined, withProps({ events: ['Order*'] }), /events\[0\] .* without wildcards/],
    ['the wildcard ?', undefined, withProps({ events: ['Order?'] }), /events\[0\] .* without the wildcards/],
    ['a token as a type', undefined, withProps({ events: [Aws.REGION] }), /events\[0\] is an unresolved token/],
    ['neither role nor inbox', undefined, withProps({ inbox: undefined }), /inbox is missing/],
    ['no types for the only destination', withoutDestinations, withProps({ events: [] }), /events is empty for/],
    [
      'an alias',
      undefined,
      ({ add, stack }) => add('stock', { handler: createHandler(stack, 'Stock').addAlias('live') as never }),
      /must be the function itself/,
    ],
    [
      'a function that is already a consumer',
      undefined,
      ({ add, stack }) => {
        const handler = createHandler(stack, 'Stock')
        add('stock', { handler })
        add('billing', { handler })
      },
      /already the consumer "stock"/,
    ],
    [
      'a function in another stage',
      undefined,
      withHandlerIn(({ node }) => new Stack(new Stage(node.root, 'Stage'), 'Other', { env })),
      /must be in the outbox's stage, account and region. Use a ConsumerQueue/,
    ],
    [
      'a function in another region',
      undefined,
      withHandlerIn(({ node }) => new Stack(node.root, 'Other', { env: { ...env, region: 'eu-west-1' } })),
      /must be in the outbox's stage, account and region/,
    ],
    [
      'a route that names the consumer',
      () => ({ routes: [{ eventType: '*', to: ['bus', 'stock'] }] }),
      withProps({}),
      /routes\[0\].to contains "stock", which is a consumer's queue/,
    ],
    [
      'a token as a pattern',
      (stack) => ({ routes: [{ eventType: new CfnParameter(stack, 'Type').valueAsString, to: 'bus' }] }),
      withProps({}),
      /routes\[0\].eventType is an unresolved token/,
    ],
    [
      'a schema that is managed elsewhere',
      () => ({ schemaManagement: 'managed-elsewhere' }),
      withProps({}),
      /the schema is managed elsewhere. Use a ConsumerQueue/,
    ],
    [
      'more consumers than the monitor can check',
      () => ({
        alarms: { consumers: Object.fromEntries(Array.from('abcdefghijklmnopqrst', (name) => [name, ['A']])) },
      }),
      withProps({}),
      /cannot add "stock" to the missed-events check, which must contain at most 20 consumers/,
    ],
  ])('rejects %s', (_, changes, build, message) => {
    const shop = createShop(changes)

    expect(() => [build(shop), shop.synthesize()]).toThrow(message)
  })
})

// test/rigs/hosting covers the layouts in which the handler's stack deploys last.
describe('a handler that also writes events', () => {
  interface Layout {
    readonly outbox: Stack
    readonly handler: Stack
    /** Whether the bus is in the handler's stack, which then deploys before the outbox's. */
    readonly hasBus?: boolean
    readonly waitsForOutbox?: boolean
    /** Whether the outbox's stack declares a dependency on the handler's. */
    readonly isDependency?: boolean
  }
  const addStack = ({ node, account, region }: Stack) => new Stack(node.root, 'Other', { env: { account, region } })
  const nest = (shop: Stack, id = 'Inner') => new NestedStack(shop, id)

  it.each<[string, mappingStack: 'outbox' | 'handler', (shop: Stack) => Layout]>([
    ['in a later stack', 'handler', (shop) => ({ outbox: shop, handler: addStack(shop) })],
    ['in an earlier stack', 'outbox', (shop) => ({ outbox: shop, handler: addStack(shop), hasBus: true })],
    ['in a declared dependency', 'outbox', (shop) => ({ outbox: shop, handler: addStack(shop), isDependency: true })],
    ['in a nested stack', 'handler', (shop) => ({ outbox: shop, handler: nest(shop) })],
    ['in an earlier sibling', 'outbox', (shop) => ({ outbox: nest(shop), handler: nest(shop, 'Other'), hasBus: true })],
    ['beside a nested outbox', 'handler', (shop) => ({ outbox: nest(shop), handler: shop })],
    ['that waits for the outbox', 'handler', (shop) => ({ outbox: shop, handler: shop, waitsForOutbox: true })],
  ])("%s forms no cycle, and has its mapping in the %s's stack", (_, mappingStack, arrange) => {
    const shop = otherStack()
    const layout = arrange(shop)
    const { add, outbox } = createShop(withoutDestinations, layout.outbox)
    const handler = createHandler(layout.handler, 'Stock')

    const { queue, user } = add('stock', { handler, role: 'shop_stock' })
    outbox.grantWrite(handler, user!.secret)
    if (layout.hasBus === true) {
      outbox.addDestination('bus', new EventBus(layout.handler, 'Events'))
    }
    if (layout.isDependency === true) {
      layout.outbox.addStackDependency(layout.handler)
    }
    if (layout.waitsForOutbox === true) {
      handler.node.addDependency(outbox)
    }

    // This throws if a template has a cycle.
    Template.fromStack(shop)
    const { DependsOn } = resource(Template.fromStack(layout[mappingStack]), MAPPING, 'Consumerstock')
    expect(DependsOn).toEqual([expect.stringMatching(/^Consumerstock\w+Policy/)])
    expect(Stack.of(queue)).toBe(layout.outbox)
  })
})

describe('a change that disconnects a queue', () => {
  const deploy = (consumers: Record<string, Partial<OutboxConsumerProps>>): Template => {
    const { add, synthesize } = createShop()
    for (const [name, props] of Object.entries(consumers)) {
      add(name, { inbox: false, ...props })
    }
    return synthesize()
  }
  const fifo = deploy({ stock: {} })
  const standard = deploy({ stock: { order: 'standard' } })
  const renamed = deploy({ inventory: {} })
  const none = deploy({})

  /** Returns the resources that CloudFormation leaves behind, unchanged, when it replaces one template with another. */
  const listOrphans = (before: Template, after: Template, type: string) =>
    Object.entries(before.findResources(type, { DeletionPolicy: 'Retain' })).filter(
      ([id]) => !(id in after.findResources(type)),
    )

  const age = 'ApproximateAgeOfOldestMessage'
  const visible = 'ApproximateNumberOfMessagesVisible'
  it.each<[change: string, before: Template, after: Template, queueMetrics: string[]]>([
    // `Retain` also applies if the template with the consumer is rolled back.
    ['removing a consumer', fifo, none, [age]],
    ['renaming a consumer', fifo, renamed, [age]],
    ['changing order to standard', fifo, standard, [age]],
    // A standard queue's age omits the messages that were received three times.
    ['changing order to fifo', standard, fifo, [age, visible]],
  ])('%s leaves both queues with alarms on their messages', (_, before, after, queueMetrics) => {
    const [deadLetterId, queueId, ...otherIds] = listOrphans(before, after, QUEUE).map(([id]) => id)
    const alarms = listOrphans(before, after, ALARM).map(([, { Properties }]) => Properties as Record<string, unknown>)
    const listAlarmText = (id: string | undefined) =>
      alarms.map((alarm) => JSON.stringify(alarm)).filter((text) => text.includes(`["${id}","QueueName"]`))

    expect(otherIds).toEqual([])
    expect(listAlarmText(deadLetterId)).toEqual([expect.stringContaining(visible)])
    expect(listAlarmText(queueId)).toEqual(queueMetrics.map((name): unknown => expect.stringContaining(name)))
    for (const { AlarmActions } of alarms) {
      expect(AlarmActions).toEqual(Object.keys(after.findResources('AWS::SNS::Topic')).map((Ref) => ({ Ref })))
    }
  })

  it('is reported to the new topic as missed events if the outbox moves and keeps its installation', () => {
    const deployAt = (id: string): Template => {
      const stack = otherStack()
      const outbox = new OutboxRelay(stack, id, buildOutboxProps(stack, { installation: 'shop' }))
      outbox.addConsumer('stock', { handler: createHandler(stack, 'Stock'), events: ['Placed'], role: 'shop_stock' })
      return Template.fromStack(stack)
    }

    const before = deployAt('Outbox')
    const after = deployAt('Moved')

    // An unchanged declaration keeps its start, so the check includes the events in the retained queues.
    expect(listOrphans(before, after, QUEUE)).toHaveLength(2)
    expect(readSetting(after, 'MovedMigrateFunction', migrateSettings.expectedConsumers)).toEqual(
      readSetting(before, 'OutboxMigrateFunction', migrateSettings.expectedConsumers),
    )
    expect(listAlarms(after, 'MissedEvents')).toMatchObject([
      { AlarmActions: [{ Ref: expect.stringMatching(/^MovedAlarmTopic/) as unknown }] },
    ])
  })

  it("can't be blocked, because a consumer adds no custom resource", () => {
    const listCustomTypes = (template: Template) => JSON.stringify(template).match(/"Custom::\w+"/g)

    expect(listCustomTypes(fifo)).toEqual(listCustomTypes(none))
  })

  it("reports a standard queue's unread messages only if the lag alarm doesn't", () => {
    // Two more periods than the lag threshold of 10 minutes.
    standard.hasResourceProperties(ALARM, { DatapointsToAlarm: 4, EvaluationPeriods: 5, Threshold: 0 })
    expect(JSON.stringify(standard)).toContain('IF((FILL(received, 0) == 0) AND (FILL(age, 0) <= 600), visible, 0)')
  })
})

describe('localConfig', () => {
  it.each([
    ['on-demand', 'on-demand'],
    ['drain', undefined],
  ] as const)('turns the profile %s into %s', (profile, localProfile) => {
    expect(createShop(() => ({ profile })).outbox.localConfig.profile).toBe(localProfile)
  })

  it('replaces each destination with a local one, and keeps its options', () => {
    const { add, outbox } = createShop((stack) => ({
      schema: 'shop_events',
      destinations: {
        bus: OutboxDestination.eventBus(new EventBus(stack, 'Events'), { sourceByType: { Paid: 'billing' } }),
        custom: OutboxDestination.eventBusV2(
          'arn:aws:events:eu-central-1:111122223333:event-busv2/shop/a1b2c3d4e5f6g7h8i9j0k1l2m',
        ),
        topic: OutboxDestination.topic(new Topic(stack, 'Topic', { fifo: true }), { format: 'raw' }),
        partner: OutboxDestination.webhook({ url: 'https://partner.example/hook', format: 'binary' }),
      },
      routes: [{ eventType: '*', to: 'bus' }],
    }))
    add('stock', { maxReceiveCount: 3 })

    expect(parsePartialConfig(outbox.localConfig)).toEqual({
      source: 'shop',
      schema: 'shop_events',
      destinations: {
        bus: { type: 'eventbridge', create: {}, sourceByType: { Paid: 'billing' } },
        custom: { type: 'eventbridge', create: {} },
        topic: { type: 'sns', create: { order: 'fifo' }, format: 'raw' },
        partner: { type: 'sqs', create: {}, format: 'raw' },
        stock: { type: 'sqs', create: { order: 'fifo', maxReceiveCount: 3 } },
      },
      routes: [
        { eventType: 'Placed', to: ['bus', 'stock'] },
        { eventType: '*', to: 'bus' },
      ],
      alarms: { consumers: { stock: ['Placed'] }, missedAfterSeconds: 7200 },
    })
  })
})

it("synthesis fails if a consumer's types exceed the route limit, which only the migration would report", () => {
  const routes = Array.from({ length: 999 }, (_, index) => ({ eventType: `Type${index}`, to: 'bus' }))
  const { add, synthesize } = createShop(() => ({ routes }))

  add('stock', { events: ['Placed', 'Canceled'] })

  expect(synthesize).toThrow('for a total of 2 destinations and 1001 routes. The limits are 100 and 1000.')
})
