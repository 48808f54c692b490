import path from 'node:path'
import { Template } from 'aws-cdk-lib/assertions'
import { beforeAll, expect, it } from 'vitest'
import * as current from '../../lib/index.js'
import { buildRelease } from '../rigs/releases/build-release.js'
import { findUndecidedBuses } from '../../src/config/file/parse.js'
import { getFunctionEnvironment, resource, getResourcesByType, temporaryApp } from './synthesis.js'

const buildConfig = (naming?: string): object => ({
  installation: 'orders',
  cluster: { create: { engineVersion: '17.9' }, database: 'orders' },
  canary: 'on',
  destinations: {
    bus: { type: 'eventbridge', create: naming === undefined ? {} : { naming } },
    queue: { type: 'sqs', create: { maxReceiveCount: 5 } },
    fifo: { type: 'sqs', create: { order: 'fifo', maxReceiveCount: 5 } },
    topic: { type: 'sns', create: { order: 'fifo' } },
  },
  routes: [{ eventType: '*', to: 'bus' }],
})

function synthesize({ OutboxRelayStack, parseStackConfig }: typeof current, config: object): Template {
  return Template.fromStack(
    new OutboxRelayStack(temporaryApp(), 'outbox-relay-orders', { config: parseStackConfig(config) }),
  )
}

let before: Template
let after: Template
beforeAll(async () => {
  const release = (await import(path.join(await buildRelease('6b76a10'), 'dist/esm/lib/index.js'))) as typeof current
  before = synthesize(release, buildConfig())
  after = synthesize(current, buildConfig('legacy'))
})

// The second column lists changed properties that CloudFormation updates in place.
it.each<[string, readonly string[]]>([
  ['AWS::Events::EventBus', []],
  ['AWS::SQS::Queue', ['MessageRetentionPeriod']],
  ['AWS::SNS::Topic', ['KmsMasterKeyId']],
  ['AWS::SecretsManager::Secret', []],
  ['AWS::Logs::LogGroup', []],
  ['AWS::RDS::DBCluster', []],
  ['AWS::RDS::DBInstance', ['AutoMinorVersionUpgrade']],
  ['AWS::RDS::DBSubnetGroup', []],
  ['AWS::EC2::VPC', []],
  ['AWS::EC2::Subnet', []],
])(
  'upgrading a stack from release 6b76a10 replaces no %s if the bus sets create.naming to "legacy"',
  (type, updated) => {
    const getImmutableProperties = (template: Template): object =>
      Object.fromEntries(
        Object.entries(getResourcesByType(template, type)).map(([id, { Properties }]) => [
          id,
          { ...Properties, ...Object.fromEntries(updated.map((name) => [name, undefined])) },
        ]),
      )

    expect(getImmutableProperties(before)).not.toEqual({})
    expect(getImmutableProperties(after)).toEqual(getImmutableProperties(before))
  },
)

it('a bus without create.naming is passed to the migration in OUTBOX_UNDECIDED_BUSES', () => {
  const [undecided, unique] = [synthesize(current, buildConfig()), synthesize(current, buildConfig('unique'))]

  expect(getResourcesByType(undecided, 'AWS::Events::EventBus')).toEqual(
    getResourcesByType(unique, 'AWS::Events::EventBus'),
  )
  expect(
    [undecided, unique, after].map(
      (template) => getFunctionEnvironment(template, 'OutboxMigrate').OUTBOX_UNDECIDED_BUSES,
    ),
  ).toEqual(['["bus"]', undefined, undefined])
  expect(
    [undefined, 'unique', 'legacy'].map((naming) => findUndecidedBuses(current.parseStackConfig(buildConfig(naming)))),
  ).toEqual([['bus'], [], []])
  for (const type of ['AWS::Lambda::Function', 'AWS::IAM::Policy']) {
    expect(resource(undecided, type, 'OutboxRelay').DependsOn).toContainEqual(expect.stringMatching(/^OutboxMigration/))
  }
})
