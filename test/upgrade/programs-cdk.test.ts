import { mkdtempSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { type App, Duration, Stack } from 'aws-cdk-lib'
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions'
import type { Metric } from 'aws-cdk-lib/aws-cloudwatch'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { describe, expect, it } from 'vitest'
import * as current from '../../lib/index.js'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'
import { createApp } from '../support/deployment/cdk-app.js'
import { firstRelease, loadReleased } from './programs-support.js'

const released = loadReleased('lib/index.js') as typeof current
const scratch = createSuiteFolder()
const readJson = (file: string): unknown => JSON.parse(readFileSync(path.join(firstRelease, file), 'utf8'))
const { context } = readJson('cdk.json') as { context: Record<string, unknown> }
const newApp = (): App => createApp(mkdtempSync(path.join(scratch, 'app-')), context)

/** The resources that hold data, and the properties whose change would replace them or reset a password. */
const IDENTIFYING_PROPERTIES = {
  'AWS::RDS::DBCluster': [
    'DBClusterIdentifier',
    'DatabaseName',
    'DBSubnetGroupName',
    'Engine',
    'KmsKeyId',
    'MasterUsername',
    'StorageEncrypted',
  ],
  'AWS::RDS::DBInstance': ['DBClusterIdentifier', 'DBInstanceIdentifier'],
  'AWS::RDS::DBSubnetGroup': ['DBSubnetGroupName', 'SubnetIds'],
  'AWS::SQS::Queue': ['QueueName', 'FifoQueue'],
  'AWS::SNS::Topic': ['TopicName', 'FifoTopic'],
  'AWS::Events::EventBus': ['Name'],
  'AWS::SecretsManager::Secret': ['Name', 'GenerateSecretString'],
  'AWS::Logs::LogGroup': ['LogGroupName'],
}

function getStatefulResources(stack: Stack): Record<string, unknown[]> {
  const template = Template.fromStack(stack)
  return Object.fromEntries(
    Object.entries(IDENTIFYING_PROPERTIES).flatMap(([type, names]) =>
      Object.entries(template.findResources(type)).map(([id, { Properties = {} }]) => [
        id,
        names.map((name) => (Properties as Record<string, unknown>)[name]),
      ]),
    ),
  )
}

function createStack(release: typeof current, json: unknown): current.OutboxRelayStack {
  return new release.OutboxRelayStack(newApp(), 'outbox', { config: release.parseStackConfig(json) })
}

describe('the configuration files of release 6b76a10', () => {
  it.each(readdirSync(path.join(firstRelease, 'examples/config')))(
    "%s still synthesizes with the same logical IDs for stateful resources except the canary's",
    (file) => {
      const json = readJson(`examples/config/${file}`)
      // The canary is now disabled by default, which removes its secret and log group.
      const ids = Object.keys(getStatefulResources(createStack(released, json))).filter((id) => !id.includes('Canary'))
      const stack = createStack(current, current.readStackConfig(path.join(firstRelease, 'examples/config', file)))

      expect(ids.length).toBeGreaterThan(5)
      expect(Object.keys(getStatefulResources(stack))).toEqual(expect.arrayContaining(ids))
      expect(stack.outbox).toBeInstanceOf(current.OutboxRelay)
    },
  )

  it('no stateful resource is replaced with naming: "legacy" and canary: "on"', () => {
    const minimal = readJson('examples/config/minimal.json') as current.StackConfig
    const { destinations } = readJson('examples/config/fifo-with-ordering.json') as current.StackConfig
    const json = {
      ...minimal,
      installation: 'a'.repeat(53),
      destinations: { ...destinations, ...minimal.destinations },
    }
    const events = { type: 'eventbridge', create: { naming: 'legacy' } }

    const upgraded = createStack(current, { ...json, canary: 'on', destinations: { ...destinations, events } })

    expect(getStatefulResources(upgraded)).toMatchObject(getStatefulResources(createStack(released, json)))
    Annotations.fromStack(upgraded).hasWarning(
      '*',
      Match.stringLikeRegexp('source no longer defaults to "outbox-relay"'),
    )
  })
})

describe('a CDK app written for release 6b76a10 that uses the current construct', () => {
  function createOutbox({ OutboxRelay, OutboxDestination }: typeof current): current.OutboxRelay {
    const stack = new Stack(newApp(), 'Shop')
    const outbox = new OutboxRelay(stack, 'Outbox', {
      cluster: {
        clusterArn: 'arn:aws:rds:eu-central-1:111122223333:cluster:orders',
        secret: new Secret(stack, 'Master'),
        database: 'orders',
        schema: 'billing',
        waitFor: new Queue(stack, 'Awaited'),
        minCapacity: 1,
      },
      destinations: { orders: OutboxDestination.queue(new Queue(stack, 'Orders')) },
      defaultDestination: 'rest',
      failedRetention: Duration.days(30),
      relay: { keyRows: 5, maxShards: 4, idleWaitMs: 100, releasePerSecond: 10, maxAttempts: 7 },
      alarms: { leaseLost: 2, dataApiErrors: 2, backlogAge: Duration.minutes(2) },
    })
    outbox.addDestination('rest', OutboxDestination.queue(new Queue(stack, 'Rest')))
    return outbox
  }

  it('has its deprecated props translated, with a warning for each', () => {
    const stack = Stack.of(createOutbox(current))
    const template = Template.fromStack(stack)

    template.hasResource('Custom::OutboxMigration', {
      DependsOn: Match.arrayWith([Match.stringLikeRegexp('^Awaited')]),
    })
    for (const Variables of [
      { OUTBOX_SCHEMA: 'billing', OUTBOX_MAX_ATTEMPTS: '7' },
      { OUTBOX_ROUTES: '[{"eventType":"*","to":"rest"}]' },
      { OUTBOX_FAILED_RETENTION_SECONDS: '2592000' },
    ]) {
      template.hasResourceProperties('AWS::Lambda::Function', { Environment: { Variables } })
    }

    const warnings = Annotations.fromStack(stack).findWarning('*', Match.stringLikeRegexp('relay:deprecated'))
    expect(warnings.map(({ entry }) => (entry.data as string).split(' ')[0]).sort()).toEqual([
      'alarms.dataApiErrors',
      'alarms.leaseLost',
      'cluster.minCapacity',
      'cluster.schema',
      'cluster.waitFor',
      'defaultDestination',
      'installation',
      'relay.idleWaitMs',
      'relay.keyRows',
      'relay.maxShards',
      'relay.releasePerSecond',
      'source',
    ])
  })

  it('can still use every export, member, alarm and metric', () => {
    const [before, after] = [createOutbox(released), createOutbox(current)]
    const listMembers = (object: object | null): string[] =>
      object === null
        ? []
        : [...Object.getOwnPropertyNames(object), ...listMembers(Object.getPrototypeOf(object) as object | null)]

    expect(Object.keys(current)).toEqual(expect.arrayContaining(Object.keys(released)))
    expect(listMembers(before).filter((name) => !(name in after))).toEqual([])
    for (const name of Object.keys(before.alarms)) {
      expect(after.alarms[name as keyof current.OutboxAlarms].alarmArn).toBeTypeOf('string')
    }

    const { metricCatalogue } = loadReleased('src/telemetry/metrics.js') as {
      metricCatalogue: Record<string, { byDestination: boolean }>
    }
    for (const [name, { byDestination }] of Object.entries(metricCatalogue)) {
      const metric = after.metric(name as 'Failed', byDestination ? { destination: 'orders' } : {})
      expect(metric.metricName).toBe(name === 'Published' ? 'DeliveryLatency' : name)
    }
    expect(after.metricPublished('orders', { statistic: 'Sum' })).toEqual(after.metricDelivered('orders'))

    const age: Metric = after.metricBacklogAge().with({ period: Duration.minutes(2) })
    age.createAlarm(after, 'Own', { threshold: 900, evaluationPeriods: 1 })
    const template = Template.fromStack(Stack.of(after))
    const Expression = `SELECT MAX(BacklogAge) FROM "OutboxRelay" WHERE "service" = 'shop_outbox'`
    template.hasResourceProperties('AWS::CloudWatch::Alarm', { Threshold: 900, Metrics: [{ Expression, Period: 120 }] })
    template.hasResourceProperties('AWS::CloudWatch::Alarm', { Threshold: 120, Metrics: [{ Expression, Period: 60 }] })
  })
})
