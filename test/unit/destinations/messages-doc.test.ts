import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import type { Publisher } from '../../../src/core/ports/index.js'
import { createEventBridgePublisher } from '../../../src/destinations/eventbridge/connect.js'
import { createSnsPublisher } from '../../../src/destinations/sns/connect.js'
import { createSqsPublisher } from '../../../src/destinations/sqs/connect.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'
import { getExample } from '../../support/manual/code-blocks.js'

const document = readFileSync(new URL('../../../docs/reference/messages.md', import.meta.url), 'utf8')
const readExample = (name: string): string => getExample(document, name)

/** The row that the document inserts. */
const event = outboundEvent({
  aggregateId: 'order-42',
  orderingKey: 'customer-7',
  headers: '{"traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "Tenant-Id": "t1"}',
})

const unusedClient = { send: () => Promise.reject(new Error('nothing is sent')) }
const queueUrl = 'https://sqs.us-east-1.amazonaws.com/123456789012/orders'

function encode<Entry>(publisher: Publisher<Entry>): Entry {
  const preparation = publisher.prepare(event)
  if (!preparation.ok) {
    throw new Error(preparation.reason)
  }
  return preparation.message.entry
}
const sqs = (format: 'cloudevents' | 'raw', url = queueUrl) =>
  encode(
    createSqsPublisher({ client: unusedClient, destination: { type: 'sqs', queueUrl: url, format }, source: 'orders' }),
  )
const topicArn = 'arn:aws:sns:us-east-1:123456789012:orders'
const sns = (format: 'cloudevents' | 'raw', arn = topicArn) =>
  encode(
    createSnsPublisher({ client: unusedClient, destination: { type: 'sns', topicArn: arn, format }, source: 'orders' }),
  )
const eventBridge = (format: 'cloudevents' | 'raw') =>
  encode(
    createEventBridgePublisher({
      client: unusedClient,
      destination: { type: 'eventbridge', eventBusName: 'bus', format },
      source: 'orders',
    }),
  )

describe('docs/reference/messages.md', () => {
  it('has a sample INSERT whose values match the example messages', () => {
    for (const text of [
      event.id,
      event.eventType,
      event.payload,
      event.aggregateId!,
      event.orderingKey!,
      event.headers!,
    ]) {
      expect(document).toContain(`'${text}'`)
    }
  })

  it('shows the exact SQS message bodies for the cloudevents and raw formats', () => {
    expect(readExample('cloudevents')).toBe(sqs('cloudevents').MessageBody)
    expect(readExample('raw')).toBe(sqs('raw').MessageBody)
  })

  it('shows the attributes of an SQS message in both formats', () => {
    expect(JSON.parse(readExample('sqs attributes'))).toEqual(sqs('cloudevents').MessageAttributes)
    expect(sqs('raw').MessageAttributes).toEqual(sqs('cloudevents').MessageAttributes)
  })

  it('shows the additional fields for a FIFO queue', () => {
    const { MessageGroupId, MessageDeduplicationId } = sqs('cloudevents', `${queueUrl}.fifo`)

    expect(JSON.parse(readExample('sqs fifo'))).toEqual({ MessageGroupId, MessageDeduplicationId })
  })

  it('shows the envelope that an SNS subscriber receives', () => {
    const { Message, MessageAttributes } = sns('cloudevents')
    const envelope = JSON.parse(readExample('sns envelope')) as Readonly<Record<string, unknown>>

    expect(envelope).toMatchObject({ Type: 'Notification', TopicArn: topicArn, Message })

    const attributes = Object.entries(MessageAttributes!).map(([name, { DataType, StringValue }]) => [
      name,
      { Type: DataType, Value: StringValue },
    ])
    expect(envelope.MessageAttributes).toEqual(Object.fromEntries(attributes))
  })

  it.each(['cloudevents', 'raw'] as const)(
    'is correct that SNS raw message delivery matches SQS in the %s format',
    (format) => {
      const { MessageBody, MessageAttributes } = sqs(format)

      expect(sns(format)).toEqual({ Message: MessageBody, MessageAttributes })
    },
  )

  it('is correct that a FIFO topic receives the same fields as a FIFO queue', () => {
    const { MessageGroupId, MessageDeduplicationId } = sns('cloudevents', `${topicArn}.fifo`)

    expect(JSON.parse(readExample('sqs fifo'))).toEqual({ MessageGroupId, MessageDeduplicationId })
  })

  it("shows the event that an EventBridge rule's target receives", () => {
    const entry = eventBridge('cloudevents')
    const text = readExample('eventbridge cloudevents')

    expect(text).toContain(`"detail": ${entry.Detail!}\n`)
    expect(JSON.parse(text)).toMatchObject({
      source: entry.Source,
      'detail-type': entry.DetailType,
      resources: entry.Resources ?? [],
      time: entry.Time!.toISOString().replace('.123', ''),
    })
  })

  it('is correct that a raw event on EventBridge has the payload as its detail and the ID as its resource', () => {
    expect(eventBridge('raw')).toMatchObject({ Detail: readExample('raw'), Resources: [event.id] })
  })
})
