import { Queue } from 'aws-cdk-lib/aws-sqs'
import { expect, it } from 'vitest'
import { type AlarmDefinition, evaluate } from '../support/alarm-evaluator.js'
import { exampleStack, exampleTemplate, resource } from './synthesis.js'

it('a created queue has an alarm that fires while its dead-letter queue holds a message', () => {
  const template = exampleTemplate({ destinations: { mail: { type: 'sqs', create: {} } }, routes: undefined })
  const alarm = resource(template, 'AWS::CloudWatch::Alarm', 'OutboxDeadLettersAlarmmail')
    .Properties as unknown as AlarmDefinition
  expect(alarm).toMatchObject({
    Namespace: 'AWS/SQS',
    MetricName: 'ApproximateNumberOfMessagesVisible',
    Dimensions: [{ Value: { 'Fn::GetAtt': [expect.stringMatching(/^DestinationmailDeadLetters/), 'QueueName'] } }],
    AlarmActions: [{ Ref: expect.stringMatching(/^OutboxAlarmTopic/) as string }],
  })
  expect(evaluate(alarm, [null, null], 'INSUFFICIENT_DATA')).toBe('OK')
  expect(evaluate(alarm, [0, 1], 'OK')).toBe('ALARM')
  expect(evaluate(alarm, [1, 0], 'ALARM')).toBe('OK')
})

it('an alarm for an unknown destination is refused', () => {
  const stack = exampleStack()
  expect(() => stack.outbox.addDeadLetterAlarm('biling', new Queue(stack, 'Dead'))).toThrow(
    'destination is "biling", but must be one of: bus, billing',
  )
})
