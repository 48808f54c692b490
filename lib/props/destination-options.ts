import { type Duration, Token } from 'aws-cdk-lib'
import type { Connections } from 'aws-cdk-lib/aws-ec2'
import type { IKey } from 'aws-cdk-lib/aws-kms'
import type { ISecret } from 'aws-cdk-lib/aws-secretsmanager'
import { z } from 'zod'
import { throwConfigError, show } from '../../src/config/problem.js'
import type { BodyFormat, MessageFormat } from '../../src/core/model/event.js'
import type { HeaderMapping, HeaderSource } from '../../src/core/model/header-source.js'
import { busProperties } from '../../src/destinations/eventbridge/options.js'
import { attributeProperties } from '../../src/destinations/shared/attribute-options.js'
import { commonProperties } from '../../src/destinations/shared/kind.js'
import { parseProps } from '../shared/unresolved-props.js'
import { duration } from './setting-props.js'

/** Options common to all destination types. */
export interface OutboxDestinationOptions {
  /**
   * The message format. `cloudevents` wraps the payload in a CloudEvents 1.0 envelope, and `raw` sends only the
   * payload.
   *
   * @default 'cloudevents'
   */
  readonly format?: MessageFormat
  /**
   * The maximum message size in bytes, from 1,024 to 1,048,576.
   *
   * @default - the queue's or topic's `MaximumMessageSize`, or the limit for the destination type
   */
  readonly maxBytes?: number
  /**
   * The request timeout in milliseconds, from 500 to 30,000. Increasing it also increases the relay function's timeout.
   *
   * @default - the outbox's `relay.requestTimeoutMs`
   */
  readonly requestTimeoutMs?: number
  /**
   * The maximum number of concurrent requests per relay, from 1 to 64.
   *
   * @default - the outbox's `relay.requestsInFlight`
   */
  readonly requestsInFlight?: number
  /**
   * The rate limit in events per second across all relays and helper relays, from 1 to 100,000.
   *
   * @default - no limit
   */
  readonly maxPerSecond?: number
  /**
   * The threshold for this destination's backlog alarm, from 1 second to 7 days. Not supported with the `on-demand`
   * profile.
   *
   * @default - the outbox's `alarms.backlogAge`
   */
  readonly backlogAge?: Duration
}

/** Options for destinations that support custom headers. */
interface HeaderOptions {
  /**
   * Additional headers or message attributes, keyed by the name that consumers see. The mapping is visible in the
   * CloudFormation template.
   *
   * @default - only the relay's built-in headers
   * @example { 'Tenant-Id': { header: 'tenant' }, kind: { column: 'aggregate_type' }, stage: { value: 'prod' } }
   */
  readonly headers?: HeaderMapping
}

/** Options for `OutboxDestination.queue` and `OutboxDestination.topic`. */
export interface QueueDestinationOptions extends OutboxDestinationOptions, HeaderOptions {
  /**
   * The source of the message group ID on a standard queue or topic. Use it to enable fair queues. FIFO queues and
   * topics always use the ordering key.
   *
   * @default - no message group
   */
  readonly messageGroupId?: HeaderSource
}

/** Options for destinations that support binary messages. */
interface BodyOptions extends Omit<OutboxDestinationOptions, 'format'>, HeaderOptions {
  /**
   * The message format. `cloudevents` wraps the payload in a CloudEvents 1.0 envelope, `raw` sends only the payload,
   * and `binary` sends the decoded bytes of a `{"base64": "..."}` payload.
   *
   * @default 'cloudevents'
   */
  readonly format?: BodyFormat
  /**
   * The content type of a `raw` or `binary` message. A webhook can also send a CloudEvent as another JSON type, such as
   * `application/json`.
   *
   * @default - `application/cloudevents+json`, `application/json` for `raw`, or `application/octet-stream` for `binary`
   */
  readonly contentType?: string
}

/** Options for Kafka records. */
interface RecordOptions {
  /**
   * Whether to include the relay's built-in headers. If `false`, records contain only the headers you specify in
   * `headers`.
   *
   * @default true
   */
  readonly ownHeaders?: boolean
  /**
   * Whether to publish a `null` payload as a tombstone (a record with no value).
   *
   * @default false
   */
  readonly tombstones?: boolean
}

/** Options for `OutboxDestination.eventBus`. */
export interface EventBusOptions extends OutboxDestinationOptions {
  /**
   * The `Source` for specific event types, such as `{ 'Invoice Sent': 'shop.billing' }`. Keys must match the event type
   * exactly. Other types use the outbox's `source`.
   *
   * @default - every event uses the outbox's `source`
   */
  readonly sourceByType?: Readonly<Record<string, string>>
}

/** Options for `OutboxDestination.eventBusV2`. */
export interface EventBusV2Options extends OutboxDestinationOptions {
  /**
   * The customer managed key that encrypts the bus. The relay can use the key only through EventBridge and only for
   * this bus.
   *
   * @default - the bus uses an AWS owned key
   */
  readonly key?: IKey
}

/** Options for brokers and webhooks. */
interface ServerOptions extends BodyOptions {
  /**
   * The secret that contains the credentials. Only its ARN appears in the template, and only the relay is granted read
   * access.
   *
   * @default - no credentials
   */
  readonly secret?: ISecret
  /**
   * The server's security groups, such as `securityGroup.connections`. The construct allows the functions to connect to
   * the server's port. Requires a VPC.
   *
   * @default - no security groups are modified
   */
  readonly connections?: Connections
}

/** Properties for `OutboxDestination.kafka`. */
export interface KafkaDestinationProps extends ServerOptions, RecordOptions {
  /** The bootstrap brokers, in the format `host:port,host:port`. */
  readonly bootstrapServers: string
  /** The name of an existing topic. */
  readonly topic: string
  /**
   * The SASL mechanism. `iam` requires `clusterArn`, and the other mechanisms require `secret`.
   *
   * @default - no SASL
   */
  readonly auth?: 'iam' | 'plain' | 'scram-sha-256' | 'scram-sha-512'
  /**
   * The ARN of the MSK cluster, for use with `auth: 'iam'`. The relay is allowed to connect to the cluster and write
   * only to the specified topic.
   *
   * @default - no MSK permissions are granted
   */
  readonly clusterArn?: string
  /**
   * Whether to connect using TLS.
   *
   * @default true
   */
  readonly tls?: boolean
}

/** Properties for `OutboxDestination.rabbitmq`. */
export interface RabbitmqDestinationProps extends ServerOptions {
  /** The broker URL, including the virtual host but no credentials, such as `amqps://host:5671/vhost`. */
  readonly url: string
  /** The name of an existing exchange. */
  readonly exchange: string
  /**
   * The routing key to use for all messages.
   *
   * @default - the event type
   */
  readonly routingKey?: string
  /**
   * Whether each message must be routed to a queue. If `false`, the broker drops unroutable messages and they count as
   * delivered.
   *
   * @default true
   */
  readonly mandatory?: boolean
  /** The secret that contains either a `username` and `password` or a client certificate. */
  readonly secret: ISecret
}

/** Properties for `OutboxDestination.webhook`. */
export interface WebhookDestinationProps extends ServerOptions {
  /** The HTTPS URL to send events to. The URL is visible in the CloudFormation template. */
  readonly url: string
  /**
   * Whether to allow an `http://` URL, which sends events and credentials unencrypted.
   *
   * @default false
   */
  readonly allowHttp?: boolean
  /**
   * Whether to use the proxy configured by the relay function's `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY` environment
   * variables.
   *
   * @default - `true` if the function's `NODE_USE_ENV_PROXY` is 1
   */
  readonly useEnvProxy?: boolean
}

/** Properties for `OutboxDestination.debezium`. */
export interface DebeziumDestinationProps extends Omit<BodyOptions, 'maxPerSecond'>, RecordOptions {
  /** The Kafka topic that the connector publishes to. */
  readonly topic: string
}

const destinationOptions = z.strictObject(commonProperties).extend({ backlogAge: duration.optional() })
const queueOptions = destinationOptions.extend(attributeProperties)
const busOptions = destinationOptions.extend({
  // Reject CDK tokens because they can't be validated, and an invalid source would stop the relay at startup.
  sourceByType: busProperties.sourceByType.refine(
    (sources) => !Token.isUnresolved(JSON.stringify(sources)),
    'must contain only event types and sources that are known at synthesis',
  ),
})

/** @throws ConfigurationError if the destination is not a CDK resource, or its options are invalid. */
export function checkTarget(
  factory: 'queue' | 'eventBus' | 'topic',
  resource: unknown,
  member: string,
  options: unknown,
): void {
  const name = `OutboxDestination.${factory}`
  if (typeof resource !== 'object' || resource === null || !(member in resource)) {
    throwConfigError(name, `expects a CDK resource with "${member}". Received: ${show(resource)}`)
  }
  parseProps(factory === 'eventBus' ? busOptions : queueOptions, options, name)
}

/** @throws ConfigurationError if the common destination options are invalid. */
export function checkOptions(factory: string, options: unknown): void {
  parseProps(destinationOptions, options, `OutboxDestination.${factory}`)
}

/**
 * Converts destination options to relay settings, which use seconds instead of a `Duration`.
 *
 * @throws ConfigurationError if `backlogAge` is out of range or `backlogAgeSeconds` is also set.
 */
export function toDestinationSettings<Options extends Pick<OutboxDestinationOptions, 'backlogAge'>>({
  backlogAge,
  ...options
}: Options): Omit<Options, 'backlogAge'> & { readonly backlogAgeSeconds?: number } {
  if (backlogAge === undefined) {
    return options
  }
  if ('backlogAgeSeconds' in options && options.backlogAgeSeconds !== undefined) {
    throwConfigError(
      'backlogAgeSeconds',
      `is ${show(options.backlogAgeSeconds)}, but backlogAge is also set. Set only backlogAge`,
    )
  }

  const backlogAgeSeconds = backlogAge.isUnresolved() ? NaN : backlogAge.toMilliseconds() / 1000
  if (commonProperties.backlogAgeSeconds.safeParse(backlogAgeSeconds).success) {
    return { ...options, backlogAgeSeconds }
  }

  const actualValue = backlogAge.isUnresolved() ? 'an unresolved token' : backlogAge.toHumanString()
  return throwConfigError(
    'backlogAge',
    `is ${actualValue}, but must be a whole number of seconds between 1 second and 7 days`,
  )
}
