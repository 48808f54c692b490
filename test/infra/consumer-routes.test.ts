import { Annotations, type App, CfnParameter, Duration, Fn, Stack, Stage, Validations } from 'aws-cdk-lib'
import { EventBus, Match } from 'aws-cdk-lib/aws-events'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { type IQueue, Queue } from 'aws-cdk-lib/aws-sqs'
import { StringParameter } from 'aws-cdk-lib/aws-ssm'
import type { IConstruct } from 'constructs'
import { describe, expect, it, vi } from 'vitest'
import {
  ConsumerQueue,
  type ConsumerQueueProps,
  OutboxDestination,
  OutboxRelay,
  type OutboxRelayProps,
} from '../../lib/index.js'
import type { Route } from '../../src/core/model/route.js'
import { buildOutboxProps, getSynthesisOutcome, temporaryApp } from './synthesis.js'

type Routes = Readonly<Record<string, Route['to']>>
type Shop = ReturnType<typeof createShop>

const env = { account: '111122223333', region: 'eu-central-1' }
const CUT_OFF: Routes = { 'Order*': 'billing', '*': ['bus', 'topic'] }

const createList = (stack: Stack) => new CfnParameter(stack, 'List', { type: 'CommaDelimitedList' }).valueAsList

/** Creates a stack for outboxes and their destinations, and another for a consumer. */
function createShop(scope: App | Stage = temporaryApp(), consumerScope = scope) {
  const stack = new Stack(scope, 'Shop', { env })
  const stock = new Stack(consumerScope, 'Stock', { env })
  const bus = new EventBus(stack, 'Bus', { eventBusName: 'shop' })
  const topic = new Topic(stack, 'Topic', { topicName: 'shop' })
  const destinations = { bus, topic, billing: new Queue(stack, 'Billing') }

  function addOutbox(routesByPattern: Routes, changes: Partial<OutboxRelayProps> = {}, id = 'orders') {
    const routes = Object.entries(routesByPattern).map(([eventType, to]) => ({ eventType, to }))
    return new OutboxRelay(stack, id, buildOutboxProps(stack, { schema: id, destinations, routes, ...changes }, id))
  }

  function addConsumer(props: Partial<ConsumerQueueProps> = {}, consumerStack = stock) {
    const handler = new LambdaFunction(consumerStack, 'Handler', {
      runtime: Runtime.NODEJS_26_X,
      handler: 'index.handler',
      code: Code.fromInline('exports.handler = () => {}'),
      timeout: Duration.seconds(30),
    })
    const defaults = { from: bus, events: ['OrderPlaced'], handler, alarmTopic: new Topic(consumerStack, 'Alarms') }
    return new ConsumerQueue(consumerStack, 'Queue', { ...defaults, ...props })
  }

  const getMessages = () =>
    getSynthesisOutcome(stack).filter((message) => /^refusal|routes\[|Queue (accepts|retries)/.test(message))
  const getLevels = () => getMessages().map((message) => message.split(':')[0])
  return { stack, stock, bus, topic, destinations, addOutbox, addConsumer, getMessages, getLevels }
}

describe("the check of a ConsumerQueue's routes", () => {
  it.each<[Route, string]>([
    [
      { eventType: 'OrderPlaced', to: 'billing' },
      'change that route to { eventType: "OrderPlaced", to: ["billing", "bus"] }',
    ],
    [
      { eventType: 'Order*', to: ['billing', 'topic'], onFailure: 'skip' },
      'add { eventType: "OrderPlaced", to: ["billing", "topic", "bus"], onFailure: "skip" } before that route',
    ],
  ])('refuses %j and shows how to fix it', (route, fix) => {
    const shop = createShop()
    shop.addConsumer()
    shop.addOutbox({}, { routes: [{ eventType: 'Invoice*', to: 'billing' }, route, { eventType: '*', to: 'bus' }] })

    expect(shop.getMessages()).toEqual([
      `refusal: Shop/orders: Stock/Queue subscribes to "OrderPlaced", but the first matching route, routes[1] ("${route.eventType}"), ` +
        `does not send it to "bus". Unless these events reach the consumer another way, ${fix}. To deploy anyway, call ` +
        "Annotations.of(construct).acknowledgeWarning('aurora-outbox-relay:routedElsewhere:OrderPlaced') on Shop/orders or its stack",
    ])
  })

  it.each<[string[], string, Routes]>([
    [[], 'the first route includes the bus', { OrderPlaced: ['billing', 'bus'], ...CUT_OFF }],
    [[], 'the type has no route', { 'Invoice*': 'bus' }],
    [[], 'events specify their destinations', {}],
    [['info'], 'no matching route includes the bus', { 'Invoice*': 'bus', '*': 'topic' }],
    [['refusal'], 'only the third match includes the bus', { OrderPlaced: 'billing', ...CUT_OFF }],
  ])('reports %j if %s', (levels, _, routes) => {
    const shop = createShop()
    shop.addOutbox(routes)
    shop.addConsumer()

    expect(shop.getLevels()).toEqual(levels)
  })

  it.each<[string[], string, (shop: Shop) => ConsumerQueueProps['from']]>([
    [['refusal'], 'the topic', ({ topic }) => topic],
    [['refusal'], 'the bus by name', ({ stock }) => EventBus.fromEventBusName(stock, 'From', 'shop')],
    [
      ['refusal'],
      'the bus by a reference to its name',
      ({ stock, bus }) => EventBus.fromEventBusName(stock, 'From', bus.eventBusName),
    ],
    [
      ['refusal'],
      'the topic by ARN',
      ({ stock }) => Topic.fromTopicArn(stock, 'From', 'arn:aws:sns:eu-central-1:111122223333:shop'),
    ],
    [
      [],
      "another account's topic with the same name",
      ({ stock }) => Topic.fromTopicArn(stock, 'From', 'arn:aws:sns:eu-central-1:444455556666:shop'),
    ],
    [[], 'an unrelated bus', ({ stock }) => new EventBus(stock, 'From')],
  ])('reports %j if the consumer subscribes to %s', (levels, _, getFrom) => {
    const shop = createShop()
    shop.addOutbox(CUT_OFF)
    shop.addConsumer({ from: getFrom(shop) })

    expect(shop.getLevels()).toEqual(levels)
  })

  it('distinguishes topics that have generated names', () => {
    const shop = createShop()
    const destinations = { news: new Topic(shop.stack, 'News'), audit: new Topic(shop.stack, 'Audit') }
    shop.addOutbox({ OrderPlaced: 'audit', '*': 'news' }, { destinations })
    shop.addConsumer({ from: destinations.news })

    expect(shop.getLevels()).toEqual(['refusal'])
  })

  it.each(['bus', 'importedBus', 'queue'] as const)("accepts a route to the consumer's %s under any name", (target) => {
    const shop = createShop()
    const outbox = shop.addOutbox({ OrderPlaced: 'urgent', '*': 'bus' })
    const { queue } = shop.addConsumer({}, shop.stack)
    const targets = { bus: shop.bus, importedBus: EventBus.fromEventBusName(shop.stack, 'Imported', 'shop'), queue }

    outbox.addDestination('urgent', targets[target])

    expect(shop.getMessages()).toEqual([])
  })

  it.each<[string[], string, (bus: EventBus, queue: IQueue) => OutboxDestination['settings']]>([
    [[], "the bus's name", () => ({ type: 'eventbridge', eventBusName: 'shop' })],
    [[], "a reference to the bus's name", ({ eventBusName }) => ({ type: 'eventbridge', eventBusName })],
    [[], "the queue's URL", (_, { queueUrl }) => ({ type: 'sqs', queueUrl })],
    [
      [],
      "a URL with the queue's name",
      (_, { queueName }) => ({
        type: 'sqs',
        queueUrl: `https://sqs.${env.region}.amazonaws.com/${env.account}/${queueName}`,
      }),
    ],
    [['refusal'], "another bus's name", () => ({ type: 'eventbridge', eventBusName: 'audit' })],
  ])('reports %j for a route to low-level settings with %s', (levels, _, buildSettings) => {
    const shop = createShop()
    const outbox = shop.addOutbox({ OrderPlaced: 'urgent', '*': 'bus' })
    const { queue } = shop.addConsumer({}, shop.stack)

    outbox.addDestination('urgent', OutboxDestination.fromSettings(buildSettings(shop.bus, queue)))

    expect(shop.getLevels()).toEqual(levels)
  })

  it.each<[string[], Routes, Routes]>([
    [['info'], CUT_OFF, { '*': 'bus' }],
    [['info'], CUT_OFF, {}],
    [['refusal'], CUT_OFF, { 'Invoice*': 'bus' }],
    [[], { '*': 'billing' }, { '*': 'bus' }],
  ])('reports %j for %j if another outbox has the routes %j', (levels, routes, otherRoutes) => {
    const shop = createShop()
    shop.addOutbox(routes)
    shop.addOutbox(otherRoutes, {}, 'returns')
    shop.addConsumer()

    expect(shop.getLevels()).toEqual(levels)
  })

  describe.each<[string, (stack: Stack) => string]>([
    ['a token', (stack) => new CfnParameter(stack, 'Type').valueAsString],
    ['a pending lookup', (stack) => StringParameter.valueFromLookup(stack, '/shop/type')],
  ])('with %s', (_, createValue) => {
    it('stays quiet if it is an earlier pattern', () => {
      const shop = createShop()
      shop.addOutbox({ '*.*': 'billing', [createValue(shop.stack)]: 'bus', ...CUT_OFF })
      shop.addConsumer()

      expect(shop.getMessages()).toEqual([])
    })

    it('stays quiet if it is part of the event type', () => {
      const shop = createShop()
      shop.addOutbox(CUT_OFF)
      shop.addConsumer({ events: [`Order${createValue(shop.stock)}`] })

      expect(shop.getMessages()).toEqual([])
    })
  })

  it.each<[string, (stack: Stack) => string[]]>([
    ['a matcher', () => Match.anythingBut('OutboxCanary')],
    ['a list token', createList],
  ])('stays quiet if the event types are %s', (_, createTypes) => {
    const shop = createShop()
    shop.addOutbox({ 'Order*': 'bus', '*': 'billing' })
    shop.addConsumer({ events: createTypes(shop.stock) })

    expect(shop.getMessages()).toEqual([])
  })

  it('refuses to cut off a consumer in a later stage', () => {
    const app = temporaryApp()
    const stage = new Stage(app, 'Producers')
    const shop = createShop(stage, new Stage(app, 'Consumers'))
    shop.addOutbox(CUT_OFF)
    shop.addConsumer({ from: EventBus.fromEventBusName(shop.stock, 'From', 'shop') })

    expect(() => stage.synth()).toThrow('routedElsewhere')
  })

  it('still refuses other types after one is acknowledged', () => {
    const shop = createShop()
    const outbox = shop.addOutbox(CUT_OFF)
    shop.addConsumer({ events: ['OrderPlaced', 'OrderPlacedV2'] })

    Annotations.of(outbox).acknowledgeWarning('aurora-outbox-relay:routedElsewhere:OrderPlaced')

    expect(shop.getMessages()).toEqual([expect.stringContaining('routedElsewhere:OrderPlacedV2')])
  })

  it.each<[string, (shop: Shop, outbox: OutboxRelay) => IConstruct]>([
    ['outbox', (_, outbox) => outbox],
    ['stack', ({ stack }) => stack],
  ])('accepts an acknowledgment on the %s', (_, getScope) => {
    const shop = createShop()
    const outbox = shop.addOutbox(CUT_OFF)
    shop.addConsumer()

    Annotations.of(getScope(shop, outbox)).acknowledgeWarning('aurora-outbox-relay:routedElsewhere:OrderPlaced')

    expect(shop.getMessages()).toEqual([])
  })

  it("only warns if the route's destination might be the consumer's bus", () => {
    const shop = createShop()
    const billing = EventBus.fromEventBusName(shop.stack, 'Imported', Fn.importValue('bus'))
    shop.addOutbox(CUT_OFF, { destinations: { ...shop.destinations, billing } })
    shop.addConsumer()

    expect(shop.getLevels()).toEqual(['warning'])
  })

  it.each([
    ['Orders::Events::Placed', 'Orders%3A%3AEvents%3A%3APlaced'],
    ['Order Placed [v2]', 'Order%20Placed%20%5Bv2%5D'],
    ['Orders\\Placed', 'Orders%5CPlaced'],
  ])("gives %s an ID that the CDK's Validations API accepts", (type, id) => {
    const shop = createShop()
    const outbox = shop.addOutbox(CUT_OFF)
    shop.addConsumer({ events: [type, `${type}2`] })

    Validations.of(outbox).acknowledge({ id: `aurora-outbox-relay:routedElsewhere:${id}`, reason: 'Sent directly' })

    expect(shop.getMessages()).toEqual([expect.stringContaining(`routedElsewhere:${id}2'`)])
  })
})

describe("the check of a ConsumerQueue's source", () => {
  interface Scenario {
    readonly routes?: Routes
    readonly sourceByType?: Record<string, string>
    readonly outbox?: Partial<OutboxRelayProps>
    readonly consumer: Partial<ConsumerQueueProps>
  }

  const TO_BUS: Routes = { OrderPlaced: 'bus', '*': 'bus' }
  const misspelled = { source: 'prd' }

  it('refuses a source that never matches and names both sources', () => {
    const shop = createShop()
    shop.addOutbox({ 'Order Placed': 'bus', '*': 'bus' }, { source: 'prod' })
    shop.addConsumer({ events: ['Order Placed'], source: 'prd' })

    expect(shop.getMessages()).toEqual([
      'refusal: Shop/orders: Stock/Queue accepts "Order Placed" only from ["prd"], but this outbox sends that type to "bus" with ' +
        'the source "prod". Unless the consumer expects these events from another publisher, correct its source, or ' +
        "the outbox's source or sourceByType. To deploy anyway, call " +
        "Annotations.of(construct).acknowledgeWarning('aurora-outbox-relay:otherSource:Order%20Placed') on Shop/orders or its stack",
    ])
  })

  it.each<[string[], string, Scenario]>([
    [[], 'one source matches', { consumer: { source: ['old', 'prod'] } }],
    [[], 'the default source matches', { outbox: { source: undefined }, consumer: { source: 'shop_orders' } }],
    [[], 'sourceByType matches', { sourceByType: { OrderPlaced: 'web' }, consumer: { source: 'web' } }],
    [[], 'a type is named like an object member', { consumer: { events: ['constructor'], source: 'prod' } }],
    [[], "another app's type is routed elsewhere", { routes: CUT_OFF, consumer: { source: 'shipping' } }],
    [['info'], 'only a wildcard route covers the type', { consumer: misspelled }],
    [['info'], 'there are no routes', { routes: {}, consumer: misspelled }],
    [
      ['info'],
      'only some of the sources belong to the outbox',
      { sourceByType: { InvoiceSent: 'billing' }, consumer: { source: ['billing', 'shipping'] } },
    ],
    [['refusal'], 'sourceByType names the type', { sourceByType: { OrderPlaced: 'web' }, consumer: misspelled }],
    [
      ['refusal'],
      'alarms.consumers names the type',
      { outbox: { alarms: { consumers: { stock: ['OrderPlaced'] } } }, consumer: misspelled },
    ],
    [
      ['refusal'],
      'a type is misspelled in sourceByType',
      { sourceByType: { OrderPlacd: 'web' }, consumer: { source: 'web' } },
    ],
  ])('reports %j if %s', (levels, _, { routes = { '*': 'bus' }, sourceByType, outbox, consumer }) => {
    const shop = createShop()
    const destinations = { ...shop.destinations, bus: OutboxDestination.eventBus(shop.bus, { sourceByType }) }
    shop.addOutbox(routes, { source: 'prod', destinations, ...outbox })
    shop.addConsumer(consumer)

    expect(shop.getLevels()).toEqual(levels)
  })

  it.each<[string, (shop: Shop) => Scenario]>([
    ['the source is a matcher', () => ({ consumer: { source: Match.prefix('pr') } })],
    ['one source is a token', () => ({ consumer: { source: ['old', Fn.importValue('source')] } })],
    ['the source is a list token', ({ stock }) => ({ consumer: { source: createList(stock) } })],
    ['a lookup is pending', ({ stock }) => ({ consumer: { source: StringParameter.valueFromLookup(stock, '/a') } })],
    ['the types are a list token', ({ stock }) => ({ consumer: { ...misspelled, events: createList(stock) } })],
    ['a route is a token', () => ({ routes: { [Fn.importValue('type')]: 'topic', ...TO_BUS }, consumer: misspelled })],
  ])('stays quiet if %s', (_, buildScenario) => {
    const shop = createShop()
    const { routes = TO_BUS, consumer } = buildScenario(shop)
    shop.addOutbox(routes)
    shop.addConsumer(consumer)

    expect(shop.getMessages()).toEqual([])
  })

  it('only warns if the outbox might name the type for another consumer', () => {
    const shop = createShop()
    shop.addOutbox(TO_BUS)
    shop.addConsumer({}, shop.stack)
    shop.addConsumer({ source: 'shipping' })

    expect(shop.getLevels()).toEqual(['warning'])
  })

  it("stays quiet on every outbox if one sends the type directly to the consumer's queue", () => {
    const shop = createShop()
    const { queue } = shop.addConsumer({ source: 'shipping' }, shop.stack)
    shop.addOutbox({ OrderPlaced: ['bus', 'stock'], '*': 'bus' }).addDestination('stock', queue)
    shop.addOutbox(TO_BUS, {}, 'returns')

    expect(shop.getMessages()).toEqual([])
  })

  it.each<[string[], Routes, Routes]>([
    [[], TO_BUS, TO_BUS],
    [[], TO_BUS, CUT_OFF],
    [['routedElsewhere:OrderPlaced'], CUT_OFF, TO_BUS],
  ])("reports %j if the consumer's stage has the routes %j and another stage has %j", (ids, routes, otherRoutes) => {
    const shop = createShop()
    shop.addOutbox(routes, { source: 'prod' }, 'prod')
    shop.addOutbox(otherRoutes, { source: 'dev' }, 'dev')
    shop.addConsumer({ source: 'prod' })

    expect(shop.getMessages()).toEqual(ids.map((id) => expect.stringContaining(id) as unknown))
  })
})

describe.each<[string, Routes, Partial<ConsumerQueueProps>]>([
  ['a route that cuts off a consumer', CUT_OFF, {}],
  ['a source that never matches', { OrderPlaced: 'bus' }, { source: 'returns' }],
])('%s', (_, routes, consumer) => {
  it('is only a warning if the app has an outbox from another copy of the package', async () => {
    const shop = createShop()
    shop.addOutbox(routes)
    shop.addConsumer(consumer)

    vi.resetModules()
    const copy = await import('../../lib/index.js')
    const props = buildOutboxProps(shop.stack, { source: 'returns', destinations: { bus: shop.bus } }, 'returns')
    new copy.OutboxRelay(shop.stack, 'Returns', props)

    expect(shop.getLevels()).toEqual(['warning'])
  })

  it("is only a warning if another outbox's destination might be the consumer's bus", () => {
    const shop = createShop()
    shop.addOutbox(routes)
    shop.addConsumer(consumer)

    const bus = EventBus.fromEventBusName(shop.stack, 'Imported', Fn.importValue('bus'))
    shop.addOutbox({}, { source: 'returns', destinations: { bus } }, 'returns')

    expect(shop.getLevels()).toEqual(['warning'])
  })

  it.each([
    ['warning', 'shop'],
    ['refusal', 'returns'],
  ])('is a %s if an outbox in a stack without an environment sends to the bus named %s', (level, busName) => {
    const shop = createShop()
    shop.addOutbox(routes)
    shop.addConsumer(consumer)

    const stack = new Stack(shop.stack.node.root, 'Returns')
    const bus = EventBus.fromEventBusName(stack, 'Bus', busName)
    new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { source: 'returns', destinations: { bus } }, 'returns'))

    expect(shop.getLevels()).toEqual([level])
  })
})

describe("the check of a declared consumer's retries", () => {
  const events = ['OrderPlaced', 'OrderPaid']
  const slow = { retryFor: Duration.hours(6) }

  function createDeclaredShop(queues: readonly Partial<ConsumerQueueProps>[], missedAfter?: Duration): Shop {
    const shop = createShop()
    shop.addOutbox({ '*': 'bus' }, { alarms: { consumers: { stock: events }, missedAfter } })
    for (const [index, props] of queues.entries()) {
      shop.addConsumer({ events, ...props }, new Stack(shop.stack.node.root, `Stock${index}`, { env }))
    }
    return shop
  }

  it("names the queue, the consumer and both times in the outbox's stack", () => {
    expect(createDeclaredShop([slow], Duration.hours(6)).getMessages()).toEqual([
      'info: Stock0/Queue retries for 21600 s, but alarms.missedAfter is 21600 s. If this queue feeds the consumer ' +
        '"stock", events that are still being retried count as missed. Set missedAfter to longer than the retries',
    ])
  })

  // Attempts are three minutes apart, so the 41st starts at the default missedAfter of two hours.
  it.each<[number, string, Partial<ConsumerQueueProps>[]]>([
    [0, 'the last attempt starts before missedAfter', [{ maxReceiveCount: 40 }]],
    [1, 'the last attempt starts at missedAfter', [{ maxReceiveCount: 41 }]],
    [0, 'the slow queue has more types', [{ ...slow, events: [...events, 'InvoiceSent'] }]],
    [0, 'the slow queue has fewer types', [{ ...slow, events: ['OrderPaid'] }]],
    [0, 'a quicker queue covers the types', [slow, { events: [...events, 'InvoiceSent'] }]],
    [0, 'a quicker queue has a matcher', [slow, { events: Match.prefix('Order') }]],
    [1, 'a quicker queue has another source', [slow, { source: 'dev' }]],
  ])('reports %i queues if %s', (count, _, queues) => {
    const messages = createDeclaredShop(queues).getMessages()

    expect(messages.filter((message) => message.includes('missedAfter'))).toHaveLength(count)
  })
})

it("synthesis doesn't compare a FIFO consumer's retries with missedAfter", () => {
  const shop = createShop()
  const from = new Topic(shop.stack, 'Ordered', { fifo: true })
  shop.addOutbox({ '*': 'from' }, { destinations: { from }, alarms: { consumers: { stock: ['OrderPlaced'] } } })
  shop.addConsumer({ from })

  expect(shop.getMessages()).toEqual([])
})

it('synthesis fails for a route that never applies', () => {
  const shop = createShop()
  shop.addOutbox({ 'Order*': 'bus', OrderPaid: ['bus', 'billing'], '*': 'bus' })

  expect(() => shop.getMessages()).toThrow('routes[1] never applies')
})
