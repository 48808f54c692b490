import { CfnResource, Duration, RemovalPolicy, Stack, Stage } from 'aws-cdk-lib'
import type { Alarm } from 'aws-cdk-lib/aws-cloudwatch'
import { Policy, PolicyStatement } from 'aws-cdk-lib/aws-iam'
import type { Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import type { IQueue } from 'aws-cdk-lib/aws-sqs'
import { Construct, type IConstruct } from 'constructs'
import { z } from 'zod'
import { exactEventType } from '../../src/config/expected-consumers.js'
import { parseOrThrow } from '../../src/config/parse-or-throw.js'
import { throwConfigError } from '../../src/config/problem.js'
import { DEFAULT_TIMEOUT_SECONDS } from '../../src/config/service-user.js'
import { checkNotAlias } from '../checks/consumer-checks.js'
import type { AlarmOptions } from '../monitoring/alarm.js'
import { createUnreadQueueAlarm } from '../monitoring/alarms.js'
import type { OutboxLocation } from '../props/cluster.js'
import { getEventType } from '../props/consumer-filter.js'
import type { OutboxRelayBaseProps } from '../props/outbox-relay-props.js'
import { cdkFunctionSchema, cdkKeySchema } from '../props/setting-props.js'
import { findFinalNumber } from '../shared/final-state.js'
import { buildKeyPermissions } from '../shared/key-permissions.js'
import { getEnclosingStacks, mustDeployBefore } from '../shared/other-stacks.js'
import { checkKnownValue, parseProps } from '../shared/unresolved-props.js'
import { warn } from '../shared/warnings.js'
import { announceBatchResponses } from './batch-responses.js'
import { DataApiUser, type DataApiUserProps } from './data-api-user.js'
import type { OutboxConsumer, OutboxConsumerProps } from './outbox-consumer-props.js'
import {
  checkHandler,
  createMapping,
  createQueueAlarms,
  createQueues,
  getTimeoutSeconds,
  processingSchema,
  type Queues,
} from './queue-processing.js'

/** `sqsHandler` compares this variable with its inbox's name. */
const CONSUMER_VARIABLE = 'OUTBOX_CONSUMER'
/** The Data API ends a transaction that's idle for longer. */
const MAX_IDLE_SECONDS = 180
/** After an outage, all consumers have a backlog at once. The smallest Aurora Serverless cluster allows 90 connections. */
const CONCURRENCY = { total: 60, min: 5, max: 30 } as const

const consumeActions = [
  'sqs:ReceiveMessage',
  'sqs:DeleteMessage',
  'sqs:ChangeMessageVisibility',
  'sqs:GetQueueAttributes',
  'sqs:GetQueueUrl',
]

const propsSchema = z.strictObject({
  handler: cdkFunctionSchema,
  events: z.array(z.unknown()),
  // DataApiUser validates the role.
  role: z.string().optional(),
  inbox: z.boolean().optional(),
  ...processingSchema,
  encryptionKey: cdkKeySchema.optional(),
} satisfies Record<keyof OutboxConsumerProps, z.ZodType>)

interface Outbox {
  readonly props: OutboxRelayBaseProps
  readonly location: OutboxLocation
  readonly alarmOptions: AlarmOptions
}

/** The consumer name of each function. */
const names = new WeakMap<LambdaFunction, string>()

/**
 * The resources that `addConsumer` creates. The queues always belong to the outbox's stack. If they followed the
 * handler, moving it would replace them. See ADR 64.
 */
export class DirectConsumer extends Construct implements OutboxConsumer {
  readonly queue: IQueue
  readonly deadLetterQueue: IQueue
  readonly user: DataApiUser | undefined
  readonly types: readonly string[]
  readonly hasInbox: boolean
  readonly lagThreshold: Duration
  readonly alarms: readonly Alarm[]
  readonly #props: OutboxConsumerProps

  constructor(scope: Construct, name: string, props: OutboxConsumerProps, outbox: Outbox) {
    super(scope, `Consumer-${name}`)
    checkProps(this, props, outbox.props)
    this.#props = props
    this.types = [...new Set(props.events.map(getExactType))]
    this.hasInbox = props.inbox ?? true

    // Changing the order replaces the queues. New IDs leave the old alarms on the old queues instead of updating them.
    const { order = 'fifo' } = props
    const queueScope = new Construct(this, order)
    const queues = createQueues(queueScope, props, order, props.encryptionKey)
    this.queue = queues.queue
    this.deadLetterQueue = queues.deadLetterQueue
    this.lagThreshold = queues.lagThreshold
    this.alarms = retainWithAlarms(queueScope, queues, outbox.alarmOptions)
    checkHandler(this, this.queue, props)

    names.set(props.handler, name)
    props.handler.addEnvironment(CONSUMER_VARIABLE, name)
    this.user = props.role === undefined ? undefined : this.#createUser(props.role, outbox)
  }

  /**
   * Connects the handler to the queue. Call this in `atSynthesis`, when the order of the stacks is known.
   *
   * @param outboxResources The app's resources that the outbox references.
   */
  connect(outboxResources: readonly IConstruct[], consumerCount: number): void {
    const { handler, maxConcurrency = chooseConcurrency(handler, consumerCount) } = this.#props
    // This is the outermost stack that holds the handler, but not the outbox.
    const handlerStack = getEnclosingStacks(handler).findLast((stack) => !getEnclosingStacks(this).includes(stack))
    const isHandlerEarlier = handlerStack !== undefined && mustDeployBefore(handlerStack, this, outboxResources)

    // Stay outside both constructs. Otherwise, a dependency between the handler and the outbox would form a cycle.
    const stack = Stack.of(isHandlerEarlier ? this : handler)
    const scope = new Construct(stack, `${this.node.id}-${this.node.addr.slice(2, 10)}`)

    // Use a separate policy because the role's default policy may be in a stack that can't reference the queue.
    const policy = new Policy(scope, 'Policy', { statements: buildConsumePermissions(this.queue) })
    handler.role?.attachInlinePolicy(policy)

    const mapping = createMapping(scope, this.queue, this.#props, maxConcurrency)
    mapping.node.addDependency(policy)
    // An earlier stack can't reference the queue. Its handler then fails a whole batch, which loses nothing.
    if (!isHandlerEarlier) {
      announceBatchResponses(handler, this.queue, mapping)
    }

    // The app may have set a condition on each of its resources before these existed.
    const condition = [this.queue, handler]
      .filter((construct) => Stack.of(construct) === stack)
      .map(({ node }) => (node.defaultChild as CfnResource | undefined)?.cfnOptions.condition)
      .find((candidate) => candidate !== undefined)
    for (const resource of scope.node.findAll().filter((construct) => CfnResource.isCfnResource(construct))) {
      resource.cfnOptions.condition = condition
    }
  }

  #createUser(role: string, { props, location }: Outbox): DataApiUser {
    const { handler } = this.#props
    const handlerSeconds = getTimeoutSeconds(handler)
    if (handlerSeconds > MAX_IDLE_SECONDS && handler.timeout?.isUnresolved() !== true) {
      warn(
        this,
        'slowConsumer',
        `${handler.node.path} can run for ${handlerSeconds} s, but the Data API ends a transaction after ${MAX_IDLE_SECONDS} s without a statement. ` +
          'A handler that waits longer never commits, and repeats its calls to other services on every attempt. ' +
          'Lower its timeout, or do slow work before the transaction',
      )
    }

    const { clusterArn = '', secret, database, schema, engine } = location
    const cluster = Construct.isConstruct(props.cluster) ? props.cluster : { clusterArn, secret }
    const timeoutSeconds = Math.max(DEFAULT_TIMEOUT_SECONDS, Math.min(handlerSeconds, MAX_IDLE_SECONDS))

    // The user belongs to the handler's stack because the handler waits for it.
    const user = new DataApiUser(handler, 'ConsumerUser', {
      cluster: cluster as DataApiUserProps['cluster'],
      databaseName: database,
      schema,
      role,
      inbox: this.hasInbox,
      timeout: engine === 'mysql' ? undefined : Duration.seconds(timeoutSeconds),
      encryptionKey: props.userSecretsKey,
    })
    user.attachTo(handler)
    return user
  }
}

/**
 * Creates the queues' alarms, and retains the queues with the alarms that report abandoned messages. This includes the
 * rollback of the deployment that created them because the relay may already have delivered events.
 */
function retainWithAlarms(scope: Construct, queues: Queues, options: AlarmOptions): readonly Alarm[] {
  const { queue, deadLetterQueue } = queues
  const { deadLetters, consumerLag, consumerFailing } = createQueueAlarms(
    scope,
    { ...queues, dropped: undefined },
    options,
  )

  const retainedAlarms = [deadLetters, consumerLag]
  if (!queue.fifo) {
    retainedAlarms.push(createUnreadQueueAlarm(new Construct(scope, 'Unread'), queues, scope.node.path, options))
  }
  for (const resource of [queue, deadLetterQueue, ...retainedAlarms]) {
    resource.applyRemovalPolicy(RemovalPolicy.RETAIN)
  }

  return consumerFailing === undefined ? retainedAlarms : [...retainedAlarms, consumerFailing]
}

function buildConsumePermissions({ queueArn, encryptionMasterKey, env }: IQueue): PolicyStatement[] {
  return [
    new PolicyStatement({ actions: consumeActions, resources: [queueArn] }),
    ...buildKeyPermissions(encryptionMasterKey, ['kms:Decrypt'], `sqs.${env.region}.amazonaws.com`),
  ]
}

function chooseConcurrency(handler: LambdaFunction, consumerCount: number): number {
  const { total, min, max } = CONCURRENCY
  const share = Math.max(min, Math.min(max, Math.floor(total / consumerCount)))
  const reserved = findFinalNumber(handler.node.defaultChild, 'ReservedConcurrentExecutions') ?? Infinity
  // Lambda doesn't accept a limit below 2.
  return Math.max(2, Math.min(share, reserved))
}

function checkProps(consumer: Construct, props: OutboxConsumerProps, outbox: OutboxRelayBaseProps): void {
  checkNotAlias((props as OutboxConsumerProps | undefined)?.handler)
  parseProps(propsSchema, props, 'the properties of addConsumer')
  const { handler, role, inbox } = props

  if (outbox.schemaManagement === 'managed-elsewhere') {
    throwConfigError(
      'addConsumer',
      'needs the migration to store its routes, but the schema is managed elsewhere. Use a ConsumerQueue',
    )
  }
  if (!isInSameEnvironment(handler, consumer)) {
    throwConfigError(
      'handler',
      `is ${handler.node.path}, but must be in the outbox's stage, account and region. Use a ConsumerQueue`,
    )
  }
  if (names.has(handler)) {
    throwConfigError(
      'handler',
      `is ${handler.node.path}, which is already the consumer "${names.get(handler)}". Use one function per consumer`,
    )
  }

  if (role !== undefined && outbox.connection === 'direct') {
    throwConfigError(
      'role',
      'creates a Data API user, but connection is "direct". Give the handler its own database user, and replace role with inbox: true',
    )
  }
  if (role === undefined && inbox === undefined) {
    throwConfigError(
      'inbox',
      "is missing. Specify true if the handler uses the inbox in the outbox's database and schema, and otherwise false. " +
        'To create a database user with that inbox, specify role instead',
    )
  }
}

function isInSameEnvironment(handler: IConstruct, consumer: IConstruct): boolean {
  return Stage.of(handler) === Stage.of(consumer) && Stack.of(handler).environment === Stack.of(consumer).environment
}

/** A route would treat `?` as a wildcard, and a token's route can't be computed. */
function getExactType(event: OutboxConsumerProps['events'][number], index: number): string {
  const type = getEventType(event, index)
  checkKnownValue(`events[${index}]`, type)
  return parseOrThrow(exactEventType, type, `events[${index}]`)
}
