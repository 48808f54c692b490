import { Duration, Resource, Stack, Token, TokenComparison } from 'aws-cdk-lib'
import type { Alarm } from 'aws-cdk-lib/aws-cloudwatch'
import { type IEventBus, Rule } from 'aws-cdk-lib/aws-events'
import { SqsQueue } from 'aws-cdk-lib/aws-events-targets'
import { EventSourceMapping, type Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import { type ITopic, SubscriptionFilter } from 'aws-cdk-lib/aws-sns'
import { SqsSubscription } from 'aws-cdk-lib/aws-sns-subscriptions'
import type { IQueue } from 'aws-cdk-lib/aws-sqs'
import { Construct } from 'constructs'
import { z } from 'zod'
import { checked } from '../../src/config/checked.js'
import { refuse, show } from '../../src/config/problem.js'
import { isV2Bus } from '../construct/bus-v2.js'
import { CreatedQueue } from '../construct/created-destinations.js'
import { functionOfCdk, topicOfCdk } from '../construct/setting-props.js'
import { alarmTopicOf } from '../monitoring/alarm-topic.js'
import { createConsumerAlarm } from '../monitoring/alarms.js'

/** The properties of `ConsumerQueue`. */
export interface ConsumerQueueProps {
  /** A classic event bus or a topic, in any stack. */
  readonly from: IEventBus | ITopic
  /** The event types to receive, as names or as the results of `defineEvent`. */
  readonly events: readonly (
    | string
    | {
        /** The event's type. */
        readonly type: string
      }
  )[]
  /** A function of the same stack that runs `sqsHandler`. */
  readonly handler: LambdaFunction
  /** The topic that is notified while there are dead letters, such as `outbox.alarmTopic`. */
  readonly alarmTopic: ITopic
  /** `fifo` keeps the order of each ordering key, and needs a FIFO topic. The default is `fifo` for such a topic. */
  readonly order?: 'fifo' | 'standard'
  /** The number of attempts after which a message becomes a dead letter, from 1 to 1000. The default is 5. */
  readonly maxReceiveCount?: number
  /** The number of batches that are handled at once, from 2 to 1000. It limits the load on the database. The default is 5. */
  readonly maxConcurrency?: number
  /** The URL of your copy of the runbook, to which the alarm links. The default is its path in the package. */
  readonly runbookUrl?: string
}

const propsSchema = z.strictObject({
  from: z.custom(
    (from) =>
      Construct.isConstruct(from) &&
      ('topicArn' in from || ('eventBusArn' in from && !isV2Bus(Reflect.get(from, 'eventBusArn')))),
    'must be a topic or a classic event bus. To consume a queue, use SqsEventSource with reportBatchItemFailures',
  ),
  events: z.array(z.unknown()).min(1, 'must name at least one event type'),
  handler: functionOfCdk,
  alarmTopic: topicOfCdk,
  order: z.enum(['fifo', 'standard']).optional(),
  maxReceiveCount: z.int().min(1).max(1000).optional(),
  maxConcurrency: z.int().min(2).max(1000).optional(),
  runbookUrl: z.string().optional(),
} satisfies Record<keyof ConsumerQueueProps, z.ZodType>)

/**
 * Brings events to a function through a queue, with a dead-letter queue and its alarm. It creates everything in its own stack.
 *
 * @example
 * new ConsumerQueue(this, 'StockQueue', { from: bus, events: [orderPlaced], handler: stock, alarmTopic: outbox.alarmTopic })
 */
export class ConsumerQueue extends Construct {
  /** The queue that the handler reads. */
  readonly queue: IQueue
  /** Holds the messages that the handler has failed `maxReceiveCount` times, and those that could not reach the queue. */
  readonly deadLetterQueue: IQueue
  /** Fires while the dead-letter queue holds a message. */
  readonly alarm: Alarm

  /** @throws ConfigurationError naming the property, the value seen and the value allowed. */
  constructor(scope: Construct, id: string, props: ConsumerQueueProps) {
    super(scope, id)
    checked(propsSchema, props, 'the properties of ConsumerQueue')
    checkPlaces(Stack.of(this), props)
    const { from, handler, maxReceiveCount = 5, maxConcurrency = 5, runbookUrl } = props
    const types = [...new Set(props.events.map(typeOf))]

    const { queue, deadLetterQueue } = new CreatedQueue(this, 'Default', {
      order: orderOf(props),
      maxReceiveCount,
      // AWS recommends six times the function's timeout. Five attempts must also outlast the three minutes for which the Data API
      // keeps the locks of a function that has crashed.
      visibilityTimeout: Duration.seconds(Math.max(60, 6 * timeoutSecondsOf(handler))),
      retention: Duration.days(14),
    })
    this.queue = queue
    this.deadLetterQueue = deadLetterQueue

    const filter =
      'topicArn' in from
        ? from.addSubscription(
            new SqsSubscription(queue, {
              rawMessageDelivery: true,
              filterPolicy: { eventType: SubscriptionFilter.stringFilter({ allowlist: types }) },
              deadLetterQueue,
            }),
          )
        : new Rule(this, 'Rule', {
            eventBus: from,
            eventPattern: { detailType: types },
            targets: [new SqsQueue(queue, { deadLetterQueue })],
          })
    // The handler deletes an event whose type it does not know, so it must be deployed before the filter lets that type through.
    if (handler.node.defaultChild !== undefined) filter.node.addDependency(handler.node.defaultChild)

    queue.grantConsumeMessages(handler)
    new EventSourceMapping(this, 'Mapping', {
      target: handler,
      eventSourceArn: queue.queueArn,
      // Without this, Lambda would delete the messages that failed.
      reportBatchItemFailures: true,
      maxConcurrency,
    })

    const topic = alarmTopicOf(this, 'AlarmTopic', { topic: props.alarmTopic })
    this.alarm = createConsumerAlarm(this, deadLetterQueue, { topic, runbookUrl })
  }
}

function typeOf(event: ConsumerQueueProps['events'][number], index: number): string {
  // A JavaScript caller may pass any value.
  const type: unknown = typeof event === 'string' ? event : (event as Partial<typeof event> | undefined)?.type
  if (typeof type === 'string' && type !== '' && !type.includes('*')) return type
  return refuse(`events[${index}]`, `must be an event type without wildcards, or a result of defineEvent. Seen: ${show(event)}`)
}

function checkPlaces(stack: Stack, { from, handler }: ConsumerQueueProps): void {
  // The function's policy names the queue, and the mapping names the function.
  if (Stack.of(handler) !== stack)
    refuse('handler', `is ${handler.node.path}, but must be in the stack ${stack.node.path}. Create the ConsumerQueue beside it`)
  if ('topicArn' in from) return
  // A rule names its bus without the account and region, so it would silently match on another bus of that name.
  for (const part of ['region', 'account'] as const)
    if (Token.compareStrings(from.env[part], stack[part]) === TokenComparison.DIFFERENT)
      refuse('from', `is a bus in ${part} ${from.env[part]}, but must be in ${stack[part]}. Forward its events to a bus there`)
}

/** SNS also delivers from a FIFO topic to a standard queue, so a wrong guess would lose the order in silence. */
function orderOf({ from, order }: ConsumerQueueProps): 'fifo' | 'standard' {
  const isTopic = 'topicArn' in from
  if (isTopic && !from.fifo && !Resource.isOwnedResource(from) && Token.isUnresolved(from.topicName))
    return order ?? refuse('order', 'is missing. The ARN of the topic is known only at deployment, so set "fifo" or "standard"')
  const isFifo = isTopic && from.fifo
  if (order === 'fifo' && !isFifo)
    refuse('order', `is "fifo", but ${from.node.path} keeps no order. Publish to a FIFO topic, and pass that as from`)
  return order ?? (isFifo ? 'fifo' : 'standard')
}

/** Lambda's default is 3 s, and its maximum 15 minutes. */
function timeoutSecondsOf({ timeout }: LambdaFunction): number {
  if (timeout === undefined) return 3
  return timeout.isUnresolved() ? 900 : timeout.toSeconds()
}
