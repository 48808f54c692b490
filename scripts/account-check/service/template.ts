// Adds a service and three consumers to the account check's stack, using the constructs as the guides do.
import assert from 'node:assert'
import { fileURLToPath } from 'node:url'
import { CfnOutput, Duration } from 'aws-cdk-lib'
import { Alarm } from 'aws-cdk-lib/aws-cloudwatch'
import type { IEventBus } from 'aws-cdk-lib/aws-events'
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import { Architecture, Runtime } from 'aws-cdk-lib/aws-lambda'
import { NodejsFunction } from 'aws-cdk-lib/aws-lambda-nodejs'
import { LogGroup } from 'aws-cdk-lib/aws-logs'
import type { IDatabaseCluster } from 'aws-cdk-lib/aws-rds'
import type { ITopic } from 'aws-cdk-lib/aws-sns'
import { Construct } from 'constructs'
import { ConsumerQueue, DataApiUser, type OutboxRelay } from '../../../lib/index.js'
import {
  CONSUMER_TIMEOUT_SECONDS,
  CONSUMER_VARIABLE,
  type DECLARED_CONSUMERS,
  DIRECT_CONSUMER,
  EVENT_TYPES,
  IDLE_TIMEOUT_SECONDS,
  ROLES,
  VISIBILITY_SECONDS,
} from './contract.js'

/** The longest request writes for 50 seconds, and the command waits 90 seconds for a response. */
const WRITER_TIMEOUT_SECONDS = 80

/** A new account might allow only ten concurrent executions, and then it can't reserve any. */
const QUEUE_PROPS = { retryDelay: Duration.seconds(VISIBILITY_SECONDS), maxConcurrency: 2 }

export interface ServiceProps {
  readonly outbox: OutboxRelay
  readonly cluster: IDatabaseCluster
  readonly bus: IEventBus
  readonly topic: ITopic
}

export function addService(stack: Construct, props: ServiceProps): void {
  const scope = new Construct(stack, 'Service')

  const writer = createFunction(scope, 'Writer', 'writer.ts', WRITER_TIMEOUT_SECONDS)
  new DataApiUser(scope, 'WriterUser', { cluster: props.cluster, role: ROLES.writer }).attachTo(writer)

  const outputs = {
    WriterFunctionName: writer.functionName,
    ...addDirectConsumer(scope, props.outbox),
    ...addSubscribers(scope, props),
  }
  for (const [name, value] of Object.entries(outputs)) {
    new CfnOutput(stack, name, { value })
  }
}

/** Returns the stack outputs for the consumer. */
function addDirectConsumer(scope: Construct, outbox: OutboxRelay): Record<string, string> {
  const { deadLetterQueue } = outbox.addConsumer(DIRECT_CONSUMER, {
    ...QUEUE_PROPS,
    handler: createConsumer(scope, DIRECT_CONSUMER),
    events: [EVENT_TYPES.direct.healthy],
    role: ROLES.direct,
    // The blocked key must outlast the checks, even if several of them time out. This is also more attempts than
    // Lambda's loop detection would allow, if it counted them.
    retryFor: Duration.hours(2),
    lagThreshold: Duration.minutes(1),
  })

  return {
    DeadLetterQueueArn: deadLetterQueue.queueArn,
    DeadLetterAlarmName: getDirectAlarmName(outbox, 'DeadLettersAlarm'),
    LagAlarmName: getDirectAlarmName(outbox, 'ConsumerLagAlarm'),
  }
}

function getDirectAlarmName(outbox: OutboxRelay, id: string): string {
  const constructs = outbox.node.findChild(`Consumer-${DIRECT_CONSUMER}`).node.findAll()
  const alarm = constructs.find(({ node }) => node.id === id)
  assert(alarm instanceof Alarm, `the consumer has no ${id}`)
  return alarm.alarmName
}

/** Adds a `ConsumerQueue` to each of the bus and the topic, and returns their stack outputs. */
function addSubscribers(scope: Construct, { outbox, cluster, bus, topic }: ServiceProps): Record<string, string> {
  // Unlike the user that `addConsumer` creates, this one times out before its function does.
  const timeout = Duration.seconds(IDLE_TIMEOUT_SECONDS)
  const user = new DataApiUser(scope, 'SubscriberUser', { cluster, role: ROLES.subscriber, inbox: true, timeout })
  const handlers = { standard: createConsumer(scope, 'standard'), fifo: createConsumer(scope, 'fifo') }
  for (const handler of Object.values(handlers)) {
    user.attachTo(handler)
  }

  const queueProps = { ...QUEUE_PROPS, alarmTopic: outbox.alarmTopic, retryFor: Duration.minutes(20) }
  const standard = new ConsumerQueue(scope, 'StandardQueue', {
    ...queueProps,
    from: bus,
    events: [EVENT_TYPES.bus.healthy, EVENT_TYPES.bus.undeclared],
    handler: handlers.standard,
  })
  new ConsumerQueue(scope, 'FifoQueue', {
    ...queueProps,
    from: topic,
    events: Object.values(EVENT_TYPES.topic),
    handler: handlers.fifo,
  })
  return { ConsumerQueueArn: standard.queue.queueArn }
}

function createConsumer(
  scope: Construct,
  name: typeof DIRECT_CONSUMER | keyof typeof DECLARED_CONSUMERS,
): NodejsFunction {
  const consumer = createFunction(scope, `Consumer-${name}`, 'consumer.ts', CONSUMER_TIMEOUT_SECONDS)
  consumer.addEnvironment(CONSUMER_VARIABLE, name)
  return consumer
}

function createFunction(scope: Construct, id: string, fileName: string, timeoutSeconds: number): NodejsFunction {
  // The CDK's default role can create log groups, so a late log line could recreate one after the deletion.
  const role = new Role(scope, `${id}Role`, { assumedBy: new ServicePrincipal('lambda.amazonaws.com') })
  const logGroup = new LogGroup(scope, `${id}Logs`)
  logGroup.grantWrite(role)

  return new NodejsFunction(scope, id, {
    entry: fileURLToPath(new URL(fileName, import.meta.url)),
    role,
    logGroup,
    runtime: Runtime.NODEJS_26_X,
    architecture: Architecture.ARM_64,
    memorySize: 512,
    timeout: Duration.seconds(timeoutSeconds),
    bundling: { minify: true, bundleAwsSDK: true },
  })
}
