import { Aws, CfnParameter, Duration, type Stack } from 'aws-cdk-lib'
import { Template } from 'aws-cdk-lib/assertions'
import { describe, expect, it } from 'vitest'
import { OutboxRelay, type OutboxRelayProps } from '../../lib/index.js'
import { parseSettings } from '../../src/config/parse.js'
import { migrateSettings, monitorSettings } from '../../src/config/settings.js'
import { type AlarmDefinition, watch } from '../support/deployment/alarm-evaluator.js'
import {
  buildOutboxProps,
  catchExampleError,
  exampleTemplate,
  getFunctionEnvironment,
  getResourcesByType,
  getSynthesisMessages,
  getWarningIds,
  otherStack,
  resource,
} from './synthesis.js'

const consumers = { stock: ['OrderPlaced', 'OrderCanceled'], email: ['OrderPlaced'] }

function createOutbox(changes: Partial<OutboxRelayProps>, stack = otherStack()) {
  const outbox = new OutboxRelay(stack, 'Outbox', buildOutboxProps(stack, { installation: 'shop', ...changes }))
  return { stack, outbox }
}

const findAlarms = (template: Template) =>
  Object.values(getResourcesByType(template, 'AWS::CloudWatch::Alarm'))
    .map(({ Properties }) => Properties as unknown as AlarmDefinition & { readonly AlarmDescription: string })
    .filter(({ MetricName }) => MetricName === 'MissedEvents')

const getConsumer = ({ Dimensions }: AlarmDefinition) => Dimensions.find(({ Name }) => Name === 'consumer')?.Value

describe('a stack with alarms.consumers', () => {
  const template = exampleTemplate({ dashboard: 'on', alarms: { consumers, missedAfterSeconds: 900 } })

  it('has one alarm per consumer, which names the consumer, the first command and the runbook section', () => {
    const alarms = findAlarms(template)

    expect(alarms.map(getConsumer)).toEqual(['stock', 'email'])
    expect(alarms[0]).toMatchObject({ Threshold: 0, Period: 60, DatapointsToAlarm: 3, EvaluationPeriods: 5 })
    expect(alarms[0]?.AlarmDescription).toMatch(
      /^Outbox orders: consumer stock has not .+ aurora-outbox-relay status\. .+ section "Missed events"$/,
    )
  })

  it('passes the declaration to the migration and the names to the monitor', () => {
    const migrate = parseSettings(migrateSettings, getFunctionEnvironment(template, 'OutboxMigrateFunction'))
    const monitor = parseSettings(monitorSettings, getFunctionEnvironment(template, 'OutboxMonitorFunction'))

    expect(migrate.expectedConsumers).toEqual({ consumers, afterSeconds: 900 })
    expect(monitor.watchedConsumers).toEqual(['stock', 'email'])
  })

  it("shows each consumer's alarm and metric on the dashboard", () => {
    const body = JSON.stringify(resource(template, 'AWS::CloudWatch::Dashboard', 'Outbox').Properties.DashboardBody)

    expect(body.match(/(?<=OutboxMissedEventsAlarm)[a-z]+/g)).toEqual(['stock', 'email'])
    expect(body.replaceAll('\\', '').match(/(?<="MissedEvents","consumer",")\w+/g)).toEqual(['stock', 'email'])
  })
})

it('an empty alarms.consumers leaves the template unchanged', () => {
  const synthesize = (alarms: object) => Template.fromStack(createOutbox({ alarms, dashboard: true }).stack).toJSON()

  expect(synthesize({ consumers: {}, missedAfter: Duration.hours(1) })).toEqual(synthesize({}))
})

it('consumers whose names differ only in punctuation or case get separate alarms', () => {
  const names = ['a/b', 'a--b', 'a.b', 'a:b', 'ab', 'AB', '/', 'constructor', 'Default', 'x'.repeat(100)]
  const { stack } = createOutbox({ alarms: { consumers: Object.fromEntries(names.map((name) => [name, ['Made']])) } })

  expect(findAlarms(Template.fromStack(stack)).map(getConsumer)).toEqual(names)
})

it("a declaration that doesn't fit in Lambda's environment is stored in a secret, and changing it runs the migration", () => {
  const synthesize = (count: number) => {
    const stock = Array.from({ length: count }, (_, index) => `com.example.orders.Type${index}`)
    return Template.fromStack(createOutbox({ alarms: { consumers: { stock } } }).stack)
  }
  const getTrigger = (template: Template) => resource(template, 'Custom::OutboxMigration', 'Outbox').Properties.Settings
  const template = synthesize(200)

  expect(getFunctionEnvironment(template, 'OutboxMigrateFunction')).not.toHaveProperty('OUTBOX_EXPECTED_CONSUMERS')
  expect(JSON.stringify(getResourcesByType(template, 'AWS::SecretsManager::Secret'))).toContain('orders.Type199')
  expect(getTrigger(synthesize(201))).not.toEqual(getTrigger(template))
})

describe.each([
  { profile: 'continuous', tickMinutes: 1 },
  { profile: 'drain', tickMinutes: 10 },
  { profile: 'on-demand', tickMinutes: 60 },
] as const)('the missed events alarm with the $profile profile', ({ profile, tickMinutes }) => {
  const { stack } = createOutbox({ profile, tick: Duration.minutes(tickMinutes), alarms: { consumers } })
  const [alarm] = findAlarms(Template.fromStack(stack))

  /** Returns the distinct state histories. Each character is a monitor run's count, or "-" if the run failed. */
  function simulate(runs: string): readonly string[] {
    const tick = tickMinutes * 60
    const values = runs
      .split('')
      .flatMap((count, index) => (count === '-' ? [] : [{ atSeconds: index * tick + 20, value: Number(count) }]))
    const histories = [0, 2, 7].map((extra) => watch(alarm!, values, { from: 0, to: runs.length * tick, extra }))
    return [...new Set(histories.map((states) => states.slice(1).join()))]
  }

  it('fires once and stays through failed monitor runs', () => {
    expect(simulate('00000077777-7--7---------------7777')).toEqual(['OK,ALARM'])
  })

  it('clears once after the repair', () => {
    expect(simulate('00000077777-77000000')).toEqual(['OK,ALARM,OK'])
  })

  it("doesn't fire if the monitor stops checking a removed consumer", () => {
    expect(simulate('000000---------------')).toEqual(['OK'])
  })

  it(`${profile === 'on-demand' ? 'fires for' : 'ignores'} a single breaching measurement`, () => {
    expect(simulate('0000001-------')).toEqual([profile === 'on-demand' ? 'OK,ALARM' : 'OK'])
  })
})

describe('OutboxRelay', () => {
  const createParameter = (stack: Stack, type: string) => new CfnParameter(stack, 'Parameter', { type })

  it.each<[mistake: string, buildAlarms: (stack: Stack) => object, message: string]>([
    ['a wildcard', () => ({ consumers: { stock: ['Order*'] } }), 'alarms.consumers.stock[0] must be an exact event'],
    ['a token as a name', () => ({ consumers: { [Aws.STACK_NAME]: ['Made'] } }), 'an unresolved token as its name'],
    [
      'a token in an event type',
      () => ({ consumers: { stock: [`${Aws.STACK_NAME}.Made`] } }),
      'alarms.consumers.stock contains an unresolved token',
    ],
    [
      'a token as a list',
      (stack) => ({ consumers: { stock: createParameter(stack, 'CommaDelimitedList').valueAsList } }),
      'alarms.consumers.stock contains an unresolved token',
    ],
    [
      'a token as missedAfter',
      (stack) => ({ consumers, missedAfter: Duration.hours(createParameter(stack, 'Number').valueAsNumber) }),
      'alarms.missedAfter is an unresolved token',
    ],
    ['a short missedAfter', () => ({ consumers, missedAfter: Duration.seconds(899) }), 'missedAfter is 899 s, but'],
    ['a long missedAfter', () => ({ consumers, missedAfter: Duration.days(8) }), 'to 604800 (7 days)'],
    ['a fractional missedAfter', () => ({ consumers, missedAfter: Duration.millis(900_500) }), 'is 900.5 s, but'],
  ])('rejects %s', (_, buildAlarms, message) => {
    const stack = otherStack()

    expect(() => createOutbox({ alarms: buildAlarms(stack) }, stack)).toThrow(message)
  })

  it('rejects missedAfter without consumers at synthesis', () => {
    const stack = otherStack()
    createOutbox({ alarms: { missedAfter: Duration.hours(1) } }, stack)

    expect(() => Template.fromStack(stack)).toThrow('alarms.missedAfter has no effect without alarms.consumers')
  })

  it.each<[situation: string, changes: Partial<OutboxRelayProps>, warnings: string[]]>([
    ['the default retention', { alarms: { consumers } }, []],
    ['two days to replay', { alarms: { consumers }, retention: Duration.hours(50) }, []],
    ['less than two days to replay', { alarms: { consumers }, retention: Duration.hours(49) }, ['shortRetention']],
    ['a long missedAfter', { alarms: { consumers, missedAfter: Duration.days(6) } }, ['shortRetention']],
    ['a short retention without consumers', { retention: Duration.hours(1) }, []],
    ['a type that ends with a space', { alarms: { consumers: { stock: ['Paid '] } } }, ['paddedPattern']],
  ])('has the expected warnings for %s', (_, changes, warnings) => {
    const { stack } = createOutbox(changes)

    Template.fromStack(stack)

    expect(getWarningIds(stack)).toEqual(warnings)
  })

  it('creates the alarms and asks for a migration if the schema is managed elsewhere', () => {
    const { stack } = createOutbox({ schemaManagement: 'managed-elsewhere', alarms: { consumers } })

    expect(getSynthesisMessages(stack)).toContainEqual(expect.stringMatching(/^info: .+ with the same consumers/))
    expect(findAlarms(Template.fromStack(stack))).toHaveLength(2)
  })

  it("returns a consumer's metric, and rejects a request without a consumer", () => {
    const { outbox } = createOutbox({ alarms: { consumers } })
    const metric = outbox.metric('MissedEvents', { dimensionsMap: { consumer: 'stock' } })

    expect(metric.dimensions).toEqual({ service: 'shop', consumer: 'stock' })
    expect(() => outbox.metric('MissedEvents')).toThrow('dimensionsMap.consumer is missing')
  })
})

it('a stack rejects a missedAfterSeconds that is only suitable for local use', () => {
  expect(catchExampleError({ alarms: { consumers, missedAfterSeconds: 5 } })).toHaveProperty(
    'message',
    expect.stringMatching(/^alarms.missedAfterSeconds is 5 s, but a deployment to AWS requires/),
  )
})
