import { Annotations, type App, CfnParameter, Duration, Stack, Stage, Validations } from 'aws-cdk-lib'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { type IQueue, Queue } from 'aws-cdk-lib/aws-sqs'
import { StringParameter } from 'aws-cdk-lib/aws-ssm'
import { describe, expect, it } from 'vitest'
import {
  ConsumerQueue,
  type ConsumerQueueProps,
  OutboxDestination,
  OutboxRelay,
  type OutboxRelayProps,
} from '../../lib/index.js'
import type { Route } from '../../src/core/model/route.js'
import { buildOutboxProps, getSynthesisMessages, temporaryApp } from './synthesis.js'

type Routes = Readonly<Record<string, Route['to']>>
type Shop = ReturnType<typeof createShop>

const env = { account: '111122223333', region: 'eu-central-1' }
const CUT_OFF: Routes = { 'Order*': 'billing', '*': ['bus', 'topic'] }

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
      runtime: Runtime.NODEJS_24_X,
      handler: 'index.handler',
      code: Code.fromInline('exports.handler = () => {}'),
      timeout: Duration.seconds(30),
    })
    const defaults = { from: bus, events: ['OrderPlaced'], handler, alarmTopic: new Topic(consumerStack, 'Alarms') }
    return new ConsumerQueue(consumerStack, 'Queue', { ...defaults, ...props })
  }

  const getMessages = () => getSynthesisMessages(stack).filter((message) => message.includes('routes['))
  const getLevels = () => getMessages().map((message) => message.split(':')[0])
  return { stack, stock, bus, topic, addOutbox, addConsumer, getMessages, getLevels }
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
  ])("shows how to fix %j in a warning in the outbox's stack", (route, fix) => {
    const shop = createShop()
    shop.addConsumer()
    shop.addOutbox({}, { routes: [{ eventType: 'Invoice*', to: 'billing' }, route, { eventType: '*', to: 'bus' }] })

    expect(shop.getMessages()).toEqual([
      `warning: Stock/Queue subscribes to "OrderPlaced", but the first matching route, routes[1] ("${route.eventType}"), ` +
        `does not send it to "bus". Unless these events reach the consumer another way, ${fix} ` +
        '[ack: aurora-outbox-relay:routedElsewhere:OrderPlaced]',
    ])
  })

  it.each<[string[], string, Routes]>([
    [[], 'the first route includes the bus', { OrderPlaced: ['billing', 'bus'], ...CUT_OFF }],
    [[], 'the type has no route', { 'Invoice*': 'bus' }],
    [[], 'events specify their destinations', {}],
    [['info'], 'no matching route includes the bus', { 'Invoice*': 'bus', '*': 'topic' }],
    [['warning'], 'only the third match includes the bus', { OrderPlaced: 'billing', ...CUT_OFF }],
  ])('reports %j if %s', (levels, _, routes) => {
    const shop = createShop()
    shop.addOutbox(routes)
    shop.addConsumer()

    expect(shop.getLevels()).toEqual(levels)
  })

  it.each<[string[], string, (shop: Shop) => ConsumerQueueProps['from']]>([
    [['warning'], 'the topic', ({ topic }) => topic],
    [['warning'], 'the bus by name', ({ stock }) => EventBus.fromEventBusName(stock, 'From', 'shop')],
    [
      ['warning'],
      'the bus by a reference to its name',
      ({ stock, bus }) => EventBus.fromEventBusName(stock, 'From', bus.eventBusName),
    ],
    [
      ['warning'],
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

    expect(shop.getLevels()).toEqual(['warning'])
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
    [['warning'], "another bus's name", () => ({ type: 'eventbridge', eventBusName: 'audit' })],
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
    [['warning'], CUT_OFF, { 'Invoice*': 'bus' }],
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

  it('warns about a consumer in a later stage', () => {
    const app = temporaryApp()
    const stage = new Stage(app, 'Producers')
    const shop = createShop(stage, new Stage(app, 'Consumers'))
    shop.addOutbox(CUT_OFF)
    shop.addConsumer({ from: EventBus.fromEventBusName(shop.stock, 'From', 'shop') })

    const { messages } = stage.synth().getStackArtifact(shop.stack.artifactId)

    expect(messages.map(({ entry }) => entry.data)).toContainEqual(expect.stringContaining('routedElsewhere'))
  })

  it('still warns about other types after one is acknowledged', () => {
    const shop = createShop()
    const outbox = shop.addOutbox(CUT_OFF)
    shop.addConsumer({ events: ['OrderPlaced', 'OrderPlacedV2'] })

    Annotations.of(outbox).acknowledgeWarning('aurora-outbox-relay:routedElsewhere:OrderPlaced')

    expect(shop.getMessages()).toEqual([expect.stringContaining('routedElsewhere:OrderPlacedV2]')])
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

    expect(shop.getMessages()).toEqual([expect.stringContaining(`routedElsewhere:${id}2]`)])
  })
})

it('synthesis warns about a route that never applies', () => {
  const shop = createShop()
  shop.addOutbox({ 'Order*': 'bus', OrderPaid: ['bus', 'billing'], '*': 'bus' })

  expect(shop.getMessages()).toEqual([expect.stringContaining('[ack: aurora-outbox-relay:unreachableRoute]')])
})
