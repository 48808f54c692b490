import { mkdtempSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import { type App, Aspects, CfnResource, Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import { Key } from 'aws-cdk-lib/aws-kms'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { describe, expect, it } from 'vitest'
import * as current from '../../lib/index.js'
import { getWarningIds } from '../infra/synthesis.js'
import { STATEFUL_RESOURCES } from '../rigs/releases/baseline/resources.js'
import { buildRelease } from '../rigs/releases/build-release.js'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'
import { createApp } from '../support/deployment/cdk-app.js'
import { latestRelease, releasesToTest, schemaVersions, type ReleasedCommit } from './support/releases.js'

/** The first release with `ConsumerQueue`. */
const RELEASE_0_6 = 'b98c5c7c'
const RELEASE_0_7 = '3fe67de8'
const RELEASE_0_8 = 'ff4c3231'
const RELEASE_0_9 = 'bb471230'

const listReleasesSince = (first: ReleasedCommit) =>
  releasesToTest([RELEASE_0_6, RELEASE_0_7, RELEASE_0_9, latestRelease]).filter(
    (commit) => schemaVersions[commit] >= schemaVersions[first],
  )

const releases: Record<string, typeof current> = {}
for (const commit of listReleasesSince(RELEASE_0_6)) {
  const entryPoint = path.join(await buildRelease(commit), 'dist/esm/lib/index.js')
  releases[commit] = createRequire(import.meta.url)(entryPoint) as typeof current
}

const folder = await buildRelease(RELEASE_0_6)
const readJson = (file: string): object => JSON.parse(readFileSync(path.join(folder, file), 'utf8')) as object
const { context } = readJson('cdk.json') as { context: Record<string, unknown> }
const scratch = createSuiteFolder()

/** Alarms and filters must not be replaced either. A new alarm loses its state, and a new filter misses events. */
const REPLACING_PROPERTIES = {
  ...STATEFUL_RESOURCES,
  'AWS::CloudWatch::Alarm': ['AlarmName'],
  'AWS::Events::Rule': ['Name', 'EventBusName'],
  'AWS::SNS::Subscription': ['TopicArn', 'Protocol', 'Endpoint'],
  'AWS::Lambda::EventSourceMapping': ['EventSourceArn'],
}

function createConsumerStack({ ConsumerQueue }: typeof current, app: App): Stack {
  const stack = new Stack(app, 'Consumers')
  const alarmTopic = new Topic(stack, 'Alarms')
  const sources = {
    Bus: new EventBus(stack, 'Bus'),
    Topic: new Topic(stack, 'Topic'),
    Fifo: new Topic(stack, 'Fifo', { fifo: true }),
  }
  for (const [id, from] of Object.entries(sources)) {
    const code = Code.fromInline('exports.handler = () => {}')
    const handler = new LambdaFunction(stack, `${id}Handler`, {
      runtime: Runtime.NODEJS_24_X,
      handler: 'index.handler',
      code,
    })
    new ConsumerQueue(stack, `${id}Queue`, { from, events: ['OrderPlaced'], handler, alarmTopic })
  }
  return stack
}

function createDestinationStack(release: typeof current, app: App): Stack {
  // Later releases also enable the lag alarm, which 0.6.0 doesn't support.
  const alarm = release === releases[RELEASE_0_6] ? {} : { lagThresholdSeconds: 600 }
  const destinations = {
    bus: { type: 'eventbridge', create: {} },
    queue: { type: 'sqs', create: {} },
    fifo: { type: 'sqs', create: { order: 'fifo', ...alarm } },
  }
  const config = release.parseStackConfig({
    ...readJson('examples/config/existing-cluster.json'),
    destinations,
    routes: [],
  })
  return new release.OutboxRelayStack(app, 'Outbox', { config })
}

/** Maps each logical ID to the resource's type and the values whose change would replace it. */
function getResourceIdentities(stack: Stack): Record<string, unknown[]> {
  const template = Template.fromStack(stack)
  return Object.fromEntries(
    Object.entries(REPLACING_PROPERTIES).flatMap(([type, names]) =>
      Object.entries(template.findResources(type)).map(([id, { Properties = {} }]) => [
        id,
        [type, ...names.map((name) => (Properties as Record<string, unknown>)[name] ?? 'unset')],
      ]),
    ),
  )
}

const newApp = (): App => createApp(mkdtempSync(path.join(scratch, 'app-')), context)

describe.each(Object.entries(releases))('a CDK stack from release %s', (_, released) => {
  it.each([
    ['ConsumerQueue constructs', createConsumerStack, 6],
    ['destinations that use the create option', createDestinationStack, 4],
  ])('with %s upgrades without replacing a queue, alarm, rule or subscription', (__, define, queues) => {
    const [before = {}, after] = [released, current].map((release) => getResourceIdentities(define(release, newApp())))

    expect(Object.values(before).filter(([type]) => type === 'AWS::SQS::Queue').length).toBeGreaterThanOrEqual(queues)
    expect(after).toMatchObject(before)
  })
})

type Customization = (stack: Stack, outbox: current.OutboxRelay) => unknown

/**
 * Creates a stack with each condition that causes an info message: no subscriber, a secret imported by name and a
 * handler without a timeout.
 */
function createShopStack(release: typeof current, customize: Customization): Stack {
  const stack = new Stack(newApp(), 'Shop', { env: { account: '111122223333', region: 'eu-central-1' } })
  const secret = Secret.fromSecretNameV2(stack, 'Secret', 'shop/db-master')
  const cluster = { clusterArn: 'arn:aws:rds:eu-central-1:111122223333:cluster:shop', secret, database: 'shop' }
  const destinations = {
    bus: new EventBus(stack, 'Bus'),
    topic: new Topic(stack, 'Topic'),
    work: new Queue(stack, 'Work'),
  }
  const routes = [{ eventType: '*', to: Object.keys(destinations) }]

  const outbox = new release.OutboxRelay(stack, 'Outbox', {
    cluster,
    destinations,
    routes,
    canary: 'on',
    dashboard: 'on',
  })
  for (const id of ['First', 'Second']) {
    outbox.addDeadLetterAlarm('work', new Queue(stack, id))
  }

  const code = Code.fromInline('exports.handler = () => {}')
  const handler = new LambdaFunction(stack, 'Stock', { runtime: Runtime.NODEJS_24_X, handler: 'index.handler', code })
  new release.DataApiUser(stack, 'User', { cluster, role: 'stock', inbox: 'on' }).attachTo(handler)
  for (const from of [destinations.bus, destinations.topic]) {
    new release.ConsumerQueue(stack, `From${from.node.id}`, {
      from,
      events: ['OrderPlaced'],
      handler,
      alarmTopic: outbox.alarmTopic,
    })
  }

  customize(stack, outbox)
  return stack
}

function encryptAll(stack: Stack, keyArn: string): void {
  Aspects.of(stack).add({
    visit(construct) {
      if (CfnResource.isCfnResource(construct) && /::(Queue|Topic)$/.test(construct.cfnResourceType)) {
        construct.addPropertyOverride('KmsMasterKeyId', keyArn)
      }
    },
  })
}

it.each<[string, Customization, string[]]>([
  ['adds no warning with the defaults', () => undefined, []],
  [
    'adds no warning for an imported KMS key',
    (stack) => encryptAll(stack, 'arn:aws:kms:eu-central-1:111122223333:key/shop'),
    [],
  ],
  [
    'adds no warning for a KMS key whose policy allows the AWS services',
    (stack) => {
      const key = new Key(stack, 'Key')
      for (const name of ['events', 'sns', 'cloudwatch']) {
        key.grantEncryptDecrypt(new ServicePrincipal(`${name}.amazonaws.com`))
      }
      encryptAll(stack, key.keyArn)
    },
    [],
  ],
  [
    'warns about a KMS key whose policy allows no AWS services',
    (stack) => encryptAll(stack, new Key(stack, 'Key').keyArn),
    ['alarmTopicKey', 'consumerQueueKey'],
  ],
  [
    "warns about an alarm on another account's queue",
    (stack, outbox) =>
      outbox.addDeadLetterAlarm('bus', Queue.fromQueueArn(stack, 'Far', 'arn:aws:sqs:eu-central-1:444455556666:dead')),
    ['queueOutOfSight'],
  ],
])('upgrading a CDK app from 0.7.0 keeps its resources and %s', (_, customize, warnings) => {
  const [before, after] = [createShopStack(releases[RELEASE_0_7]!, customize), createShopStack(current, customize)]

  expect(getResourceIdentities(after)).toMatchObject(getResourceIdentities(before))
  const listLogicalIds = (stack: Stack) =>
    Object.keys((Template.fromStack(stack).toJSON() as { Resources: object }).Resources)
  expect(listLogicalIds(after).filter((id) => !id.includes('DroppedEventsAlarm'))).toEqual(listLogicalIds(before))
  expect(getWarningIds(before)).toEqual([])
  expect([...new Set(getWarningIds(after))].sort()).toEqual(warnings)
})

/** Omits alarm descriptions, which CloudFormation updates in place. */
function findResources(stack: Stack, type: string): unknown {
  const resources = Template.fromStack(stack).findResources(type)
  return JSON.parse(
    JSON.stringify(resources, (key, value: unknown) => (key === 'AlarmDescription' ? undefined : value)),
  )
}

it.each(listReleasesSince(RELEASE_0_8))(
  'upgrading a CDK app from %s keeps its resources without warnings',
  (commit) => {
    const customize: Customization = (stack, outbox) =>
      outbox.addLagAlarm('bus', new Queue(stack, 'WithoutDeadLetters'))
    const [before, after] = [createShopStack(releases[commit]!, customize), createShopStack(current, customize)]

    expect(getResourceIdentities(after)).toEqual(getResourceIdentities(before))
    for (const type of ['AWS::CloudWatch::Alarm', 'AWS::SQS::QueuePolicy', 'AWS::Events::Rule']) {
      expect(findResources(after, type)).toEqual(findResources(before, type))
    }
    expect(getWarningIds(after)).toEqual([])
  },
)
