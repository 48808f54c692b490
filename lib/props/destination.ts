import { Aws } from 'aws-cdk-lib'
import type { IEventBus } from 'aws-cdk-lib/aws-events'
import { PolicyStatement } from 'aws-cdk-lib/aws-iam'
import type { IKey } from 'aws-cdk-lib/aws-kms'
import type { ITopic } from 'aws-cdk-lib/aws-sns'
import type { IQueue } from 'aws-cdk-lib/aws-sqs'
import { throwConfigError, showSetting } from '../../src/config/problem.js'
import { type Destination, getDestinationTarget } from '../../src/destinations/kinds.js'
import { checkNoMessageGroup } from '../../src/destinations/shared/attribute-options.js'
import { buildKeyPermissions } from '../shared/key-permissions.js'
import { type IEventBusRef, isV2Bus, locateV2Bus, buildV2BusPermissions } from './bus-v2.js'
import {
  toDestinationSettings,
  checkOptions,
  checkTarget,
  type DebeziumDestinationProps,
  type EventBusOptions,
  type EventBusV2Options,
  type KafkaDestinationProps,
  type QueueDestinationOptions,
  type RabbitmqDestinationProps,
  type WebhookDestinationProps,
} from './destination-options.js'
import { type BrokerNetwork, describeExternal, type ExternalDestination } from './external-destinations.js'

/** The KMS actions that a sender needs for an encrypted queue or topic. */
export const senderKeyActions = ['kms:GenerateDataKey', 'kms:Decrypt'] as const

/** Marks a destination. `instanceof` would reject one from the CommonJS build in an ES module, and vice versa. */
const DESTINATION = Symbol.for('aurora-outbox-relay.destination')

/** A queue, topic or event bus, or an `OutboxDestination`. */
export type OutboxTarget = IQueue | ITopic | IEventBus | IEventBusRef | OutboxDestination

interface DestinationProps {
  readonly settings: Destination
  readonly arn: string
  readonly region: string
  readonly statements: readonly PolicyStatement[]
  readonly resource?: IQueue | ITopic | IEventBus
  readonly key?: IKey
  readonly fifo?: boolean
  readonly bus?: IEventBus
  readonly network?: BrokerNetwork | undefined
}

/**
 * A destination and its options. If you don't need any options, you can pass a queue, topic or event bus directly to
 * the outbox.
 *
 * @example
 * new OutboxRelay(this, 'Outbox', { cluster, destinations: { orders: OutboxDestination.queue(queue, { format: 'raw' }) } })
 */
export class OutboxDestination {
  /**
   * Publishes to a standard or FIFO SQS queue. Allows the relay to describe the queue, send messages to it and use its
   * key.
   */
  static queue(queue: IQueue, options: QueueDestinationOptions = {}): OutboxDestination {
    checkTarget('queue', queue, 'queueArn', options)
    if (queue.fifo) {
      checkNoMessageGroup('OutboxDestination.queue', options)
    }

    return new OutboxDestination({
      settings: { type: 'sqs', queueUrl: queue.queueUrl, ...toDestinationSettings(options) },
      arn: queue.queueArn,
      region: queue.env.region,
      statements: [
        new PolicyStatement({ actions: ['sqs:SendMessage', 'sqs:GetQueueAttributes'], resources: [queue.queueArn] }),
        ...buildKeyPermissions(queue.encryptionMasterKey, senderKeyActions, `sqs.${queue.env.region}.amazonaws.com`),
      ],
      resource: queue,
      key: queue.encryptionMasterKey,
      fifo: queue.fifo,
    })
  }

  /**
   * Publishes to a classic EventBridge bus, which routes events using rules and doesn't preserve order. Allows the
   * relay to describe the bus and publish to it.
   */
  static eventBus(bus: IEventBus, options: EventBusOptions = {}): OutboxDestination {
    checkTarget('eventBus', bus, 'eventBusArn', options)
    if (isV2Bus(bus.eventBusArn)) {
      throwConfigError(
        'OutboxDestination.eventBus',
        'expects a classic bus, but this is a Custom Event Bus. Use OutboxDestination.eventBusV2',
      )
    }

    return new OutboxDestination({
      settings: { type: 'eventbridge', eventBusName: bus.eventBusArn, ...toDestinationSettings(options) },
      arn: bus.eventBusArn,
      region: bus.env.region,
      // PutEvents reports success for a bus that does not exist, so the relay checks for the bus first.
      statements: [
        new PolicyStatement({ actions: ['events:PutEvents', 'events:DescribeEventBus'], resources: [bus.eventBusArn] }),
      ],
      resource: bus,
      bus,
    })
  }

  /**
   * Publishes to an EventBridge Custom Event Bus, specified as a resource or an ARN. FIFO subscribers receive events
   * with the same ordering key in order.
   *
   * Allows the relay to describe the bus, publish to it and decrypt with its key for this bus only. See
   * docs/guide/custom-event-bus.md.
   */
  static eventBusV2(bus: IEventBusRef | string, { key, ...options }: EventBusV2Options = {}): OutboxDestination {
    checkOptions('eventBusV2', options)
    const { arn, region = Aws.REGION } = locateV2Bus(bus, key)
    const statements = buildV2BusPermissions(arn, region, key)
    return new OutboxDestination({
      settings: { type: 'eventbridgev2', eventBusArn: arn, ...toDestinationSettings(options) },
      arn,
      region,
      statements,
      key,
    })
  }

  /**
   * Publishes to a standard or FIFO SNS topic. Allows the relay to describe the topic, publish to it and use its key.
   */
  static topic(topic: ITopic, options: QueueDestinationOptions = {}): OutboxDestination {
    checkTarget('topic', topic, 'topicArn', options)
    if (topic.fifo) {
      checkNoMessageGroup('OutboxDestination.topic', options)
    }

    return new OutboxDestination({
      settings: { type: 'sns', topicArn: topic.topicArn, ...toDestinationSettings(options) },
      arn: topic.topicArn,
      region: topic.env.region,
      statements: [
        new PolicyStatement({ actions: ['sns:Publish', 'sns:GetTopicAttributes'], resources: [topic.topicArn] }),
        ...buildKeyPermissions(topic.masterKey, senderKeyActions, `sns.${topic.env.region}.amazonaws.com`),
      ],
      resource: topic,
      key: topic.masterKey,
      fifo: topic.fifo,
    })
  }

  /**
   * Publishes to a topic on Amazon MSK or any other Kafka cluster. Allows the relay to read the secret. With
   * `auth: 'iam'`, the relay can connect to the MSK cluster and can describe and write to the topic.
   */
  static kafka(props: KafkaDestinationProps): OutboxDestination {
    return OutboxDestination.fromExternal(describeExternal('kafka', props))
  }

  /** Publishes to an exchange on Amazon MQ or any other RabbitMQ broker. Allows the relay to read the secret. */
  static rabbitmq(props: RabbitmqDestinationProps): OutboxDestination {
    return OutboxDestination.fromExternal(describeExternal('rabbitmq', props))
  }

  /** Sends events to an HTTPS endpoint. To sign requests, specify a secret. Allows the relay to read the secret. */
  static webhook(props: WebhookDestinationProps): OutboxDestination {
    return OutboxDestination.fromExternal(describeExternal('webhook', props))
  }

  /**
   * Publishes to a Kafka topic through your Debezium connector, which reads events from the database. The relay doesn't
   * need access to Kafka or any additional permissions.
   */
  static debezium(props: DebeziumDestinationProps): OutboxDestination {
    return OutboxDestination.fromExternal(describeExternal('debezium', props))
  }

  /**
   * Creates a destination from low-level relay settings. Use it for a destination that isn't a CDK resource.
   *
   * @param statements The permissions that the relay needs for this destination. None are granted automatically.
   */
  static fromSettings(settings: Destination, statements: readonly PolicyStatement[] = []): OutboxDestination {
    return new OutboxDestination({ settings, arn: getDestinationTarget(settings), region: Aws.REGION, statements })
  }

  /**
   * Returns the destination for a queue, topic or bus. An `OutboxDestination` is returned as it is.
   *
   * @internal
   * @throws ConfigurationError if the value is not a destination.
   */
  static of(name: string, target: OutboxTarget): OutboxDestination {
    // A JavaScript caller may pass any value.
    const members: object = typeof target === 'object' && (target as unknown) !== null ? target : {}
    if (DESTINATION in members) {
      return target as OutboxDestination
    }
    if ('queueArn' in members) {
      return OutboxDestination.queue(target as IQueue)
    }
    if ('topicArn' in members) {
      return OutboxDestination.topic(target as ITopic)
    }

    const { eventBusRef } = members as Partial<IEventBusRef>
    if (isV2Bus(eventBusRef?.eventBusArn)) {
      return OutboxDestination.eventBusV2(target as IEventBusRef)
    }
    if ('eventBusArn' in members) {
      return OutboxDestination.eventBus(target as IEventBus)
    }

    throwConfigError(
      `destinations.${name}`,
      `must be a CDK queue, topic or event bus, such as Queue.fromQueueArn(this, "Queue", "<ARN>"). ` +
        `Received: ${showSetting('destinations', target)}`,
    )
  }

  // Avoid `#` members in this class. They would make the types of the two builds incompatible.
  private static fromExternal({ settings, statements, network }: ExternalDestination): OutboxDestination {
    const arn = getDestinationTarget(settings)
    return new OutboxDestination({ settings, arn, region: Aws.REGION, statements, network })
  }

  /** The destination settings that are passed to the relay. */
  readonly settings: Destination
  /** The resource's ARN, or the destination's address if it isn't a CDK resource. */
  readonly arn: string
  /** The region of the queue, topic or bus. */
  readonly region: string
  /** The policy statements for the relay's role. Statements for the destination come before those for its key. */
  readonly statements: readonly PolicyStatement[]
  /** The queue, topic or bus. */
  readonly resource: IQueue | ITopic | IEventBus | undefined
  /** The KMS key that senders need access to, if any. */
  readonly key: IKey | undefined
  /** Whether the destination is a FIFO queue or topic. */
  readonly fifo: boolean
  /** The event bus, if the destination is a classic bus. */
  readonly bus?: IEventBus | undefined
  /**
   * The broker's security groups and the ports that the construct opens for the relay.
   *
   * @hidden
   */
  readonly network: BrokerNetwork | undefined

  private constructor(props: DestinationProps) {
    Object.defineProperty(this, DESTINATION, { value: true })

    this.settings = props.settings
    this.arn = props.arn
    this.region = props.region
    this.statements = props.statements

    this.resource = props.resource
    this.key = props.key
    this.fifo = props.fifo ?? false
    this.bus = props.bus
    this.network = props.network
  }
}
