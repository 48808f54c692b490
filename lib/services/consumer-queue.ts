import { Duration, Resource, Token } from 'aws-cdk-lib'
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
import { checkAlarmTopicRegion } from '../construct/checks.js'
import { CreatedQueue } from '../construct/created-destinations.js'
import { duration, functionOfCdk, topicOfCdk } from '../construct/setting-props.js'
import { alarmTopicOf } from '../monitoring/alarm-topic.js'
import { createConsumerAlarms } from '../monitoring/alarms.js'
import { atSynthesis } from '../shared/resource-policy.js'
import { warnOfUnchosenHold } from '../shared/warnings.js'
import { checkFilterSize, checkPlaces, refuseAlias, warnOfThrottling } from './consumer-checks.js'

const RETENTION = Duration.days(14)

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
  /** A function of the same stack that runs `sqsHandler`. It cannot be an alias or a version. */
  readonly handler: LambdaFunction
  /** The topic that both alarms notify, such as `outbox.alarmTopic`. */
  readonly alarmTopic: ITopic
  /** `fifo` keeps the order of each ordering key, and needs a FIFO topic. The default is `fifo` for such a topic. */
  readonly order?: 'fifo' | 'standard'
  /**
   * The number of attempts after which a message becomes a dead letter, from 1 to 1000. The default is 5. On a FIFO queue, a
   * failing event holds its ordering key until then, and synthesis warns unless you choose a number.
   */
  readonly maxReceiveCount?: number
  /**
   * The maximum number of messages in one invocation, from 1 to 10. The default is 10, and 1 on a FIFO queue, where the messages
   * of a batch can become dead letters with a failing one of their ordering key.
   */
  readonly batchSize?: number
  /**
   * The age of the oldest message above which `lagAlarm` fires, from a minute to less than 14 days. The default is ten minutes or
   * 18 times the handler's timeout, whichever is longer.
   */
  readonly lagThreshold?: Duration
  /** The number of batches that are handled at once, from 2 to 1000. It limits the load on the database. The default is 5. */
  readonly maxConcurrency?: number
  /** The URL of your copy of the runbook, to which the alarms link. The default is its path in the package. */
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
  batchSize: z.int().min(1).max(10).optional(),
  lagThreshold: duration.optional(),
  maxConcurrency: z.int().min(2).max(1000).optional(),
  runbookUrl: z.string().optional(),
} satisfies Record<keyof ConsumerQueueProps, z.ZodType>)

/**
 * Brings events to a function through a queue, with a dead-letter queue and two alarms. It creates everything in its own stack.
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
  /** Fires while messages wait too long, because the consumer has stopped or is too slow, or a failing event holds their key. */
  readonly lagAlarm: Alarm

  /** @throws ConfigurationError naming the property, the value seen and the value allowed. */
  constructor(scope: Construct, id: string, props: ConsumerQueueProps) {
    super(scope, id)
    refuseAlias((props as ConsumerQueueProps | undefined)?.handler)
    checked(propsSchema, props, 'the properties of ConsumerQueue')
    const { from, handler, maxReceiveCount = 5, maxConcurrency = 5, runbookUrl } = props
    checkPlaces(this, from, handler)
    checkAlarmTopicRegion(this, 'alarmTopic', props.alarmTopic)
    const types = [...new Set(props.events.map(typeOf))]
    checkFilterSize(this, from, types)
    // AWS recommends six times the function's timeout. Five attempts must also outlast the three minutes for which the Data API
    // keeps the locks of a function that has crashed.
    const visibilitySeconds = Math.max(60, 6 * timeoutSecondsOf(handler))

    const { queue, deadLetterQueue } = new CreatedQueue(this, 'Default', {
      order: orderOf(props),
      maxReceiveCount,
      visibilityTimeout: Duration.seconds(visibilitySeconds),
      retention: RETENTION,
    })
    this.queue = queue
    this.deadLetterQueue = deadLetterQueue
    if (queue.fifo && props.maxReceiveCount === undefined) warnOfUnchosenHold(this, maxReceiveCount, visibilitySeconds)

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
      // On a FIFO queue, the messages behind a failing one in its batch use up their attempts without being tried.
      batchSize: props.batchSize ?? (queue.fifo ? 1 : 10),
      maxConcurrency,
    })
    atSynthesis(this, () => warnOfThrottling(this, handler))

    const topic = alarmTopicOf(this, 'AlarmTopic', { topic: props.alarmTopic })
    const lagThreshold = lagThresholdOf(props, visibilitySeconds)
    const alarms = createConsumerAlarms(this, { queue, deadLetterQueue, lagThreshold }, { topic, runbookUrl })
    this.alarm = alarms.deadLetters
    this.lagAlarm = alarms.consumerLag
  }
}

function typeOf(event: ConsumerQueueProps['events'][number], index: number): string {
  // A JavaScript caller may pass any value.
  const type: unknown = typeof event === 'string' ? event : (event as Partial<typeof event> | undefined)?.type
  if (typeof type === 'string' && type !== '' && !type.includes('*')) return type
  return refuse(`events[${index}]`, `must be an event type without wildcards, or a result of defineEvent. Seen: ${show(event)}`)
}

/** The default outlasts the first attempts of a message, so that a retry which succeeds wakes nobody. */
function lagThresholdOf({ lagThreshold }: ConsumerQueueProps, visibilitySeconds: number): Duration {
  if (lagThreshold === undefined) return Duration.seconds(Math.max(600, 3 * visibilitySeconds))
  const seconds = lagThreshold.isUnresolved() ? NaN : lagThreshold.toSeconds({ integral: false })
  if (seconds >= 60 && seconds < RETENTION.toSeconds()) return Duration.seconds(Math.round(seconds))
  const seen = lagThreshold.isUnresolved() ? 'known only at deployment' : lagThreshold.toHumanString()
  return refuse(
    'lagThreshold',
    `is ${seen}, but must be at least a minute, and less than the 14 days for which a message is kept`,
  )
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
