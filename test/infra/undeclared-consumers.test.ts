import { Annotations, Fn } from 'aws-cdk-lib'
import { EventBus, Match } from 'aws-cdk-lib/aws-events'
import { Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { describe, expect, it } from 'vitest'
import {
  ConsumerQueue,
  type ConsumerQueueProps,
  DataApiUser,
  type DataApiUserProps,
  OutboxRelay,
  type OutboxRelayProps,
} from '../../lib/index.js'
import { buildFunctionProps } from './existing-app.js'
import { buildOutboxProps, getSynthesisOutcome, otherStack } from './synthesis.js'

interface Scenario {
  readonly outbox?: Partial<OutboxRelayProps>
  /** Changes the location of the user's inbox. */
  readonly location?: { readonly clusterArn?: string; readonly database?: string }
  readonly user?: Partial<DataApiUserProps>
  readonly consumer?: Partial<ConsumerQueueProps>
}

/** Creates an outbox and an inbox consumer on its bus. */
function createShop({ outbox, location, user, consumer }: Scenario = {}) {
  const stack = otherStack()
  const bus = new EventBus(stack, 'Events')
  const props = buildOutboxProps(stack, {
    destinations: { bus, jobs: new Queue(stack, 'Jobs') },
    routes: [{ eventType: '*', to: 'bus' }],
    ...outbox,
  })
  const { alarmTopic } = new OutboxRelay(stack, 'Outbox', props)

  const handler = new LambdaFunction(stack, 'Stock', buildFunctionProps())
  const cluster = { ...props.cluster, ...location } as DataApiUserProps['cluster']
  new DataApiUser(stack, 'User', { cluster, role: 'shop_stock', inbox: true, ...user }).attachTo(handler)
  const events = ['OrderPlaced', 'OrderPaid']
  const queue = new ConsumerQueue(stack, 'StockQueue', { from: bus, events, handler, alarmTopic, ...consumer })

  const getProblems = () => getSynthesisOutcome(stack).filter((message) => !message.startsWith('info'))
  return { queue, getProblems }
}

const declare = (consumers: Record<string, string[]>): Scenario => ({ outbox: { alarms: { consumers } } })

describe('an inbox consumer behind a ConsumerQueue', () => {
  it.each<[string, Scenario]>([
    ['no consumer is declared', {}],
    ['only other types are declared', declare({ billing: ['InvoiceSent'] })],
    ['it also receives the canary', { consumer: { events: ['OrderPlaced', 'OutboxCanary', 'OrderPaid'] } }],
  ])('is refused with the line to add if %s', (_, scenario) => {
    expect(createShop(scenario).getProblems()).toEqual([
      expect.stringMatching(
        /^refusal: shop\/StockQueue: .* Add "<name>": \["OrderPlaced", "OrderPaid"\] to alarms.consumers of shop\/Outbox,/,
      ),
    ])
  })

  it.each<[string, Scenario]>([
    ['its source is a matcher', { consumer: { source: Match.prefix('warehouse.') } }],
    ["a route's pattern is a token", { outbox: { routes: [{ eventType: Fn.importValue('type'), to: 'bus' }] } }],
  ])('only gets a warning if %s', (_, scenario) => {
    expect(createShop(scenario).getProblems()).toEqual([expect.stringMatching(/^warning: .*undeclaredConsumer/)])
  })

  it.each<[string, Scenario]>([
    ['one of its types is declared', declare({ stock: ['OrderPlaced'] })],
    ['its user has no inbox', { user: { inbox: false } }],
    ['its inbox is in another schema', { user: { schema: 'stock' } }],
    ['its inbox is in another database', { location: { database: 'stock' } }],
    [
      'its inbox is in another cluster',
      { location: { clusterArn: 'arn:aws:rds:eu-central-1:111122223333:cluster:a' } },
    ],
    ['its types are a matcher', { consumer: { events: Match.prefix('Order') } }],
    ['its type is a token', { consumer: { events: [Fn.importValue('type')] } }],
    ["it accepts only another app's source", { consumer: { source: 'warehouse' } }],
    ['its types are routed to another destination', { outbox: { routes: [{ eventType: '*', to: 'jobs' }] } }],
    [
      'the monitor already checks its limit of 20 consumers',
      declare(Object.fromEntries(Array.from({ length: 20 }, (__, index) => [`billing${index}`, ['InvoiceSent']]))),
    ],
  ])('is accepted if %s', (_, scenario) => {
    expect(createShop(scenario).getProblems()).toEqual([])
  })

  it('is accepted if the refusal is acknowledged on its ConsumerQueue', () => {
    const { queue, getProblems } = createShop()

    Annotations.of(queue).acknowledgeWarning('aurora-outbox-relay:undeclaredConsumer')

    expect(getProblems()).toEqual([])
  })
})
