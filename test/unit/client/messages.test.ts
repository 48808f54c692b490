import { describe, expect, it } from 'vitest'
import {
  fromAmqp,
  fromKafka,
  fromVerifiedWebhook,
  InvalidEventError,
} from '../../../src/client/drivers/shared/exports.js'
import { REPLAY_ID_HEADER } from '../../../src/core/model/received-event.js'

const id = '0197f3a2-5b1c-7d3e-8f00-0123456789ab'
const type = 'Größe geändert'
const data = { customer: 'Zoë' }
const cloudEvent = { specversion: '1.0', id, type, replayid: 'r1', data }
const bytes = (text: string): Buffer => Buffer.from(text)
const signedBytes = (text: string): number[] => [...Int8Array.from(bytes(text))]

describe.each([
  ['a CloudEvent', JSON.stringify(cloudEvent), cloudEvent],
  ['a raw payload', JSON.stringify(data), { id, type, data }],
])('a message that contains %s', (_, text, expected) => {
  const value = bytes(text)
  const base64 = value.toString('base64')
  const labels = { eventId: id, eventType: type }
  const pairs = Object.entries(labels)
  const http = { 'Webhook-Id': id, 'Outbox-Event-Type': encodeURIComponent(type) }

  it.each(
    Object.entries({
      KafkaJS: () => fromKafka({ value, headers: { eventId: bytes(id), eventType: [bytes('earlier'), bytes(type)] } }),
      'the Platformatic Kafka client': () =>
        fromKafka({ value, headers: new Map(pairs.map(([name, label]) => [bytes(name), bytes(label)])) }),
      'a Kafka string deserializer': () => fromKafka({ value: text, headers: new Map(pairs) }),
      'a Kafka JSON deserializer': () => fromKafka({ value: JSON.parse(text), headers: new Map(pairs) }),
      'node-rdkafka': () => fromKafka({ value, headers: [{ eventId: bytes(id) }, { eventType: bytes(type) }] }),
      "a Debezium connector's Kafka record": () =>
        fromKafka({ value, headers: { id: bytes(id), eventType: bytes(type), traceparent: null } }),
      'Lambda with Kafka': () =>
        fromKafka({
          value: base64,
          timestampType: 'CREATE_TIME',
          headers: [{ eventId: signedBytes(id) }, { eventType: signedBytes(type) }],
        }),
      amqplib: () => fromAmqp({ content: value, properties: { headers: labels } }),
      'Lambda with Amazon MQ': () =>
        fromAmqp({
          data: base64,
          basicProperties: {
            headers: { eventId: { bytes: signedBytes(id) }, eventType: { bytes: signedBytes(type) } },
          },
        }),
      'a Node.js webhook request': () => fromVerifiedWebhook(value, http),
      'a Fetch API webhook request': () => fromVerifiedWebhook(text, new Headers(http)),
    }),
  )('is parsed into an event if it comes from %s', (_client, read) => {
    expect(read()).toEqual(expected)
  })
})

it.each([
  ['invalid UTF-8', Buffer.from([0, 0xff, 0x80])],
  ['valid JSON', bytes('42')],
])(
  'fromKafka, fromAmqp and fromVerifiedWebhook return an application/avro body as bytes even if it is %s',
  (_, value) => {
    const contentType = 'application/avro'
    const labels = { eventId: id, eventType: type }
    const events = [
      fromKafka({ value, headers: { ...labels, 'content-type': bytes(contentType) } }),
      fromAmqp({ data: value.toString('base64'), basicProperties: { headers: labels, contentType } }),
      fromVerifiedWebhook(value, {
        'webhook-id': id,
        'outbox-event-type': encodeURIComponent(type),
        'Content-Type': contentType,
      }),
    ]

    expect(events).toEqual(Array(3).fill({ id, type, data: value }))
  },
)

describe('a body of bytes', () => {
  const document = JSON.stringify(data)
  const lines = `${document}\n${document}\n`
  const read = (contentType: string, text: string): unknown =>
    fromKafka({ value: bytes(text), headers: { eventId: id, eventType: type, 'content-type': contentType } }).data

  it.each(['application/x-ndjson', 'Application/X-NDJSON; charset=utf-8', 'text/x-ndjson', 'application/ubjson'])(
    'is returned as bytes if its type is %s and it is not a JSON document',
    (contentType) => {
      expect(read(contentType, lines)).toEqual(bytes(lines))
    },
  )

  it.each(['application/json', 'Application/JSON ; charset=utf-8', 'application/vnd.api+json;v=1'])(
    'is rejected if its type is %s and it is not a JSON document',
    (contentType) => {
      expect(() => read(contentType, lines)).toThrow('not valid JSON')
    },
  )

  it.each(['application/vnd.api+json;v=1', 'application/x-json', 'application/x-ndjson; charset=utf-8', 'JSON'])(
    'is parsed if its type is %s and it is a JSON document',
    (contentType) => {
      expect(read(contentType, document)).toEqual(data)
    },
  )
})

it('fromKafka parses a CloudEvent even if its content type is application/octet-stream', () => {
  const value = bytes(JSON.stringify(cloudEvent))

  expect(fromKafka({ value, headers: { 'content-type': 'application/octet-stream' } })).toEqual(cloudEvent)
})

it('fromKafka returns null data for a tombstone from the relay', () => {
  expect(fromKafka({ value: null, headers: { eventId: id, eventType: type } })).toEqual({ id, type, data: null })
})

it('fromVerifiedWebhook ignores the unsigned outbox-event-type header if the body is a CloudEvent', () => {
  expect(fromVerifiedWebhook(JSON.stringify(cloudEvent), { 'webhook-id': id, 'outbox-event-type': 'Other' })).toEqual(
    cloudEvent,
  )
})

it.each(
  Object.entries({
    "another producer's Kafka tombstone": () => fromKafka({ value: null, headers: { id, eventType: type } }),
    'a Kafka record that is not JSON': () => fromKafka({ value: 'private' }),
    "another producer's AMQP message": () => fromAmqp({ content: bytes('{"private":1}'), properties: {} }),
    'the null message that a canceled AMQP consumer receives': () => fromAmqp(null as never),
    'a webhook with a malformed event type header': () =>
      fromVerifiedWebhook('"private"', { 'webhook-id': id, 'outbox-event-type': '%' }),
  }),
)('parsing %s throws an InvalidEventError that contains no payload', (_, read) => {
  expect(read).toThrow(InvalidEventError)
  expect(read).not.toThrow('private')
})

it.each([undefined, '0197f3a2-5b1c-7d3e-8f00-000000000001'])(
  'fromKafka preserves the class of a deserialized CloudEvent if the replay ID header is %s',
  (replayId) => {
    class Parsed {
      readonly specversion = '1.0'
      readonly id = id
      readonly type = type
      readonly #data = data
      get data() {
        return this.#data
      }
      customer() {
        return this.#data.customer
      }
    }
    const value = Object.freeze(new Parsed())
    const event = fromKafka({ value, headers: { [REPLAY_ID_HEADER]: replayId } })

    expect(event).toBeInstanceOf(Parsed)
    expect(event === value).toBe(replayId === undefined)
    expect(event.data).toEqual(data)
    expect((event as unknown as Parsed).customer()).toEqual(data.customer)
    // A typed handler receives a copy like this one.
    expect({ ...event }).toEqual({ specversion: '1.0', id, type, replayid: replayId })
  },
)

it('fromKafka adds the replay ID to a deserialized CloudEvent whose prototype has no constructor', () => {
  const fields = { specversion: '1.0', id, type, data }
  const value = Object.assign(Object.create(Object.create(null) as object) as object, fields)

  expect({ ...fromKafka({ value, headers: { [REPLAY_ID_HEADER]: id } }) }).toEqual({ ...fields, replayid: id })
})

describe('a number in a payload', () => {
  const parse = (json: string): unknown =>
    fromVerifiedWebhook(`{"specversion":"1.0","id":"${id}","type":"A","data":${json}}`, {}).data

  it.each([
    ['the smallest unsafe integer', '9007199254740992'],
    ['a 64-bit ID that a number could represent', '1152921504606846976'],
    ['a negative 64-bit integer', '-9223372036854775808'],
    ['a larger integer that would lose digits', '123456789012345678901234567890'],
    ['a round amount above 2^64', '100000000000000000000000'],
    ['an integer beyond the range of a number', `1${'0'.repeat(400)}`],
  ])('arrives as a string if it is %s', (_, digits) => {
    expect(parse(`{"ids": [${digits}]}`)).toEqual({ ids: [digits] })
  })

  it.each([
    '9007199254740991',
    '6.02e23',
    '602000000000000000000000.0',
    '12345678901234567.5',
    '"id 12345678901234567890"',
    '{"a":1,"a":2}',
    '{"__proto__":{"isAdmin":true}}',
  ])('leaves %s beside a large integer as JSON.parse does', (json) => {
    const [value] = parse(`[${json}, 12345678901234567890]`) as unknown[]

    expect(JSON.stringify(value)).toBe(JSON.stringify(JSON.parse(json)))
  })

  it.each([
    ['{"id":1,"id":9007199254740993}', '9007199254740993'],
    ['{"id":9007199254740993,"id":1}', 1],
    ['{"id":9007199254740993,"id":9007199254740992}', '9007199254740992'],
  ])('takes the last value of the repeated key in %s', (json, expected) => {
    expect(parse(json)).toEqual({ id: expected })
  })

  it.each([
    ['arrays', '[', ']'],
    ['objects', '{"a":', '}'],
  ])('keeps its digits inside 2,000 nested %s', (_, open, close) => {
    const DEPTH = 2_000

    let value = parse(`${open.repeat(DEPTH)}9007199254740993${close.repeat(DEPTH)}`)
    for (let level = 0; level < DEPTH; level++) {
      value = Object.values(value as object)[0]
    }

    expect(value).toBe('9007199254740993')
  })
})
