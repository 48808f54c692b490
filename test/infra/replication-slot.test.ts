import { expect, it } from 'vitest'
import { type AlarmDefinition, evaluate } from '../support/deployment/alarm-evaluator.js'
import { getFunctionEnvironment, exampleTemplate, resource } from './synthesis.js'

const template = exampleTemplate({
  source: 'urn:shop',
  destinations: { orders: { type: 'debezium', topic: 'orders' }, audit: { type: 'debezium', topic: 'audit' } },
  routes: [{ eventType: '*', to: ['orders', 'audit'] }],
})

it.each([
  ['ReplicationSlotDown', 0, 1],
  ['ReplicationSlotLag', 2 ** 29, 2 ** 31],
])('the %s alarm fires after three breaching measurements but not after two', (metric, good, bad) => {
  const alarm = resource(template, 'AWS::CloudWatch::Alarm', `Outbox${metric}Alarm`)
    .Properties as unknown as AlarmDefinition

  expect(alarm).toMatchObject({ MetricName: metric })
  expect(evaluate(alarm, [good, good, good, bad, bad], 'OK')).toBe('OK')
  expect(evaluate(alarm, [good, good, bad, bad, bad], 'OK')).toBe('ALARM')
})

it('the DebeziumLogDown alarm fires after one breaching measurement', () => {
  const alarm = resource(template, 'AWS::CloudWatch::Alarm', 'OutboxDebeziumLogDownAlarm')
    .Properties as unknown as AlarmDefinition
  expect(evaluate(alarm, [0, 1], 'OK')).toBe('ALARM')
})

it('the migrate function receives OUTBOX_SOURCE if there is a Debezium destination', () => {
  expect(getFunctionEnvironment(template, 'OutboxMigrate')).toMatchObject({ OUTBOX_SOURCE: 'urn:shop' })
})
