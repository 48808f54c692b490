// Adds a service and two consumers to the account check's stack, using the constructs as the guides do.
import { fileURLToPath } from 'node:url'
import { CfnOutput, Duration } from 'aws-cdk-lib'
import type { IEventBus } from 'aws-cdk-lib/aws-events'
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import { Architecture, Runtime } from 'aws-cdk-lib/aws-lambda'
import { NodejsFunction } from 'aws-cdk-lib/aws-lambda-nodejs'
import { LogGroup } from 'aws-cdk-lib/aws-logs'
import type { IDatabaseCluster } from 'aws-cdk-lib/aws-rds'
import type { ITopic } from 'aws-cdk-lib/aws-sns'
import { Construct } from 'constructs'
import { ConsumerQueue, DataApiUser } from '../../../lib/index.js'
import {
  CONSUMER_TIMEOUT_SECONDS,
  CONSUMER_VARIABLE,
  type DECLARED_CONSUMERS,
  EVENT_TYPES,
  IDLE_TIMEOUT_SECONDS,
  ROLES,
  VISIBILITY_SECONDS,
} from './contract.js'

/** The longest request writes for 50 seconds, and the command waits 90 seconds for a response. */
const WRITER_TIMEOUT_SECONDS = 80

export interface ServiceProps {
  readonly cluster: IDatabaseCluster
  readonly bus: IEventBus
  readonly topic: ITopic
  readonly alarmTopic: ITopic
}

export function addService(stack: Construct, { cluster, bus, topic, alarmTopic }: ServiceProps): void {
  const scope = new Construct(stack, 'Service')

  const writer = createFunction(scope, 'Writer', 'writer.ts', WRITER_TIMEOUT_SECONDS)
  new DataApiUser(scope, 'WriterUser', { cluster, role: ROLES.writer }).attachTo(writer)

  const timeout = Duration.seconds(IDLE_TIMEOUT_SECONDS)
  const user = new DataApiUser(scope, 'ConsumerUser', { cluster, role: ROLES.consumer, inbox: true, timeout })
  // A new account might allow only ten concurrent executions, and then it can't reserve any.
  const queueProps = { alarmTopic, retryDelay: Duration.seconds(VISIBILITY_SECONDS), maxConcurrency: 2 }

  const standard = new ConsumerQueue(scope, 'StandardQueue', {
    ...queueProps,
    from: bus,
    events: [EVENT_TYPES.bus.healthy, EVENT_TYPES.bus.undeclared],
    handler: createConsumer(scope, 'standard', user),
    // These 21 attempts are more than Lambda's loop detection would allow, if it counted them.
    retryFor: Duration.minutes(20),
  })
  const fifo = new ConsumerQueue(scope, 'FifoQueue', {
    ...queueProps,
    from: topic,
    events: Object.values(EVENT_TYPES.topic),
    handler: createConsumer(scope, 'fifo', user),
    // The blocked key must outlast the checks, even if several of them time out.
    retryFor: Duration.hours(2),
    lagThreshold: Duration.minutes(1),
  })

  const outputs = {
    WriterFunctionName: writer.functionName,
    ConsumerQueueArn: standard.queue.queueArn,
    DeadLetterQueueArn: standard.deadLetterQueue.queueArn,
    DeadLetterAlarmName: standard.alarm.alarmName,
    LagAlarmName: fifo.lagAlarm.alarmName,
  }
  for (const [name, value] of Object.entries(outputs)) {
    new CfnOutput(stack, name, { value })
  }
}

function createConsumer(scope: Construct, name: keyof typeof DECLARED_CONSUMERS, user: DataApiUser): NodejsFunction {
  const consumer = createFunction(scope, `Consumer-${name}`, 'consumer.ts', CONSUMER_TIMEOUT_SECONDS)
  consumer.addEnvironment(CONSUMER_VARIABLE, name)
  user.attachTo(consumer)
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
    runtime: Runtime.NODEJS_24_X,
    architecture: Architecture.ARM_64,
    memorySize: 512,
    timeout: Duration.seconds(timeoutSeconds),
    bundling: { minify: true, bundleAwsSDK: true },
  })
}
