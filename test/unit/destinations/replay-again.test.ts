// Encodes a replay for each destination type and reads it back as a consumer would.
import { describe, expect, test } from 'vitest'
import {
  fromAmqp,
  fromKafka,
  fromSqs,
  fromVerifiedWebhook,
  type ReceivedEvent,
} from '../../../src/client/drivers/shared/exports.js'
import type { OutboundEvent } from '../../../src/core/model/event.js'
import type { Preparation } from '../../../src/core/ports/index.js'
import { connect as connectDebezium } from '../../../src/destinations/debezium/connect.js'
import { encodeEntry as forBus } from '../../../src/destinations/eventbridge/entry.js'
import { encodeEntry as forRabbitmq } from '../../../src/destinations/rabbitmq/entry.js'
import { createRecordEncoder } from '../../../src/destinations/shared/kafka-record.js'
import { encodeEntry as forTopic } from '../../../src/destinations/sns/entry.js'
import { encodeEntry as forQueue } from '../../../src/destinations/sqs/entry.js'
import { encodeEntry as forWebhook } from '../../../src/destinations/webhook/connect.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'

const source = 'shop'
const limit = { bytes: 9999, from: '' }
const replayId = '5d3c5b0e-0000-4000-8000-000000000001'
const traceparent = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'
const original = outboundEvent({ payload: '{"base64":"AAE="}', headers: JSON.stringify({ traceparent }) })
const again = { ...original, replayId, again: true }

function getEntry<Entry>(prepared: Preparation<Entry>): Entry {
  if (!prepared.ok) {
    throw new Error(prepared.reason)
  }
  return prepared.message.entry
}

const queueEntry = (event: OutboundEvent, options: object) =>
  getEntry(forQueue(event, { type: 'sqs', queueUrl: 'queue', ...options }, source, limit))

const kinds = {
  sqs(event, options) {
    const { MessageBody, MessageAttributes } = queueEntry(event, options)
    return fromSqs({ Body: MessageBody, MessageAttributes })
  },
  sns(event, options) {
    const { Message, MessageAttributes = {} } = getEntry(
      forTopic(event, { type: 'sns', topicArn: 't', ...options }, source, limit),
    )
    const attributes = Object.entries(MessageAttributes).map(
      ([name, { StringValue }]) => [name, { Value: StringValue }] as const,
    )
    return fromSqs({
      Body: JSON.stringify({ Type: 'Notification', Message, MessageAttributes: Object.fromEntries(attributes) }),
    })
  },
  eventbridge(event, options) {
    const entry = getEntry(forBus(event, { type: 'eventbridge', eventBusName: 'bus', ...options }, source, limit))
    const detail: unknown = JSON.parse(entry.Detail!)
    return fromSqs({ Body: JSON.stringify({ 'detail-type': entry.DetailType, resources: entry.Resources, detail }) })
  },
  kafka: (event, options) => fromKafka(getEntry(createRecordEncoder(options, source, limit)(event))),
  rabbitmq(event, options) {
    const entry = getEntry(forRabbitmq(event, {}, { source, limit, ...options }))
    return fromAmqp({ content: entry.body, properties: entry.options })
  },
  webhook(event, options) {
    const { body, headers, webhookId } = getEntry(forWebhook(event, { source, limit, ...options }))
    return fromVerifiedWebhook(body, { ...headers, 'webhook-id': webhookId })
  },
} satisfies Record<string, (event: OutboundEvent, options: object) => ReceivedEvent>

describe.each(Object.entries(kinds))('an event delivered through %s', (kind, deliver) => {
  const options = [
    { format: 'cloudevents' },
    { format: 'raw' },
    { format: 'raw', headers: { replayId: { column: 'id' }, outboxReplayId: { value: 'mine' } } },
    ...(['kafka', 'rabbitmq', 'webhook'].includes(kind) ? [{ format: 'binary' }] : []),
  ]

  test.each(options)('has a replay ID only after outbox replay --again (options: %j)', (messageOptions) => {
    const first = deliver(original, messageOptions)

    expect(first).not.toHaveProperty('replayid')
    expect(deliver({ ...original, replayId }, messageOptions)).toEqual(first)
    expect(deliver(again, messageOptions)).toEqual({ ...first, id: original.id, replayid: replayId })
  })

  test('has the replay ID after outbox replay --again if its raw payload is itself a CloudEvent', () => {
    const customEvent = { specversion: '1.0', id: original.id, type: 'Own', data: {} }

    expect(deliver({ ...again, payload: JSON.stringify(customEvent) }, { format: 'raw' })).toEqual({
      ...customEvent,
      replayid: replayId,
    })
  })
})

test.each([
  [6, 'raw', true, ['traceparent', 'outboxReplayId']],
  [7, 'raw', true, ['outboxReplayId']],
  [7, 'raw', false, ['traceparent']],
  [7, 'cloudevents', true, ['traceparent']],
])(
  'a replayed SQS message with %i mapped headers (%s format, --again: %s) gets the extra attributes %j',
  (count, format, isAgain, names) => {
    const headers = Object.fromEntries(Array.from({ length: count }, (_, index) => [`h${index}`, { value: 'v' }]))
    const { MessageAttributes = {} } = queueEntry({ ...again, again: isAgain }, { format, headers })

    expect(Object.keys(MessageAttributes).sort()).toEqual(
      ['eventId', 'eventType', ...names, ...Object.keys(headers)].sort(),
    )
  },
)

test('a Kafka record from outbox replay --again has the replay ID even with ownHeaders: false', () => {
  const headers = { id: { column: 'id' }, eventType: { column: 'event_type' } }

  expect(kinds.kafka(again, { format: 'raw', ownHeaders: false, headers })).toMatchObject({
    id: original.id,
    replayid: replayId,
  })
})

test('a raw CloudEvent from outbox replay --again has the replay ID on Kafka even without other headers', () => {
  const customEvent = { specversion: '1.0', id: 'order-42-created', type: 'Own', data: {} }
  const received = kinds.kafka({ ...again, payload: JSON.stringify(customEvent) }, { format: 'raw', ownHeaders: false })

  expect(received).toEqual({ ...customEvent, replayid: replayId })
})

test("another producer's webhook ID that ends with a UUID is not treated as a replay", () => {
  const foreign = { specversion: '1.0', id: 'order-42-created', type: 'Foreign', data: {} }

  expect(fromVerifiedWebhook(JSON.stringify(foreign), { 'webhook-id': `msg-${replayId}` })).toEqual(foreign)
})

test.each([
  ['rejected', 'raw', again.payload, { code: 'ReplayUnmarked' }],
  ['rejected', 'binary', again.payload, { code: 'ReplayUnmarked' }],
  ['accepted', 'cloudevents', again.payload, { ok: true }],
  ['accepted for a tombstone', 'raw', 'null', { ok: true }],
] as const)('outbox replay --again to Debezium is %s in the %s format', (_, format, payload, expected) => {
  const connection = connectDebezium({ type: 'debezium', topic: 't', format, tombstones: true }, {
    source,
    store: {},
  } as never)

  expect(connection.publisher(undefined).prepare({ ...again, payload })).toMatchObject(expected)
})
