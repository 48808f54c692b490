import { mkdtempSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import { type App, Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { describe, expect, it, vi } from 'vitest'
import * as current from '../../lib/index.js'
import { getWarningIds } from '../infra/synthesis.js'
import { buildRelease } from '../rigs/releases/build-release.js'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'
import { createApp } from '../support/deployment/cdk-app.js'
import { latestRelease } from './support/releases.js'
import { STATEFUL_RESOURCES } from './support/stateful-resources.js'

const loadConstructs = (folder: string): typeof current =>
  createRequire(import.meta.url)(path.join(folder, 'dist/esm/lib/index.js')) as typeof current

/** 0.6.0 is the first release with `ConsumerQueue`. */
const folder = await buildRelease('b98c5c7c')
const oldest = loadConstructs(folder)
const previous = loadConstructs(await buildRelease(latestRelease))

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
      runtime: Runtime.NODEJS_26_X,
      handler: 'index.handler',
      code,
    })
    new ConsumerQueue(stack, `${id}Queue`, { from, events: ['OrderPlaced'], handler, alarmTopic })
  }
  return stack
}

function createDestinationStack(release: typeof current, app: App): Stack {
  // Later releases also enable the lag alarm, which 0.6.0 doesn't support.
  const alarm = release === oldest ? {} : { lagThresholdSeconds: 600 }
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
  const stack = new release.OutboxRelayStack(app, 'Outbox', { config })

  // In 0.6.0, the helper copies a variable that refers to the helper itself, which the current CDK rejects.
  if (release === oldest) {
    const helper = stack.node.findAll().find(({ node }) => node.path.endsWith('/Helper/Function/Resource'))
    Object.defineProperty(helper, 'environment', { set: vi.fn() })
  }
  return stack
}

/** Alarms that were removed on purpose. The changelog names their replacements. */
const REMOVED_ALARMS = /BacklogAgeAlarm/

/** Maps each logical ID to the resource's type and the values whose change would replace it. */
function getResourceIdentities(stack: Stack): Record<string, unknown[]> {
  const template = Template.fromStack(stack)
  return Object.fromEntries(
    Object.entries(REPLACING_PROPERTIES).flatMap(([type, names]) =>
      Object.entries(template.findResources(type))
        .filter(([id]) => !REMOVED_ALARMS.test(id))
        .map(([id, { Properties = {} }]) => [
          id,
          [type, ...names.map((name) => (Properties as Record<string, unknown>)[name] ?? 'unset')],
        ]),
    ),
  )
}

const newApp = (): App => createApp(mkdtempSync(path.join(scratch, 'app-')), context)

describe.each([
  ['0.6.0', oldest],
  ['the previous release', previous],
])('a CDK stack from %s', (_, released) => {
  it.each([
    ['ConsumerQueue constructs', createConsumerStack, 6],
    ['destinations that use the create option', createDestinationStack, 4],
  ])('with %s upgrades without replacing a queue, alarm, rule or subscription', (__, define, queues) => {
    const [before = {}, after] = [released, current].map((release) => getResourceIdentities(define(release, newApp())))

    expect(Object.values(before).filter(([type]) => type === 'AWS::SQS::Queue').length).toBeGreaterThanOrEqual(queues)
    expect(after).toMatchObject(before)
  })
})

function createShopStack(release: typeof current): Stack {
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
    alarms: { consumers: { stock: ['OrderPlaced'] } },
  })
  for (const id of ['First', 'Second']) {
    outbox.addDeadLetterAlarm('work', new Queue(stack, id))
  }

  const code = Code.fromInline('exports.handler = () => {}')
  const handler = new LambdaFunction(stack, 'Stock', { runtime: Runtime.NODEJS_26_X, handler: 'index.handler', code })
  new release.DataApiUser(stack, 'User', { cluster, role: 'stock', inbox: 'on' }).attachTo(handler)
  for (const from of [destinations.bus, destinations.topic]) {
    new release.ConsumerQueue(stack, `From${from.node.id}`, {
      from,
      events: ['OrderPlaced'],
      handler,
      alarmTopic: outbox.alarmTopic,
    })
  }

  outbox.addLagAlarm('bus', new Queue(stack, 'WithoutDeadLetters'))
  return stack
}

it("upgrading the previous release's constructs keeps their resources and adds no warning", () => {
  const before = createShopStack(previous)

  const after = createShopStack(current)

  expect(getResourceIdentities(after)).toMatchObject(getResourceIdentities(before))
  expect(getWarningIds(after)).toEqual([])
})
