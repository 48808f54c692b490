import { Match, type Template } from 'aws-cdk-lib/assertions'
import { describe, expect, it } from 'vitest'
import { exampleConfig, exampleTemplate, resource, getResourcesByType } from './synthesis.js'

describe("the stack's configuration", () => {
  it('sets the number of relays and their reserved concurrency', () => {
    const template = exampleTemplate({ relays: 3, reservedConcurrency: 6 })
    const schedules = Object.keys(getResourcesByType(template, 'AWS::Scheduler::Schedule'))

    expect(schedules.filter((id) => id.startsWith('OutboxRelaySchedule'))).toHaveLength(3)
    expect(
      resource(template, 'AWS::Lambda::Function', 'OutboxRelayFunction').Properties.ReservedConcurrentExecutions,
    ).toBe(6)
  })

  it('enables X-Ray for every function if tracing is "on"', () => {
    const functions = Object.values(getResourcesByType(exampleTemplate({ tracing: 'on' }), 'AWS::Lambda::Function'))

    for (const { Properties } of functions) {
      expect(Properties.TracingConfig).toEqual({ Mode: 'Active' })
    }
  })

  it('passes OpenTelemetry variables only to the relay and its helper', () => {
    const openTelemetry = { OTEL_EXPORTER_OTLP_ENDPOINT: 'https://collector:4318' }
    const functions = Object.entries(getResourcesByType(exampleTemplate({ openTelemetry }), 'AWS::Lambda::Function'))
    const exporting = functions.filter(([, { Properties }]) =>
      JSON.stringify(Properties).includes(JSON.stringify(openTelemetry).slice(1, -1)),
    )

    expect(exporting.map(([id]) => id.slice(0, -8)).sort()).toEqual(['OutboxHelperFunction', 'OutboxRelayFunction'])
  })

  it('rejects a variable in openTelemetry that is not an OpenTelemetry setting', () => {
    expect(() => exampleTemplate({ openTelemetry: { OUTBOX_SCHEMA: 'other' } })).toThrow(
      'openTelemetry.OUTBOX_SCHEMA: its name must be an OpenTelemetry variable name',
    )
  })

  it('omits the migration and its privileges if the schema is managed elsewhere', () => {
    const template = exampleTemplate({ schemaManagement: 'managed-elsewhere' })

    template.resourceCountIs('Custom::OutboxMigration', 0)
    expect(template.findOutputs('*')).not.toHaveProperty('MigrateFunctionName')
    expect(JSON.stringify(template.toJSON())).not.toContain('rds-data:BeginTransaction')
  })

  it('creates the migration if schemaManagement is at-deployment', () => {
    exampleTemplate({ schemaManagement: 'at-deployment' }).resourceCountIs('Custom::OutboxMigration', 1)
  })

  it('reruns the migration with takeOverFrom when it is set', () => {
    const getMigration = (template: Template) =>
      Object.values(getResourcesByType(template, 'Custom::OutboxMigration'))[0]!.Properties
    const template = exampleTemplate({ takeOverFrom: 'shop' })

    template.hasResourceProperties('AWS::Lambda::Function', {
      Environment: { Variables: Match.objectLike({ OUTBOX_INSTALLATION: 'orders', OUTBOX_TAKE_OVER_FROM: 'shop' }) },
    })
    expect(getMigration(template)).not.toEqual(getMigration(exampleTemplate()))
  })

  it('sets the permissions boundary on every role', () => {
    const permissionsBoundaryArn = 'arn:aws:iam::111122223333:policy/developers'
    const cluster = { create: { engineVersion: '17.9' }, database: 'orders' }
    const template = exampleTemplate({
      permissionsBoundaryArn,
      cluster,
      destinations: { bus: { type: 'sns', create: {} } },
      routes: [],
    })
    const roles = Object.values(getResourcesByType(template, 'AWS::IAM::Role'))

    expect(roles.length).toBeGreaterThanOrEqual(7)
    for (const { Properties } of roles) {
      expect(Properties.PermissionsBoundary).toBe(permissionsBoundaryArn)
    }
  })

  it('sets the tags on every function, role, cluster, log group and queue', () => {
    const cluster = { create: { engineVersion: '17.9' }, database: 'orders' }
    const template = exampleTemplate({ tags: { team: 'orders', 'cost-centre': '42' }, cluster })
    const expectedProperties = {
      Tags: Match.arrayWith([
        { Key: 'cost-centre', Value: '42' },
        { Key: 'team', Value: 'orders' },
      ]),
    }

    for (const type of [
      'AWS::Lambda::Function',
      'AWS::IAM::Role',
      'AWS::RDS::DBCluster',
      'AWS::Logs::LogGroup',
      'AWS::SQS::Queue',
    ]) {
      template.allResourcesProperties(type, expectedProperties)
    }
  })

  it('sets the alarm thresholds', () => {
    const template = exampleTemplate({ alarms: { backlogAgeSeconds: 90, relayErrors: 2 } })
    const getThreshold = (id: string): unknown =>
      resource(template, 'AWS::CloudWatch::Alarm', `Outbox${id}`).Properties.Threshold

    expect(['BacklogAgeAlarmbilling', 'UnroutedAgeAlarm', 'RelayErrorsAlarm'].map(getThreshold)).toEqual([90, 90, 2])
  })

  it('creates a canary if it is enabled', () => {
    const findCanaries = (changes: Readonly<Record<string, unknown>>) =>
      Object.keys(getResourcesByType(exampleTemplate(changes), 'AWS::Lambda::Function')).filter((id) =>
        id.startsWith('OutboxCanary'),
      )

    expect(findCanaries({ canary: 'on' })).toHaveLength(1)
    expect(findCanaries({})).toEqual([])
  })
})

it('no cluster resource is created for an existing cluster', () => {
  expect(exampleConfig().cluster).not.toHaveProperty('create')
  for (const type of ['DBCluster', 'DBInstance']) {
    exampleTemplate().resourceCountIs(`AWS::RDS::${type}`, 0)
  }
  exampleTemplate().resourceCountIs('AWS::EC2::VPC', 0)
})
