import { Duration, Stack } from 'aws-cdk-lib'
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { Queue } from 'aws-cdk-lib/aws-sqs'
import { describe, expect, it } from 'vitest'
import { OutboxRelay, type OutboxRelayProps } from '../../lib/index.js'
import { ConfigurationError } from '../../src/core/model/errors.js'
import {
  getFunctionEnvironment,
  exampleStack,
  exampleTemplate,
  otherStack,
  resource,
  getResourcesByType,
  temporaryApp,
} from './synthesis.js'

const busArn = 'arn:aws:events:eu-central-1:111122223333:event-bus/orders'

let example: Template | undefined
/** Returns the example's template with the canary enabled. */
const withCanary = (changes?: Readonly<Record<string, unknown>>): Template =>
  changes === undefined
    ? (example ??= exampleTemplate({ canary: 'on' }))
    : exampleTemplate({ canary: 'on', ...changes })

const countCanaryResources = (template: Template) =>
  ['AWS::Lambda::Function', 'AWS::Scheduler::Schedule', 'AWS::Events::Rule', 'AWS::CloudWatch::Alarm'].map(
    (type) => Object.keys(getResourcesByType(template, type)).filter((id) => id.startsWith('OutboxCanary')).length,
  )
const NO_RESOURCES = [0, 0, 0, 0]
const ONE_OF_EACH = [1, 1, 1, 1]

function buildCanaryProps(stack: Stack, changes: Partial<OutboxRelayProps>): OutboxRelayProps {
  return {
    cluster: {
      clusterArn: 'arn:aws:rds:eu-central-1:111122223333:cluster:shop',
      secret: new Secret(stack, 'Secret'),
      database: 'shop',
    },
    destinations: { queue: new Queue(stack, 'Queue') },
    canary: 'on',
    ...changes,
  }
}

describe('the canary of a bus in the same account', () => {
  it('has a rule that matches its source, type, installation and destination', () => {
    const { EventBusName, EventPattern, Targets } = resource(
      withCanary(),
      'AWS::Events::Rule',
      'OutboxCanaryRulebus',
    ).Properties

    expect(EventBusName).toBe('orders')
    expect(EventPattern).toEqual({
      source: ['orders'],
      'detail-type': ['OutboxCanary'],
      detail: { data: { installation: ['orders'], destination: ['bus'] } },
    })
    expect(Targets).toEqual([
      {
        Arn: { 'Fn::GetAtt': [expect.stringMatching(/^OutboxCanaryFunction/), 'Arn'] },
        Id: 'Target0',
        RetryPolicy: { MaximumEventAgeInSeconds: 60, MaximumRetryAttempts: 0 },
      },
    ])
  })

  it('has a function that the EventBridge rule can invoke, with retries disabled', () => {
    const { Principal, SourceArn, FunctionName } = resource(
      withCanary(),
      'AWS::Lambda::Permission',
      'OutboxCanaryRule',
    ).Properties

    expect(Principal).toBe('events.amazonaws.com')
    expect(SourceArn).toEqual({ 'Fn::GetAtt': [expect.stringMatching(/^OutboxCanaryRulebus/), 'Arn'] })
    expect(FunctionName).toEqual({ 'Fn::GetAtt': [expect.stringMatching(/^OutboxCanaryFunction/), 'Arn'] })
    expect(resource(withCanary(), 'AWS::Lambda::EventInvokeConfig', 'OutboxCanary').Properties).toMatchObject({
      MaximumRetryAttempts: 0,
      MaximumEventAgeInSeconds: 60,
    })
  })

  it('has a rule that matches the unwrapped payload if the format is raw', () => {
    const template = withCanary({
      destinations: { bus: { type: 'eventbridge', eventBusArn: busArn, format: 'raw' } },
      routes: [],
    })

    expect(resource(template, 'AWS::Events::Rule', 'OutboxCanaryRulebus').Properties.EventPattern).toMatchObject({
      detail: { installation: ['orders'], destination: ['bus'] },
    })
  })

  const getSchedule = (changes?: Readonly<Record<string, unknown>>) =>
    resource(withCanary(changes), 'AWS::Scheduler::Schedule', 'OutboxCanarySchedule')

  it('runs every five minutes by default', () => {
    expect(getSchedule().Properties.ScheduleExpression).toBe('rate(5 minutes)')
  })

  it('runs every minute if canaryMinutes is 1', () => {
    expect(getSchedule({ canaryMinutes: 1 }).Properties.ScheduleExpression).toBe('rate(1 minute)')
  })

  it("has a schedule that CloudFormation creates after the monitor's schedule", () => {
    const monitor = Object.keys(getResourcesByType(withCanary(), 'AWS::Scheduler::Schedule')).find((id) =>
      id.includes('Monitor'),
    )

    expect(getSchedule().DependsOn).toContain(monitor)
  })

  it('receives the destination name in OUTBOX_CANARY_DESTINATIONS', () => {
    expect(getFunctionEnvironment(withCanary(), 'OutboxCanaryFunction')).toMatchObject({
      OUTBOX_CANARY_DESTINATIONS: '["bus"]',
    })
  })

  it("runs on the relay's schedule with the drain profile so that the cluster can pause", () => {
    const template = withCanary({ profile: 'drain', alarms: { backlogAgeSeconds: 1200 } })
    const expressions = ['Relay', 'Monitor', 'Canary'].map(
      (name) => resource(template, 'AWS::Scheduler::Schedule', `Outbox${name}Schedule`).Properties.ScheduleExpression,
    )

    expect(expressions).toEqual(Array(3).fill('cron(0/10 * * * ? *)'))
  })

  const findCanarySecrets = (template: Template) =>
    Object.keys(getResourcesByType(template, 'AWS::SecretsManager::Secret')).filter((id) =>
      id.startsWith('OutboxUsersCanary'),
    )

  it('has a function, schedule, rule, alarm and database secret if canary is "on"', () => {
    expect(countCanaryResources(withCanary())).toEqual(ONE_OF_EACH)
    expect(findCanarySecrets(withCanary())).toHaveLength(1)
  })

  it('has no resources or database user by default', () => {
    expect(countCanaryResources(exampleTemplate())).toEqual(NO_RESOURCES)
    expect(findCanarySecrets(exampleTemplate())).toEqual([])
    expect(getFunctionEnvironment(exampleTemplate(), 'OutboxMigrateFunction').OUTBOX_USER_SECRETS).not.toMatch(
      /canary/i,
    )
  })

  it('is not created if no destination is a bus', () => {
    const stack = otherStack()
    const outbox = new OutboxRelay(stack, 'Outbox', buildCanaryProps(stack, {}))

    expect(outbox.canaryFunction).toBeUndefined()
    expect(countCanaryResources(Template.fromStack(stack))).toEqual(NO_RESOURCES)
  })

  it('uses one function for all buses added with addDestination', () => {
    const stack = otherStack()
    const outbox = new OutboxRelay(stack, 'Outbox', buildCanaryProps(stack, { routes: [] }))

    for (const name of ['first', 'second']) {
      outbox.addDestination(name, new EventBus(stack, name))
    }
    const template = Template.fromStack(stack)

    expect(countCanaryResources(template)).toEqual([1, 1, 2, 2])
    expect(getFunctionEnvironment(template, 'OutboxCanaryFunction').OUTBOX_CANARY_DESTINATIONS).toBe(
      '["first","second"]',
    )
    expect([...outbox.canaryAlarms.keys()]).toEqual(['first', 'second'])
    expect(outbox.canaryFunction?.node.path).toBe('shop/Outbox/Canary/Function')
  })
})

describe('the canary of a bus in another account', () => {
  const crossAccountBus = { type: 'eventbridge', eventBusArn: busArn.replace('111122223333', '444455556666') }

  it('is disabled with a warning that explains why', () => {
    const stack = exampleStack({ destinations: { bus: crossAccountBus }, routes: [], canary: 'on' })

    expect(countCanaryResources(Template.fromStack(stack))).toEqual(NO_RESOURCES)
    Annotations.fromStack(stack).hasWarning(
      '/outbox-relay-orders/Outbox',
      'destinations.bus is a bus in account 444455556666, but the stack is in 111122223333. The canary cannot monitor it ' +
        "because its rule must be created in the bus's account. Ask the bus owner to monitor incoming events, " +
        'then set canary to "off" or acknowledge this warning [ack: aurora-outbox-relay:canaryOff]',
    )
  })

  it('causes no warning if the canary is turned off', () => {
    const quiet = exampleStack({ destinations: { bus: crossAccountBus }, routes: [], canary: 'off' })

    expect(Annotations.fromStack(quiet).findWarning('*', Match.stringLikeRegexp('canary'))).toEqual([])
  })

  it('is disabled with a warning if the stack has no env to compare accounts with', () => {
    const stack = new Stack(temporaryApp(), 'anywhere')
    const bus = EventBus.fromEventBusArn(stack, 'Bus', busArn)
    new OutboxRelay(stack, 'Outbox', buildCanaryProps(stack, { destinations: { bus } }))

    expect(countCanaryResources(Template.fromStack(stack))).toEqual(NO_RESOURCES)
    expect(JSON.stringify(Annotations.fromStack(stack).findWarning('*', Match.stringLikeRegexp('canary')))).toContain(
      "destinations.bus is a bus that may be in a different account (set the stack's env). The canary cannot monitor it",
    )
  })
})

describe('canaryInterval', () => {
  const getValidationMessage = (changes: Partial<OutboxRelayProps>): string => {
    const stack = otherStack()
    try {
      new OutboxRelay(stack, 'Outbox', buildCanaryProps(stack, changes))
      return 'accepted'
    } catch (error) {
      if (error instanceof ConfigurationError) {
        return error.message
      }
      throw error
    }
  }

  const allowed = 'but must be a whole number of minutes from 1 to 60'

  it('must be a whole number of minutes', () => {
    expect(getValidationMessage({ canaryInterval: Duration.seconds(90) })).toBe(
      `canaryInterval is 1.5 minutes, ${allowed}`,
    )
  })

  it('can be at most 60 minutes', () => {
    expect(getValidationMessage({ canaryInterval: Duration.minutes(60) })).toBe('accepted')
    expect(getValidationMessage({ canaryInterval: Duration.hours(2) })).toBe(
      `canaryInterval is 120 minutes, ${allowed}`,
    )
  })

  it("cannot differ from the relay's schedule with the drain profile", () => {
    expect(getValidationMessage({ profile: 'drain', canaryInterval: Duration.minutes(5) })).toBe(
      'canaryInterval is 5 minutes, but with the "drain" profile, the canary runs with the relay every 10 minutes so that the cluster can pause. Remove this setting',
    )
  })

  it('is rejected if the canary is off', () => {
    expect(getValidationMessage({ canaryInterval: Duration.minutes(60), canary: undefined })).toBe(
      'canaryInterval is 60 minutes, but the canary is off. Remove this setting, or set canary to "on"',
    )
  })
})
