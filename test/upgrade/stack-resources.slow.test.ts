import { mkdtempSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { rm } from 'node:fs/promises'
import { type App, Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { afterAll, expect, it } from 'vitest'
import * as current from '../../lib/index.js'
import { STATEFUL_RESOURCES } from '../rigs/releases/baseline/resources.js'
import { buildRelease } from '../rigs/releases/build-release.js'
import { createApp } from '../support/deployment/cdk-app.js'

/** 0.6.0 is the first release with `ConsumerQueue`. */
const folder = await buildRelease('b98c5c7c')
const released = createRequire(import.meta.url)(path.join(folder, 'dist/esm/lib/index.js')) as typeof current
const readJson = (file: string): object => JSON.parse(readFileSync(path.join(folder, file), 'utf8')) as object
const { context } = readJson('cdk.json') as { context: Record<string, unknown> }
const scratch = mkdtempSync(path.join(tmpdir(), 'outbox-stack-resources-'))
afterAll(() => rm(scratch, { recursive: true, force: true }))

/** Besides the resources with data, these must stay: a new alarm forgets its state, and a new filter misses events. */
const REPLACING_PROPERTIES = {
  ...STATEFUL_RESOURCES,
  'AWS::CloudWatch::Alarm': ['AlarmName'],
  'AWS::Events::Rule': ['Name', 'EventBusName'],
  'AWS::SNS::Subscription': ['TopicArn', 'Protocol', 'Endpoint'],
  'AWS::Lambda::EventSourceMapping': ['EventSourceArn'],
}

function consumers({ ConsumerQueue }: typeof current, app: App): Stack {
  const stack = new Stack(app, 'Consumers')
  const alarmTopic = new Topic(stack, 'Alarms')
  const sources = {
    Bus: new EventBus(stack, 'Bus'),
    Topic: new Topic(stack, 'Topic'),
    Fifo: new Topic(stack, 'Fifo', { fifo: true }),
  }
  for (const [id, from] of Object.entries(sources)) {
    const code = Code.fromInline('exports.handler = () => {}')
    const handler = new LambdaFunction(stack, `${id}Handler`, { runtime: Runtime.NODEJS_24_X, handler: 'index.handler', code })
    new ConsumerQueue(stack, `${id}Queue`, { from, events: ['OrderPlaced'], handler, alarmTopic })
  }
  return stack
}

function createdDestinations(release: typeof current, app: App): Stack {
  // The upgrade also asks for the alarm that 0.6.0 lacks.
  const alarm = release === current ? { lagThresholdSeconds: 600 } : {}
  const destinations = {
    bus: { type: 'eventbridge', create: {} },
    queue: { type: 'sqs', create: {} },
    fifo: { type: 'sqs', create: { order: 'fifo', ...alarm } },
  }
  const config = release.parseStackConfig({ ...readJson('examples/config/existing-cluster.json'), destinations, routes: [] })
  return new release.OutboxRelayStack(app, 'Outbox', { config })
}

/** Maps each logical id to the resource's type and the values whose change would replace it. */
function identitiesOf(stack: Stack): Record<string, unknown[]> {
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

it.each([
  ['consumers', consumers, 6],
  ['created destinations', createdDestinations, 4],
])('a stack of 0.6.0 with %s upgrades without replacing a queue, an alarm or a filter', (_, define, queues) => {
  const [before = {}, after] = [released, current].map((release) =>
    identitiesOf(define(release, createApp(mkdtempSync(path.join(scratch, 'app-')), context))),
  )
  expect(Object.values(before).filter(([type]) => type === 'AWS::SQS::Queue').length).toBeGreaterThanOrEqual(queues)
  expect(after).toMatchObject(before)
})
