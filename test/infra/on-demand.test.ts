import { Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import type { CfnAlarm } from 'aws-cdk-lib/aws-cloudwatch'
import { Role, ServicePrincipal } from 'aws-cdk-lib/aws-iam'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { describe, expect, it } from 'vitest'
import { DataApiUser, OutboxRelay } from '../../lib/index.js'
import { type AlarmDefinition, type MetricValue, watch } from '../support/deployment/alarm-evaluator.js'
import { lintedTemplate } from './network-support.js'
import {
  getFunctionEnvironment,
  catchExampleError,
  exampleStack,
  otherStack,
  buildOutboxProps,
  resource,
  getResourcesByType,
  getWarningIds,
} from './synthesis.js'

const [MINUTE, HOUR, DAY] = [60, 3600, 86_400]
// Synthesis fails if the resources depend on each other in a cycle.
const template = lintedTemplate(
  exampleStack({ profile: 'on-demand', canary: 'on', dashboard: 'on', alarms: {} }),
  'on-demand',
)
const getProperties = (type: string, id: string) => resource(template, type, id).Properties

it('the on-demand profile schedules only the relay, cleanup and canary, all at midnight', () => {
  const schedules = Object.entries(getResourcesByType(template, 'AWS::Scheduler::Schedule'))

  expect(
    schedules.map(([id, { Properties }]) => `${id.slice(0, -8)} ${String(Properties.ScheduleExpression)}`).sort(),
  ).toEqual(['Canary', 'Cleanup', 'Relay'].map((name) => `Outbox${name}Schedule cron(0 0 * * ? *)`))
})

it('the on-demand profile runs the relay, cleanup and canary after a deployment', () => {
  const { Targets } = getProperties('AWS::Events::Rule', 'OutboxWakeUpsDeployed')

  expect(JSON.stringify(Targets).match(/(?<=Outbox)\w+(?=Function)/g)).toEqual(['Relay', 'Cleanup', 'Canary'])
})

it.each([
  ['Relay', 0, ['OUTBOX_WAKE_UPS']],
  ['Helper', 0, ['OUTBOX_WAKE_UPS']],
  ['Monitor', 2, ['OUTBOX_WAKE_UPS', 'OUTBOX_BACKLOG_AGE_SECONDS']],
  ['Cleanup', 2, ['OUTBOX_RELAY_FUNCTION']],
  ['Canary', 2, ['OUTBOX_RELAY_FUNCTION']],
])(
  'with the on-demand profile, the %s function has %i Lambda retries and the environment variables %j',
  (name, retries, variables) => {
    expect(getProperties('AWS::Lambda::EventInvokeConfig', `Outbox${name}`).MaximumRetryAttempts).toBe(retries)
    expect(Object.keys(getFunctionEnvironment(template, `Outbox${name}Function`))).toEqual(
      expect.arrayContaining(variables),
    )
  },
)

it("a CDK escape hatch can remove an alarm's WarmUpConfiguration", () => {
  const stack = otherStack()
  const { alarms } = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { profile: 'on-demand' }))
  ;(alarms.relaySilent.node.defaultChild as CfnAlarm).warmUpConfiguration = undefined
  const getWarmUp = (id: string) =>
    resource(Template.fromStack(stack), 'AWS::CloudWatch::Alarm', id).Properties.WarmUpConfiguration

  expect(getWarmUp('OutboxRelaySilent')).toBeUndefined()
  expect(getWarmUp('OutboxMonitorSilent')).toEqual({ WarmUpPeriodDurationInMinutes: 150 })
})

describe('alarms with the on-demand profile', () => {
  const simulateStates = (name: string, values: readonly MetricValue[]) => {
    const [, { Properties }] = Object.entries(getResourcesByType(template, 'AWS::CloudWatch::Alarm')).find(([id]) =>
      id.startsWith(`Outbox${name}Alarm`),
    )!
    const alarm = Properties as unknown as AlarmDefinition
    return watch(alarm, values, { from: 10 * MINUTE, to: 2.5 * DAY, extra: 2 })
      .slice(1)
      .join()
  }
  const buildDatapoints = (value: number, ...times: number[]) => times.map((atSeconds) => ({ atSeconds, value }))

  it.each([
    ['RelaySilent', 1],
    ['MonitorSilent', 0],
    ['CleanupOverdue', 0],
    ['CanaryMissing', 20],
  ])('%s fires if a daily run is missed but not between daily runs', (name, value) => {
    expect(simulateStates(name, buildDatapoints(value, 0, DAY + 3 * MINUTE, 2 * DAY))).toBe('OK')
    expect(simulateStates(name, buildDatapoints(value, 0, DAY))).toBe('OK,ALARM')
  })

  it('MonitorThrottled keeps firing while Lambda retries the monitor every five minutes', () => {
    expect(getProperties('AWS::CloudWatch::Alarm', 'OutboxMonitorThrottled')).toMatchObject({
      MetricName: 'Throttles',
      Dimensions: [{ Value: { Ref: expect.stringMatching(/^OutboxMonitorFunction/) as string } }],
    })
    const retries = Array.from({ length: 72 }, (_, index) => HOUR + index * 5 * MINUTE)
    expect(simulateStates('MonitorThrottled', buildDatapoints(1, ...retries))).toBe('OK,ALARM,OK')
  })

  it.each(['BacklogAge', 'UnroutedAge', 'FailedEvents', 'RefusedRows', 'DestinationsMissing', 'WakeUpsFailed'])(
    '%s fires on one breaching measurement and clears only after a healthy one',
    (name) => {
      const incident = [...buildDatapoints(0, 9 * MINUTE), ...buildDatapoints(301, HOUR)]

      expect(simulateStates(name, incident)).toBe('OK,ALARM')
      expect(simulateStates(name, [...incident, ...buildDatapoints(0, DAY)])).toBe('OK,ALARM,OK')
    },
  )

  it.each([
    ['LateDelivery', buildDatapoints(150_000, HOUR), buildDatapoints(301_000, HOUR)],
    ['WakeUpsDropped', [], buildDatapoints(1, HOUR)],
    ['MonitorThrottled', buildDatapoints(0, HOUR), buildDatapoints(1, HOUR)],
    ['MonitorErrors', buildDatapoints(1, HOUR), buildDatapoints(1, HOUR, HOUR + 2 * MINUTE, HOUR + 4 * MINUTE)],
    ['RelayErrors', buildDatapoints(1, HOUR), buildDatapoints(1, HOUR, HOUR + 3 * MINUTE, HOUR + 6 * MINUTE)],
  ])('%s fires only while its metric breaches the threshold', (name, harmless, fault) => {
    expect(simulateStates(name, harmless)).toBe('OK')
    expect(simulateStates(name, fault)).toBe('OK,ALARM,OK')
  })
})

it.each([
  [
    'a 300-minute schedule interval',
    { tickMinutes: 300 },
    'tickMinutes is 300 minutes, but the "on-demand" profile requires one of 60, 120,',
  ],
  ['a backlog threshold under 180 seconds', { alarms: { backlogAgeSeconds: 60 } }, 'Set it to 180 s or more'],
  [
    'a separate canary interval',
    { canary: 'on', canaryMinutes: 5 },
    'with the "on-demand" profile, the canary runs with the relay',
  ],
  [
    'a Debezium destination',
    { destinations: { cdc: { type: 'debezium', topic: 'orders' } }, routes: undefined },
    'destinations.cdc is not supported with the "on-demand" profile',
  ],
])('the on-demand profile rejects %s', (_, changes, message) => {
  expect(String(catchExampleError({ profile: 'on-demand', alarms: {}, ...changes }))).toContain(message)
})

it('the on-demand profile rejects an RDS Proxy', () => {
  const stack = otherStack()
  const props = buildOutboxProps(stack, { profile: 'on-demand' })
  const cluster = { ...props.cluster, endpoint: { engine: 'postgres', host: 'db.example.com' } } as never
  const proxy = { endpoint: 'proxy.example.com' }

  expect(() => new OutboxRelay(stack, 'Outbox', { ...props, cluster, connection: 'direct', proxy })).toThrow(
    'proxy is not supported',
  )
})

it("the on-demand profile warns if a new cluster's minCapacity prevents auto-pause", () => {
  const getWarnings = (create: object) =>
    getWarningIds(
      exampleStack({
        profile: 'on-demand',
        alarms: {},
        cluster: { create: { engineVersion: '17.9', ...create }, database: 'shop' },
      }),
    )

  expect(getWarnings({ minCapacity: 0 })).not.toContain('clusterNeverPauses')
  expect(getWarnings({})).toContain('clusterNeverPauses')
})

it.each(['on-demand', 'drain'] as const)(
  'grantWrite sets OUTBOX_RING_AFTER_COMMIT only with the on-demand profile (profile: %s)',
  (profile) => {
    const stack = otherStack()
    const later = new Stack(stack.node.root, 'later', { env: { account: stack.account, region: stack.region } })
    const props = buildOutboxProps(stack, { profile })
    const outbox = new OutboxRelay(stack, 'Outbox', props)
    const user = new DataApiUser(stack, 'User', { cluster: props.cluster, role: 'shop_orders' })

    const code = Code.fromInline('exports.handler = () => {}')
    for (const scope of [stack, later]) {
      const orders = new LambdaFunction(scope, 'Orders', {
        runtime: Runtime.NODEJS_26_X,
        handler: 'index.handler',
        code,
      })
      user.attachTo(orders)
      outbox.grantWrite(orders, user.secret)
    }
    outbox.grantWrite(
      new Role(stack, 'Task', { assumedBy: new ServicePrincipal('ecs-tasks.amazonaws.com') }),
      user.secret,
    )

    for (const scope of [stack, later]) {
      const { OUTBOX_RING_AFTER_COMMIT: ring, OUTBOX_RELAY_FUNCTION: relay } = getFunctionEnvironment(
        Template.fromStack(scope),
        'Orders',
      )
      expect([ring, JSON.stringify(relay)]).toEqual(
        profile === 'drain' ? [undefined, undefined] : ['on', expect.stringContaining('OutboxRelayFunction')],
      )
    }
    expect(getWarningIds(stack).filter((id) => id === 'writerMustRing')).toHaveLength(profile === 'drain' ? 0 : 1)
  },
)
