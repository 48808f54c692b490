import { statSync } from 'node:fs'
import path from 'node:path'
import { Stack, Stage } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { Key } from 'aws-cdk-lib/aws-kms'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { expect, it } from 'vitest'
import { OutboxRelay } from '../../lib/index.js'
import { joinSettings } from '../../src/config/stored-settings.js'
import { manyDestinations, manyRoutes, names, resolveResources, getFunctionVariables } from './large-config.js'
import {
  getFunctionEnvironment,
  exampleStack,
  otherStack,
  buildOutboxProps,
  type Resource,
  getResourcesByType,
} from './synthesis.js'

/** The length of an ARN or URL with a long name, by resource type. */
const lengths: Readonly<Record<string, number>> = {
  '': 14,
  'AWS::KMS::Key': 80,
  'AWS::Events::EventBus': 180,
  'AWS::SNS::Topic': 180,
}
const buildPlaceholder = (id: string, type: string): string => id.padEnd(lengths[type] ?? 135, '_')
const countBytes = (value: unknown): number =>
  Buffer.byteLength(typeof value === 'string' ? value : JSON.stringify(value))

const fullConfig = {
  routes: manyRoutes(),
  cluster: { create: { engineVersion: '17.9' }, database: 'orders' },
  relays: 8,
  canary: 'on',
  dashboard: 'on',
}
const consumers = Object.fromEntries(names.slice(0, 20).map((name) => [name, ['OrderPlaced']]))
const created =
  (type: string, create = {}) =>
  (): Stack =>
    exampleStack({ ...fullConfig, alarms: { consumers }, destinations: manyDestinations(() => ({ type, create })) })

function addedOneByOne(): Stack {
  const stack = otherStack()
  const outbox = new OutboxRelay(
    stack,
    'Outbox',
    buildOutboxProps(stack, { destinations: {}, routes: manyRoutes(), dashboard: 'on' }),
  )
  for (const name of names) {
    outbox.addDestination(name, new Queue(stack, name, { encryptionMasterKey: new Key(stack, `Key-${name}`) }))
  }
  return stack
}

it.each([
  ['created queues', created('sqs', { lagThresholdSeconds: 600 }), 330],
  ['created buses', created('eventbridge'), 230],
  ['individually added queues with separate KMS keys', addedOneByOne, 210],
])('1,000 routes to 100 %s stay within AWS quotas', (_, create, alarmCount) => {
  const stack = create()
  let alarms = 0
  for (const childStack of stack.node.findAll().filter((child) => Stack.isStack(child))) {
    const template = Template.fromStack(childStack)
    const { Resources, Parameters, Outputs } = template.toJSON() as Record<string, object | undefined>
    expect(Object.keys({ ...Resources }).length).toBeLessThanOrEqual(500)
    for (const section of [Parameters, Outputs]) {
      expect(Object.keys({ ...section }).length).toBeLessThanOrEqual(200)
    }
    expect(statSync(path.join(Stage.of(childStack)!.outdir, childStack.templateFile)).size).toBeLessThan(1_000_000)
    alarms += Object.keys(getResourcesByType(template, 'AWS::CloudWatch::Alarm')).length
  }

  expect(alarms).toBe(alarmCount)

  const resources = resolveResources(Template.fromStack(stack), buildPlaceholder)
  const findResources = (type: string, prefix = ''): readonly Resource[] =>
    Object.entries(resources).flatMap(([id, resource]) =>
      resource.Type.endsWith(type) && id.startsWith(prefix) ? [resource] : [],
    )
  const getSizes = (type: string, property: string): readonly number[] =>
    findResources(type).map(({ Properties }) => countBytes(Properties[property] ?? ''))

  expect(Math.max(...getSizes('Lambda::Function', 'Environment'))).toBeLessThanOrEqual(4096)
  expect(Math.max(...getSizes('::Secret', 'SecretString'))).toBeLessThanOrEqual(65_536)
  expect(Math.max(...getSizes('IAM::Policy', 'PolicyDocument'))).toBeLessThanOrEqual(10_240)

  // That limit applies to all inline policies of a role together.
  const relayPolicies = [
    ...findResources('IAM::Policy', 'OutboxRelayRole'),
    ...findResources('IAM::Policy', 'OutboxHelper'),
  ]

  expect(countBytes(relayPolicies.map(({ Properties }) => Properties.PolicyDocument))).toBeLessThanOrEqual(10_240)
  expect(Math.max(...getSizes('IAM::ManagedPolicy', 'PolicyDocument'))).toBeLessThanOrEqual(6144)
  expect(findResources('IAM::ManagedPolicy').length).toBeLessThanOrEqual(10)
  expect(countBytes(findResources('Lambda::Permission'))).toBeLessThanOrEqual(20_480)
  // An update sends the old and the new properties in one invocation of at most 256 kB.
  expect(getSizes('OutboxMigration', 'Settings')[0]).toBeLessThan(120_000)

  const { widgets } = JSON.parse(findResources('Dashboard')[0]!.Properties.DashboardBody as string) as {
    widgets: { properties: { alarms?: unknown[]; metrics?: unknown[] } }[]
  }
  expect(widgets.flatMap(({ properties }) => properties.alarms ?? [])).toHaveLength(alarmCount)
  for (const { properties } of widgets) {
    expect(properties.alarms?.length ?? 0).toBeLessThanOrEqual(100)
    expect(properties.metrics?.length ?? 0).toBeLessThanOrEqual(500)
  }

  for (const prefix of ['OutboxRelay', 'OutboxMigrate']) {
    const arns = getFunctionVariables(findResources('Lambda::Function', prefix)[0]!).OUTBOX_SETTINGS_SECRETS!.split(' ')
    for (const arn of arns) {
      expect(JSON.stringify(findResources('Policy', prefix))).toContain(arn)
    }
    const { variables } = joinSettings(
      findResources('::Secret', prefix).map(({ Properties }) => Properties.SecretString as string),
    )
    expect(Object.keys(JSON.parse(variables.OUTBOX_DESTINATIONS!) as object)).toEqual(names)
  }
  for (const { DependsOn } of [
    ...findResources('::Secret', 'OutboxRelay'),
    ...findResources('Policy', 'OutboxRelay'),
  ]) {
    expect(DependsOn).toContainEqual(expect.stringMatching(/^OutboxMigration/))
  }
})

it('a stack with ten queues keeps its settings in environment variables and has no nested stacks', () => {
  const destinations = Object.fromEntries(
    Array.from({ length: 10 }, (_, index) => [`queue-${index}`, { type: 'sqs', create: {} }]),
  )
  const template = Template.fromStack(
    exampleStack({ ...fullConfig, destinations, routes: [{ eventType: '*', to: 'queue-0' }] }),
  )

  for (const prefix of ['OutboxRelay', 'OutboxMigrate']) {
    expect(getFunctionEnvironment(template, prefix)).toHaveProperty('OUTBOX_DESTINATIONS')
  }
  template.resourceCountIs('AWS::CloudFormation::Stack', 0)
})
