// Props that come from CloudFormation parameters. test/rigs/hosting covers the ones that accept tokens.
import { Aws, CfnParameter, Duration, type Stack } from 'aws-cdk-lib'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Function as LambdaFunction } from 'aws-cdk-lib/aws-lambda'
import { Topic } from 'aws-cdk-lib/aws-sns'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { beforeEach, expect, it } from 'vitest'
import { ConsumerQueue, OutboxDestination, OutboxRelay } from '../../lib/index.js'
import { buildFunctionProps } from './existing-app.js'
import { buildOutboxProps, otherStack } from './synthesis.js'

let stack: Stack
beforeEach(() => {
  stack = otherStack()
})

const text = () => new CfnParameter(stack, 'Text').valueAsString
const list = () => new CfnParameter(stack, 'List', { type: 'CommaDelimitedList' }).valueAsList
const number = () => new CfnParameter(stack, 'Number', { type: 'Number' }).valueAsNumber

const addOutbox = (props: object) => new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, props))
const addQueue = (options: object) => OutboxDestination.queue(new Queue(stack, 'Queue'), options)
const addWebhook = (props: object) => OutboxDestination.webhook({ url: 'https://example.com', ...props })
const addConsumer = (props: object) =>
  new ConsumerQueue(stack, 'Stock', {
    from: new EventBus(stack, 'Bus'),
    events: ['OrderPlaced'],
    handler: new LambdaFunction(stack, 'Handler', buildFunctionProps()),
    alarmTopic: new Topic(stack, 'Alarms'),
    ...props,
  })

it.each<[string, () => unknown]>([
  ['installation', () => addOutbox({ installation: `shop_${text()}` })],
  ['profile', () => addOutbox({ profile: text() })],
  ['routes[0].to', () => addOutbox({ routes: [{ eventType: '*', to: text() }] })],
  ['routes[0].to[0]', () => addOutbox({ routes: [{ eventType: '*', to: list() }] })],
  ['tick', () => addOutbox({ tick: Duration.minutes(number()) })],
  ['relays', () => addOutbox({ relays: number() })],
  ['reservedConcurrency', () => addOutbox({ reservedConcurrency: number() })],
  ['canaryInterval', () => addOutbox({ canary: true, canaryInterval: Duration.minutes(number()) })],
  ['retention', () => addOutbox({ retention: Duration.days(number()) })],
  ['failedRetention', () => addOutbox({ failedRetention: Duration.seconds(number()) })],
  ['relay.claimRows', () => addOutbox({ relay: { claimRows: number() } })],
  ['alarms.backlogAge', () => addOutbox({ alarms: { backlogAge: Duration.seconds(number()) } })],
  ['maxPerSecond', () => addQueue({ maxPerSecond: number() })],
  ['headers.stage.column', () => addQueue({ headers: { stage: { column: text() } } })],
  ['format', () => addWebhook({ format: text() })],
  ['batchSize', () => addConsumer({ batchSize: number() })],
])('reports that %s is a token', (setting, build) => {
  expect(build).toThrow(`${setting} is an unresolved token. Specify a value that is known at synthesis`)
})

it.each<[string, () => unknown]>([
  ['destination', () => addOutbox({ destinations: { [text()]: new Queue(stack, 'Queue') } })],
  ['consumer', () => addOutbox({ alarms: { consumers: { [text()]: ['OrderPlaced'] } } })],
])("reports that a %s's name is a token", (_, build) => {
  expect(build).toThrow('has an unresolved token as its name')
})

it.each<[string, () => unknown]>([
  ['alarms.topic must be a topic', () => addOutbox({ alarms: { topic: text() } })],
  ['batchSize must be a number', () => addConsumer({ batchSize: text() })],
  ['url must be', () => addWebhook({ url: `ftp://hooks.${Aws.REGION}.example.com` })],
])('still reports "%s" because a literal value would also be wrong', (message, build) => {
  expect(build).toThrow(message)
})
