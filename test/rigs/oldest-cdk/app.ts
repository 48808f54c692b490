// An app with every profile and connection. run.ts synthesizes it using the oldest and the current CDK.
import assert from 'node:assert'
import { Annotations, App, Aspects, CfnResource, Duration, Fn, Stack } from 'aws-cdk-lib'
import { SubnetType, Vpc } from 'aws-cdk-lib/aws-ec2'
import { EventBus, Match } from 'aws-cdk-lib/aws-events'
import { ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import { Key } from 'aws-cdk-lib/aws-kms'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import {
  AuroraPostgresEngineVersion,
  ClusterInstance,
  DatabaseCluster,
  DatabaseClusterEngine,
} from 'aws-cdk-lib/aws-rds'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import {
  ConsumerQueue,
  DataApiUser,
  OutboxDestination,
  OutboxRelay,
  OutboxRelayStack,
  type OutboxTarget,
  parseStackConfig,
} from 'aurora-outbox-relay/cdk'

const env = { account: '111122223333', region: 'eu-central-1' }
const arn = (service: string, name: string): string => `arn:aws:${service}:${env.region}:${env.account}:${name}`
const app = new App({ analyticsReporting: false, context: { 'aws:cdk:disable-asset-staging': true } })

// @ts-expect-error A module that this CDK lacks would turn the type into `any`.
export const notATarget: OutboxTarget = 'orders'

function createCluster(stack: Stack): DatabaseCluster {
  const vpc = new Vpc(stack, 'Vpc', {
    availabilityZones: [0, 1].map((index) => Fn.select(index, Fn.getAzs())),
    restrictDefaultSecurityGroup: false,
  })
  return new DatabaseCluster(stack, 'Database', {
    engine: DatabaseClusterEngine.auroraPostgres({ version: AuroraPostgresEngineVersion.VER_16_8 }),
    writer: ClusterInstance.serverlessV2('Writer'),
    vpc,
    vpcSubnets: { subnetType: SubnetType.PRIVATE_WITH_EGRESS },
    defaultDatabaseName: 'shop',
    enableDataApi: true,
  })
}

function createHandler(stack: Stack, id: string): LambdaFunction {
  const code = Code.fromInline('exports.handler = () => {}')
  return new LambdaFunction(stack, id, {
    runtime: Runtime.NODEJS_26_X,
    handler: 'index.handler',
    code,
    timeout: Duration.seconds(30),
  })
}

for (const profile of ['continuous', 'drain', 'on-demand'] as const) {
  for (const connection of ['data-api', 'direct', 'direct-migration'] as const) {
    const stack = new Stack(app, `${profile}-${connection}`, { env })
    const cluster = createCluster(stack)
    const [bus, topic, queue] = [
      new EventBus(stack, 'Bus'),
      new Topic(stack, 'Topic', { fifo: true }),
      new Queue(stack, 'Queue'),
    ]
    const v2 = OutboxDestination.eventBusV2(arn('events', 'event-busv2/orders/0123456789abcdefghijklmno'))
    const destinations = {
      bus,
      topic,
      queue,
      v2,
      hook: OutboxDestination.webhook({ url: 'https://example.com/events' }),
    }

    const props = {
      cluster,
      profile,
      destinations,
      routes: [{ eventType: '*', to: 'bus' }],
      canary: true,
      dashboard: true,
      alarms: { consumers: { stock: ['OrderPlaced'] } },
    }
    const outbox = new OutboxRelay(stack, 'Outbox', connection === 'data-api' ? props : { ...props, connection })
    outbox.addLagAlarm('queue', queue)
    outbox.addDeadLetterAlarm('queue', new Queue(stack, 'DeadLetters'))

    const handler = createHandler(stack, 'Stock')
    const user = new DataApiUser(stack, 'User', { cluster, role: 'shop_stock', inbox: true })
    user.attachTo(handler)
    outbox.grantWrite(handler, user.secret)
    for (const from of [bus, topic]) {
      new ConsumerQueue(stack, `From${from.node.id}`, {
        from,
        events: ['OrderPlaced'],
        handler,
        alarmTopic: outbox.alarmTopic,
      })
    }
  }
}

// An aspect encrypts every queue and topic, and the app follows the advice in the synthesis messages.
for (const keyLocation of ['same', 'earlier']) {
  const keys = keyLocation === 'earlier' ? new Stack(app, 'keys', { env }) : undefined
  const stack = new Stack(app, `key-in-${keyLocation}-stack`, { env })
  const key = new Key(keys ?? stack, 'Key')

  Aspects.of(stack).add({
    visit(construct) {
      if (
        CfnResource.isCfnResource(construct) &&
        ['AWS::SQS::Queue', 'AWS::SNS::Topic'].includes(construct.cfnResourceType)
      ) {
        construct.addPropertyOverride('KmsMasterKeyId', key.keyArn)
      }
    },
  })

  const [bus, topic] = [new EventBus(stack, 'Bus'), new Topic(stack, 'Topic')]
  const outbox = new OutboxRelay(stack, 'Outbox', {
    cluster: createCluster(stack),
    source: 'shop',
    destinations: { bus, topic },
    routes: [{ eventType: '*', to: ['bus', 'topic'] }],
    alarms: {
      email: 'on-call@example.com',
      consumers: { 'shop/stock': ['OrderPlaced'] },
      missedAfter: Duration.hours(7),
    },
  })

  const consumer = {
    events: ['OrderPlaced'],
    handler: createHandler(stack, 'Stock'),
    alarmTopic: outbox.alarmTopic,
    encryptionKey: key,
  }
  for (const from of [bus, topic]) {
    new ConsumerQueue(stack, `From${from.node.id}`, { ...consumer, from, maxReceiveCount: 6 })
  }

  key.grantEncryptDecrypt(new ServicePrincipal('cloudwatch.amazonaws.com'))
  for (const sender of [outbox.relayFunction, outbox.cleanupFunction, outbox.migrateFunction!]) {
    key.grantEncryptDecrypt(sender)
  }
}

// The limits of retryDelay and retryFor for a 30-second handler.
{
  const addConsumer = (stack: Stack, delaySeconds: number, retrySeconds: number): ConsumerQueue =>
    new ConsumerQueue(stack, 'FromBus', {
      from: new EventBus(stack, 'Bus'),
      events: ['OrderPlaced'],
      handler: createHandler(stack, 'Stock'),
      alarmTopic: new Topic(stack, 'Alarms'),
      retryDelay: Duration.seconds(delaySeconds),
      retryFor: Duration.seconds(retrySeconds),
    })

  addConsumer(new Stack(app, 'shortest-retries', { env }), 40, 270)
  addConsumer(new Stack(app, 'most-attempts', { env }), 40, 999 * 40)
  addConsumer(new Stack(app, 'longest-delay', { env }), 5400, 86_400)

  const createScratchStack = (): Stack => new Stack(new App({ autoSynth: false }))
  for (const delaySeconds of [39, 40.5, 5401]) {
    assert.throws(() => addConsumer(createScratchStack(), delaySeconds, 3600), /from 40 to 5400/)
  }
  assert.throws(() => addConsumer(createScratchStack(), 40, 269), /at least 270/)
  assert.throws(() => addConsumer(createScratchStack(), 40, 999 * 40 + 1), /SQS allows 1000 attempts/)
}

// A route cuts off a consumer, a source is misspelled, and the handler outlasts the visibility timeout.
{
  const stack = new Stack(app, 'mistakes', { env })
  const { alarmTopic } = new OutboxRelay(stack, 'Outbox', {
    cluster: createCluster(stack),
    destinations: { bus: new EventBus(stack, 'Bus', { eventBusName: 'mistakes' }), queue: new Queue(stack, 'Queue') },
    routes: [
      { eventType: 'Order*', to: 'queue' },
      { eventType: 'InvoiceSent', to: 'bus' },
      { eventType: '*', to: 'bus' },
    ],
  })

  const handler = createHandler(stack, 'Stock')
  const from = EventBus.fromEventBusName(stack, 'ImportedBus', 'mistakes')
  new ConsumerQueue(stack, 'FromBus', { from, events: ['OrderPlaced'], handler, alarmTopic })
  new ConsumerQueue(stack, 'FromOtherSource', { from, source: 'shpo', events: ['InvoiceSent'], handler, alarmTopic })

  const everyType = { events: Match.anythingBut('OutboxCanary'), handler, alarmTopic }
  new ConsumerQueue(stack, 'FromPrefix', { ...everyType, from, source: Match.prefix('shop.') })
  new ConsumerQueue(stack, 'FromTopic', { ...everyType, from: new Topic(stack, 'Topic') })

  const resource = handler.node.defaultChild as CfnResource
  resource.addPropertyOverride('Timeout', 300)

  // Each loss is refused until the app acknowledges it.
  for (const id of ['routedElsewhere:OrderPlaced', 'otherSource:InvoiceSent']) {
    assert.throws(() => stack.node.findChild('Outbox').node.validate(), new RegExp(id))
    Annotations.of(stack).acknowledgeWarning(`aurora-outbox-relay:${id}`)
  }
}

new OutboxRelayStack(app, 'from-a-file', {
  config: parseStackConfig({
    installation: 'shop',
    cluster: {
      clusterArn: arn('rds', 'cluster:shop'),
      secretArn: arn('secretsmanager', 'secret:shop-a1B2c3'),
      database: 'shop',
    },
    destinations: {
      bus: { type: 'eventbridge', create: {} },
      queue: { type: 'sqs', create: { order: 'fifo', lagThresholdSeconds: 600 } },
      topic: { type: 'sns', create: { order: 'fifo' } },
    },
    routes: [{ eventType: '*', to: ['bus', 'queue', 'topic'], onFailure: 'block' }],
    tracing: 'on',
  }),
})

app.synth()
