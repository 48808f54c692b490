import { Match } from 'aws-cdk-lib/assertions'
import { describe, expect, it } from 'vitest'
import { parseSettings } from '../../src/config/parse.js'
import { cleanupSettings, migrateSettings, monitorSettings, relaySettings } from '../../src/config/settings.js'
import {
  getFunctionEnvironment,
  exampleConfig,
  exampleTemplate,
  resource,
  getResourcesByType,
  userSecretArn,
} from './synthesis.js'

const functions = {
  relay: 'OutboxRelayFunction',
  cleanup: 'OutboxCleanupFunction',
  monitor: 'OutboxMonitorFunction',
  migrate: 'OutboxMigrateFunction',
}

describe('the Lambda functions', () => {
  it('all run Node.js 26 on arm64 and retain their logs for 30 days', () => {
    const template = exampleTemplate()
    const groups = getResourcesByType(template, 'AWS::Logs::LogGroup')
    const allFunctions = Object.values(getResourcesByType(template, 'AWS::Lambda::Function'))

    expect(allFunctions.length).toBeGreaterThanOrEqual(4)
    for (const { Properties } of allFunctions) {
      expect(Properties).toMatchObject({ Runtime: 'nodejs26.x', Architectures: ['arm64'], Handler: 'index.handler' })
    }

    const usedGroupIds = allFunctions.map(
      ({ Properties }) => (Properties.LoggingConfig as { LogGroup: { Ref: string } }).LogGroup.Ref,
    )
    expect([...new Set(usedGroupIds)].sort()).toEqual(Object.keys(groups).sort())
    for (const { Properties } of Object.values(groups)) {
      expect(Properties).toEqual({ RetentionInDays: 30 })
    }
  })

  it('have X-Ray tracing disabled by default', () => {
    for (const { Properties } of Object.values(getResourcesByType(exampleTemplate(), 'AWS::Lambda::Function'))) {
      expect(Properties.TracingConfig).toBeUndefined()
    }
  })

  it('have the default memory sizes and timeouts', () => {
    const template = exampleTemplate()
    const shape = Object.entries(functions).map(([name, id]) => {
      const { MemorySize, Timeout } = resource(template, 'AWS::Lambda::Function', id).Properties
      return [name, MemorySize, Timeout]
    })

    expect(shape).toEqual([
      ['relay', 256, 90],
      ['cleanup', 256, 300],
      ['monitor', 256, 55],
      ['migrate', 256, 900],
    ])
    expect(parseSettings(relaySettings, getFunctionEnvironment(template, functions.relay)).passSeconds).toBe(75)
  })

  it('get an environment that parses back to the configuration', () => {
    const template = exampleTemplate({ retentionDays: 0.5, failedRetentionDays: 30, relay: { maxAttempts: 4 } })
    const buildDatabaseSettings = (secretArn: string) => ({
      resourceArn: 'arn:aws:rds:eu-central-1:111122223333:cluster:orders',
      secretArn,
      database: 'orders',
      schema: 'outbox',
      installation: 'orders',
    })
    const destinations = {
      bus: { type: 'eventbridge', eventBusName: 'arn:aws:events:eu-central-1:111122223333:event-bus/orders' },
      billing: { type: 'sqs', queueUrl: 'https://sqs.eu-central-1.amazonaws.com/111122223333/billing' },
      shipping: { type: 'sqs', queueUrl: 'https://sqs.eu-central-1.amazonaws.com/111122223333/shipping.fifo' },
    }

    expect(parseSettings(relaySettings, getFunctionEnvironment(template, functions.relay))).toMatchObject({
      ...buildDatabaseSettings(userSecretArn('Relay')),
      source: 'orders',
      destinations,
      profile: 'continuous',
      maxAttempts: 4,
    })
    expect(parseSettings(cleanupSettings, getFunctionEnvironment(template, functions.cleanup))).toMatchObject({
      ...buildDatabaseSettings(userSecretArn('Cleanup')),
      retentionSeconds: 43_200,
      failedRetentionSeconds: 2_592_000,
    })
    expect(parseSettings(monitorSettings, getFunctionEnvironment(template, functions.monitor))).toEqual({
      watchedConsumers: [],
      ...buildDatabaseSettings(userSecretArn('Monitor')),
      deployedDestinations: Object.keys(destinations),
      backlogAgeSeconds: null,
    })
    expect(parseSettings(migrateSettings, getFunctionEnvironment(template, functions.migrate))).toMatchObject({
      ...buildDatabaseSettings('arn:aws:secretsmanager:eu-central-1:111122223333:secret:orders-outbox-a1B2c3'),
      destinations,
      routes: [
        { eventType: 'Invoice*', to: ['billing', 'bus'] },
        { eventType: 'Shipment*', to: 'shipping', onFailure: 'block' },
        { eventType: '*', to: 'bus' },
      ],
      migrateSeconds: 840,
      tickSeconds: 60,
      userSecrets: Object.fromEntries(
        ['Relay', 'Cleanup', 'Monitor'].map((name) => [name.toLowerCase(), userSecretArn(name)]),
      ),
    })
  })

  it('get an amazonaws.com.cn queue URL in the aws-cn partition', () => {
    const template = exampleTemplate({
      cluster: {
        clusterArn: 'arn:aws-cn:rds:cn-north-1:111122223333:cluster:orders',
        secretArn: 'arn:aws-cn:secretsmanager:cn-north-1:111122223333:secret:orders-a1B2c3',
        database: 'orders',
      },
      destinations: { bus: { type: 'sqs', queueArn: 'arn:aws-cn:sqs:cn-north-1:111122223333:billing' } },
      routes: [],
    })

    expect(getFunctionEnvironment(template, functions.relay).OUTBOX_DESTINATIONS).toBe(
      '{"bus":{"type":"sqs","queueUrl":"https://sqs.cn-north-1.amazonaws.com.cn/111122223333/billing"}}',
    )
  })

  it('have RecursiveLoop set to Allow for the relay but not for cleanup', () => {
    const template = exampleTemplate()

    expect(resource(template, 'AWS::Lambda::Function', functions.relay).Properties.RecursiveLoop).toBe('Allow')
    expect(resource(template, 'AWS::Lambda::Function', functions.cleanup).Properties.RecursiveLoop).toBeUndefined()
  })
})

describe('function invocations', () => {
  it('are scheduled every minute for the relay and monitor, or every hour for cleanup', () => {
    const template = exampleTemplate()
    const expressions = ['OutboxRelaySchedule', 'OutboxMonitorSchedule', 'OutboxCleanupSchedule'].map(
      (id) => resource(template, 'AWS::Scheduler::Schedule', id).Properties.ScheduleExpression,
    )

    expect(expressions).toEqual(['rate(1 minute)', 'rate(1 minute)', 'rate(1 hour)'])
  })

  it('are not retried and expire after 60 seconds in both Scheduler and Lambda', () => {
    const template = exampleTemplate()
    const schedules = Object.values(getResourcesByType(template, 'AWS::Scheduler::Schedule'))
    expect(schedules.length).toBeGreaterThanOrEqual(3)
    for (const { Properties } of schedules) {
      expect(Properties.Target).toMatchObject({
        RetryPolicy: { MaximumRetryAttempts: 0, MaximumEventAgeInSeconds: 60 },
      })
      expect(Properties.FlexibleTimeWindow).toEqual({ Mode: 'OFF' })
    }

    const invocations = Object.values(getResourcesByType(template, 'AWS::Lambda::EventInvokeConfig'))
    expect(invocations).toHaveLength(Object.keys(getResourcesByType(template, 'AWS::Lambda::Function')).length)
    for (const { Properties } of invocations) {
      expect(Properties).toMatchObject({ MaximumRetryAttempts: 0, MaximumEventAgeInSeconds: 60, Qualifier: '$LATEST' })
    }
  })

  it('are sent to an encrypted, TLS-only queue if cleanup or the migration fails', () => {
    const template = exampleTemplate()
    const [queue] = Object.entries(getResourcesByType(template, 'AWS::SQS::Queue')).filter(([id]) =>
      id.startsWith('OutboxFailedInvocations'),
    )
    expect(queue?.[1].Properties).toEqual({ SqsManagedSseEnabled: true, MessageRetentionPeriod: 1_209_600 })
    template.hasResourceProperties('AWS::SQS::QueuePolicy', {
      Queues: [{ Ref: queue?.[0] }],
      PolicyDocument: {
        Statement: [Match.objectLike({ Effect: 'Deny', Condition: { Bool: { 'aws:SecureTransport': 'false' } } })],
      },
    })

    const getDestinationConfig = (id: string) =>
      resource(template, 'AWS::Lambda::EventInvokeConfig', `${id}EventInvokeConfig`).Properties.DestinationConfig
    for (const id of [functions.cleanup, functions.migrate]) {
      expect(getDestinationConfig(id)).toEqual({ OnFailure: { Destination: { 'Fn::GetAtt': [queue?.[0], 'Arn'] } } })
    }
    expect(getDestinationConfig(functions.monitor)).toBeUndefined()
  })

  it('use matching cron schedules under the drain profile so that the cluster resumes only once', () => {
    const template = exampleTemplate({ profile: 'drain', tickMinutes: 15, alarms: {} })
    const expressions = ['OutboxRelaySchedule', 'OutboxMonitorSchedule', 'OutboxCleanupSchedule'].map(
      (id) => resource(template, 'AWS::Scheduler::Schedule', id).Properties.ScheduleExpression,
    )
    expect(expressions).toEqual(['cron(0/15 * * * ? *)', 'cron(0/15 * * * ? *)', 'cron(0 * * * ? *)'])
    template.hasResourceProperties('AWS::CloudWatch::Alarm', { Threshold: 1800 })

    const migration = parseSettings(migrateSettings, getFunctionEnvironment(template, functions.migrate))
    expect(migration).toMatchObject({ profile: 'drain', tickSeconds: 900 })
  })
})

describe('every alarm', () => {
  it.each([
    ['continuous', 5, { relay: { passSeconds: 320 } }],
    ['drain', 15, { alarms: {} }],
  ])('has a period that covers the schedule interval (%s profile, %i minutes)', (profile, tickMinutes, changes) => {
    const alarms = Object.values(
      getResourcesByType(exampleTemplate({ profile, tickMinutes, ...changes }), 'AWS::CloudWatch::Alarm'),
    )

    // SQS reports a queue's age regardless of the schedule.
    const scheduledAlarms = alarms.filter(({ Properties }) => Properties.Namespace !== 'AWS/SQS')
    expect(scheduledAlarms).not.toEqual([])
    for (const { Properties } of scheduledAlarms) {
      expect(Properties.Period).toBeGreaterThanOrEqual(tickMinutes * 60)
    }
  })
})

describe('the migration', () => {
  it("has a CloudFormation ServiceTimeout that exceeds the migrate function's timeout", () => {
    const template = exampleTemplate()
    const { Properties } = resource(template, 'Custom::OutboxMigration', 'OutboxMigration')

    expect(Properties).toMatchObject({
      ServiceToken: { 'Fn::GetAtt': [expect.stringMatching(/^OutboxMigrateFunction/) as string, 'Arn'] },
      ServiceTimeout: '990',
    })
    expect(resource(template, 'AWS::Lambda::Function', functions.migrate).Properties.Timeout).toBe(900)
  })

  const getMigration = (changes: Readonly<Record<string, unknown>>) =>
    resource(exampleTemplate(changes), 'Custom::OutboxMigration', 'OutboxMigration').Properties

  it('has its code hash and settings as properties so that changing them reruns it', () => {
    const { Release, Settings } = getMigration({})

    expect(Release).toMatch(/^[0-9a-f]{64}$/)
    expect(Settings).toEqual(environmentWithoutOptions(functions.migrate))
  })

  it('does not run again when retentionDays changes', () => {
    expect(getMigration({ retentionDays: 1 })).toEqual(getMigration({}))
  })

  it('runs again when the routes change', () => {
    const { Settings } = getMigration({})
    const routes = [{ eventType: '*', to: ['bus', 'billing'] }]

    expect(getMigration({ routes }).Settings).toEqual({
      ...(Settings as object),
      OUTBOX_ROUTES: JSON.stringify(routes),
    })
  })

  it('runs again when the destinations change', () => {
    const { bus } = exampleConfig().destinations as Readonly<Record<string, unknown>>

    expect(getMigration({ destinations: { bus }, routes: [] }).Settings).not.toEqual(
      getMigration({ routes: [] }).Settings,
    )
  })

  it('runs before other functions are updated so that a failure leaves the relay unchanged', () => {
    const template = exampleTemplate()
    const [migration] = Object.keys(getResourcesByType(template, 'Custom::OutboxMigration'))

    for (const name of ['Relay', 'Cleanup', 'Monitor']) {
      expect(resource(template, 'AWS::Lambda::Function', `Outbox${name}Function`).DependsOn).toContain(migration)
      expect(resource(template, 'AWS::IAM::Policy', `Outbox${name}RoleDefaultPolicy`).DependsOn).toContain(migration)
    }
    for (const id of ['OutboxRelaySchedule', 'OutboxMonitorSchedule', 'OutboxCleanupSchedule']) {
      expect(resource(template, 'AWS::Scheduler::Schedule', id).DependsOn).toContain(migration)
    }
  })

  it('depends on its permissions and retry configuration without a circular dependency', () => {
    const template = exampleTemplate()
    const { DependsOn } = resource(template, 'Custom::OutboxMigration', 'OutboxMigration')
    for (const id of ['RoleDefaultPolicy', 'FunctionEventInvokeConfig']) {
      expect(DependsOn).toContainEqual(expect.stringMatching(new RegExp(`^OutboxMigrate${id}`)))
    }

    const [migration] = Object.keys(getResourcesByType(template, 'Custom::OutboxMigration'))
    for (const { DependsOn: earlier } of [
      resource(template, 'AWS::Lambda::Function', functions.migrate),
      resource(template, 'AWS::IAM::Policy', 'OutboxMigrateRoleDefaultPolicy'),
    ]) {
      expect(earlier ?? []).not.toContain(migration)
    }
  })
})

/** Returns a function's unresolved environment variables, except for NODE_OPTIONS, which every function has. */
function environmentWithoutOptions(functionId: string): Readonly<Record<string, unknown>> {
  const { Environment } = resource(exampleTemplate(), 'AWS::Lambda::Function', functionId).Properties
  const { Variables } = Environment as { readonly Variables: Readonly<Record<string, unknown>> }
  return Object.fromEntries(Object.entries(Variables).filter(([name]) => name !== 'NODE_OPTIONS'))
}

describe('the alarm on backlog age', () => {
  it.each(['bus', 'billing', 'shipping'])("uses the monitor's metric for the %s destination", (destination) => {
    exampleTemplate().hasResourceProperties('AWS::CloudWatch::Alarm', {
      Namespace: 'OutboxRelay',
      MetricName: 'BacklogAge',
      Dimensions: [
        { Name: 'destination', Value: destination },
        { Name: 'service', Value: 'orders' },
      ],
      Statistic: 'Maximum',
      Period: 60,
      Threshold: 60,
      ComparisonOperator: 'GreaterThanThreshold',
      DatapointsToAlarm: 3,
      EvaluationPeriods: 5,
      TreatMissingData: 'ignore',
      AlarmActions: [{ Ref: Match.stringLikeRegexp('^OutboxAlarmTopic') }],
      OKActions: [{ Ref: Match.stringLikeRegexp('^OutboxAlarmTopic') }],
      AlarmDescription: Match.stringLikeRegexp(
        `destination ${destination} .*First command: .*docs/operate/runbook\\.md`,
      ),
    })
  })
})
