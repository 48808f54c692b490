import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { fromSqs } from '../../../src/client/inbox/sqs-record.js'
import { getExample } from '../../support/manual/code-blocks.js'

const document = readFileSync(new URL('../../../docs/reference/messages.md', import.meta.url), 'utf8')
/** Another test compares these examples with what the relay sends. */
const readExample = (name: string): string => getExample(document, name)

const attributes = Object.entries(
  JSON.parse(readExample('sqs attributes')) as Record<string, { readonly StringValue: string }>,
)
const parseRecord = (body: string, hasAttributes = false) =>
  fromSqs({
    messageId: 'm1',
    body,
    eventSourceARN: 'arn:aws:sqs:eu-central-1:111122223333:stock',
    attributes: {},
    messageAttributes: hasAttributes
      ? Object.fromEntries(attributes.map(([name, { StringValue }]) => [name, { stringValue: StringValue }]))
      : {},
  })
const parseJsonRecord = (value: unknown) => parseRecord(JSON.stringify(value))

const id = '0197f3a2-5b1c-7d3e-8f00-0123456789ab'
const traceparent = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'
const cloudEvent = {
  specversion: '1.0',
  id,
  type: 'OrderCreated',
  partitionkey: 'customer-7',
  tenantid: 't1',
  data: { orderId: 42 },
}
const envelope = JSON.parse(readExample('sns envelope')) as object
const busEnvelope = JSON.parse(readExample('eventbridge cloudevents')) as object
const rawBusEnvelope = { ...busEnvelope, resources: [id], detail: { orderId: 42 } }

describe('fromSqs', () => {
  it.each([
    ['without an envelope', () => parseRecord(readExample('cloudevents'), true)],
    ['without message attributes', () => parseRecord(readExample('cloudevents'))],
    ['in an SNS envelope', () => parseRecord(readExample('sns envelope'))],
    ['in an EventBridge envelope', () => parseRecord(readExample('eventbridge cloudevents'))],
    [
      'in an EventBridge envelope with subscriber metadata',
      () =>
        parseJsonRecord({
          Data: busEnvelope,
          Metadata: {},
          SystemMetadata: { EventGroupId: 'customer-7', 'aws:DeliveryType': 'LIVE' },
        }),
    ],
    [
      'in an EventBridge envelope nested in an SNS envelope',
      () => parseJsonRecord({ ...envelope, Message: JSON.stringify(busEnvelope), MessageAttributes: undefined }),
    ],
  ])('finds a CloudEvent %s', (_how, event) => {
    expect(event()).toMatchObject(cloudEvent)
  })

  it.each([
    ['without an envelope', () => parseRecord(readExample('raw'), true), { traceparent }],
    ['in an SNS envelope', () => parseJsonRecord({ ...envelope, Message: readExample('raw') }), { traceparent }],
    ['in an EventBridge envelope', () => parseJsonRecord(rawBusEnvelope), {}],
  ])('finds a raw event %s', (_how, event, context) => {
    expect(event()).toEqual({ id, type: 'OrderCreated', data: { orderId: 42 }, ...context })
  })

  it.each([
    ["another producer's CloudEvent", { ...cloudEvent, id: 'theirs' }],
    ['an SNS envelope', envelope],
    ['an EventBridge envelope', busEnvelope],
  ])('does not unwrap a raw payload that looks like %s', (_what, data) => {
    expect(parseRecord(JSON.stringify(data), true)).toEqual({ id, type: 'OrderCreated', data, traceparent })
  })
})

describe('fromSqs with input other than an unmodified Lambda record', () => {
  const raw = { id, type: 'OrderCreated', data: { orderId: 42 }, traceparent }
  const readParsedBody = (body: unknown) => fromSqs({ messageId: 'm1', body })

  it('reads a message returned by the AWS SDK', () => {
    expect(fromSqs({ Body: readExample('cloudevents') })).toMatchObject(cloudEvent)
    expect(fromSqs({ Body: readExample('raw'), MessageAttributes: Object.fromEntries(attributes) })).toEqual(raw)
  })

  it.each(['cloudevents', 'sns envelope', 'eventbridge cloudevents'])(
    'reads a body that is already parsed (%s)',
    (name) => {
      expect(readParsedBody(JSON.parse(readExample(name)))).toMatchObject(cloudEvent)
    },
  )

  it("reads an SNS envelope whose Message was parsed by middy's event normalizer", () => {
    expect(readParsedBody({ ...envelope, Message: cloudEvent })).toEqual(cloudEvent)
    expect(readParsedBody({ ...envelope, Message: raw.data })).toEqual(raw)
  })
})

describe('a raw event with a non-UUID ID, which MySQL allows', () => {
  const fromBus = (resource: string) => parseJsonRecord({ 'detail-type': 'A', resources: [resource], detail: {} })

  it('is rejected from EventBridge if the ID is arbitrary text', () => {
    expect(() => fromBus('order-7')).toThrow('not an outbox event')
  })

  it('is read from EventBridge if the ID is a ULID', () => {
    expect(fromBus('01ARZ3NDEKTSV4RRFFQ69G5FAV').id).toBe('01ARZ3NDEKTSV4RRFFQ69G5FAV')
  })

  it('is read from SQS if the ID is in the eventId message attribute', () => {
    const messageAttributes = { eventId: { stringValue: 'order-7' }, eventType: { stringValue: 'A' } }

    expect(fromSqs({ messageId: 'm1', body: '{}', messageAttributes })).toEqual({ id: 'order-7', type: 'A', data: {} })
  })
})

describe('an SQS record that is not an event', () => {
  const s3 = {
    'detail-type': 'Object Created',
    source: 'aws.s3',
    resources: ['arn:aws:s3:::secret'],
    detail: { object: { key: 'secret' } },
  }
  const unknownFormatReason =
    'no valid eventId and eventType attributes, and its body is neither a CloudEvent nor an SNS or EventBridge envelope'
  it.each([
    ['plain text', 'secret', 'a body that is not valid JSON'],
    ['a JSON string', '"secret"', unknownFormatReason],
    ['null', 'null', unknownFormatReason],
    ['an S3 notification', '{"Records":[{"s3":{"object":{"key":"secret"}}}]}', unknownFormatReason],
    ['an object with an id', '{"id":"secret","type":"OrderCreated"}', unknownFormatReason],
    [
      'a plain-text SNS notification',
      JSON.stringify({ ...envelope, Message: 'secret' }),
      'a body that is not valid JSON',
    ],
    [
      'an S3 event from EventBridge',
      JSON.stringify(s3),
      'an EventBridge envelope for "Object Created" from aws.s3, but no outbox event ID',
    ],
  ])('is rejected without its body in the error if it is %s', (_what, body, reason) => {
    expect(() => parseRecord(body)).toThrow(
      expect.objectContaining({
        code: 'InvalidEvent',
        message: `the message is not an outbox event: it has ${reason}`,
      }),
    )
  })

  it.each([
    ['no attributes', undefined],
    ['only some attributes', { eventId: { StringValue: id } }],
  ])('is rejected with advice on MessageAttributeNames if the SDK returned %s', (_what, MessageAttributes) => {
    expect(() => fromSqs({ Body: '{"parcel":7}', MessageAttributes })).toThrow("MessageAttributeNames: ['All']")
  })
})
