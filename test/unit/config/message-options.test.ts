import { describe, expect, it } from 'vitest'
import { ConfigDocument } from '../../../src/config/file/document.js'
import { parsePartialConfig } from '../../../src/config/file/parse.js'
import { digestSettings, findDifferentDigests } from '../../../src/config/setting-digests.js'
import { planResources } from '../../../src/local/config/resources.js'

const kinds = {
  debezium: { type: 'debezium', topic: 'orders' },
  eventbridge: { type: 'eventbridge', create: {} },
  kafka: { type: 'kafka', bootstrapServers: 'localhost:9092', topic: 'orders' },
  rabbitmq: { type: 'rabbitmq', url: 'amqp://localhost', exchange: 'orders' },
  sns: { type: 'sns', create: {} },
  sqs: { type: 'sqs', create: {} },
  webhook: { type: 'webhook', url: 'https://example.com/' },
} as const

const parse = (kind: keyof typeof kinds, options: object): unknown =>
  parsePartialConfig({ destinations: { a: { ...kinds[kind], ...options } } }).destinations?.['a']
const mapHeaders = (...names: string[]): object => ({
  headers: Object.fromEntries(names.map((name) => [name, { header: 'h' }])),
})
const mapNumberedHeaders = (count: number): object =>
  mapHeaders(...Array.from({ length: count }, (_, index) => `h${index}`))

describe("a destination's message options", () => {
  it.each([
    ['sqs', { ...mapNumberedHeaders(7), messageGroupId: { header: 'Tenant-Id' } }],
    ['eventbridge', { sourceByType: { 'Invoice Sent': 'shop.billing', constructor: 'a', toString: 'b' } }],
    ['kafka', { ...mapHeaders('id', 'content-type'), ownHeaders: false, tombstones: true, format: 'binary' }],
    [
      'rabbitmq',
      { ...mapHeaders('x-tenant', 'X-Tenant'), format: 'raw', contentType: 'application/vnd.shop+json; v=2' },
    ],
    ['webhook', { contentType: 'application/json; charset=utf-8' }],
    ['webhook', { headers: { 'X-Kind': { column: 'aggregate_type' }, 'X-Stage': { value: 'prod' } } }],
  ] as const)('valid options are accepted for type %s', (kind, options) => {
    expect(parse(kind, options)).toMatchObject(options)
  })

  it.each([
    [
      'eight headers',
      'sqs',
      mapNumberedHeaders(8),
      'headers must have at most 7 entries, not 8, because SQS allows 10',
    ],
    ['a header name that starts with "AWS."', 'sns', mapHeaders('AWS.Tenant'), 'its name must not begin with "AWS."'],
    [
      'consecutive periods in a header name',
      'sqs',
      mapHeaders('a..b'),
      'with no leading, trailing or consecutive periods',
    ],
    ['an eventid header', 'sqs', mapHeaders('eventid'), 'which the relay sets itself'],
    [
      'the binary format',
      'sqs',
      { format: 'binary' },
      'format must be "cloudevents" or "raw", because this destination type supports only text',
    ],
    [
      'messageGroupId on a FIFO queue',
      'sqs',
      { create: { order: 'fifo' }, messageGroupId: { header: 'h' } },
      'messageGroupId applies only to a standard queue',
    ],
    [
      'messageGroupId on a FIFO topic',
      'sns',
      { create: { order: 'fifo' }, messageGroupId: { header: 'h' } },
      'messageGroupId applies only to a standard queue',
    ],
    ['headers', 'eventbridge', mapHeaders('a'), 'This destination type does not support headers'],
    [
      'a * wildcard in sourceByType',
      'eventbridge',
      { sourceByType: { 'Invoice*': 'a' } },
      'sourceByType["Invoice*"]: its name must be an exact event type',
    ],
    ['a ? wildcard in sourceByType', 'eventbridge', { sourceByType: { 'V?': 'a' } }, 'must be an exact event type'],
    [
      'the canary type in sourceByType',
      'eventbridge',
      { sourceByType: { OutboxCanary: 'a' } },
      'canary events must use the top-level source',
    ],
    [
      '__proto__ in sourceByType',
      'eventbridge',
      { sourceByType: { ['__proto__']: 'a' } },
      'must not contain the reserved key "__proto__"',
    ],
    [
      'a source that starts with "aws."',
      'eventbridge',
      { sourceByType: { A: 'aws.s3' } },
      'sourceByType.A must not begin with "aws."',
    ],
    ['an empty source', 'eventbridge', { sourceByType: { A: '' } }, 'sourceByType.A must not be empty'],
    ['a null sourceByType', 'eventbridge', { sourceByType: null }, 'sourceByType must be an object. Received: null'],
    ['a source property', 'eventbridge', { source: 'a' }, 'set sourceByType on its destination'],
    ['sourceByType', 'sqs', { sourceByType: { A: 'a' } }, 'Only a destination of type eventbridge'],
    ['tombstones', 'webhook', { tombstones: true }, 'Only a destination of type kafka or debezium supports tombstones'],
    [
      'header names that differ only in case',
      'webhook',
      mapHeaders('X-Tenant', 'x-tenant'),
      'must not duplicate another name because HTTP headers are case-insensitive',
    ],
    ['a Content-Length header', 'webhook', mapHeaders('Content-Length'), 'controls how the request is transmitted'],
    ['a Webhook-Signature header', 'webhook', mapHeaders('Webhook-Signature'), 'which the relay sets itself'],
    [
      'an Authorization header',
      'webhook',
      { headers: { Authorization: { value: 'Bearer token' } } },
      /Store credentials in the destination's secret$/,
    ],
    ['a space in a header name', 'webhook', mapHeaders('X Tenant'), 'without spaces, colons or other separators'],
    ['a line break in a header value', 'webhook', { headers: { a: { value: 'a\r\nb' } } }, 'must be one line'],
    [
      'a string as a header mapping',
      'webhook',
      { headers: { a: 'Tenant-Id' } },
      'headers.a must be one of {"header": "<name>"}',
    ],
    [
      'a header mapped to the payload column',
      'webhook',
      { headers: { a: { column: 'payload' } } },
      'Supported columns: id, event_type',
    ],
    [
      'two sources for one header',
      'webhook',
      { headers: { a: { header: 'h', value: 'v' } } },
      'headers.a must be one of {"header": "<name>"}',
    ],
    [
      "a CloudEvent's contentType that isn't JSON",
      'webhook',
      { contentType: 'application/avro' },
      'contentType must be a JSON type, such as application/json, unless format is "binary" or "raw"',
    ],
    [
      'contentType unless format is "binary" or "raw"',
      'rabbitmq',
      { contentType: 'application/json' },
      'contentType must be omitted unless format is "binary" or "raw"',
    ],
    [
      'an invalid contentType',
      'rabbitmq',
      { format: 'binary', contentType: 'avro' },
      'contentType must be a media type',
    ],
    ['nine headers', 'debezium', mapNumberedHeaders(9), 'headers must have at most 8 entries, not 9'],
    ['a comma in a header name', 'debezium', mapHeaders('a,b'), 'must not contain ","'],
    ['the reserved CC header', 'rabbitmq', mapHeaders('CC'), 'must not be reserved by RabbitMQ'],
    ['an eventId header', 'kafka', mapHeaders('eventId'), 'which the relay sets itself unless ownHeaders is false'],
  ] as const)('validation rejects %s (destination type: %s)', (_, kind, options, message) => {
    expect(() => parse(kind, options)).toThrow(message)
  })

  it('adding sourceByType is detected as configuration drift', () => {
    const digests = (options: object) =>
      digestSettings({ source: 'shop', destinations: { a: { ...kinds.eventbridge, ...options } } })

    expect(findDifferentDigests(digests({}), digests({ sourceByType: { A: 'a' } }))).toEqual([
      'destinations.a.sourceByType',
    ])
  })

  it('outbox local passes headers and messageGroupId to the relay', () => {
    const options = { headers: { a: { value: 'b' } }, messageGroupId: { header: 'h' } }
    const { destinations } = planResources(
      { a: { ...kinds.sqs, ...options }, b: { ...kinds.sns, ...options } },
      'http://local',
    )

    expect(destinations).toMatchObject({ a: options, b: options })
  })
})

describe('a destination name with a period', () => {
  it('produces valid queue names in the local stack', () => {
    const long = `a.${'x'.repeat(62)}`
    const destinations = {
      'orders.fifo': kinds.sqs,
      'a.b': kinds.eventbridge,
      [long]: { type: 'sns', create: { order: 'fifo' } },
    } as const

    expect(planResources(destinations, 'http://local').queues).toEqual({
      'orders.fifo': expect.stringMatching(/^[\w-]+$/) as string,
      'a.b-target': expect.stringMatching(/^[\w-]+$/) as string,
      [`${long}-subscriber`]: expect.stringMatching(/^[\w-]{1,75}\.fifo$/) as string,
    })
  })

  it('is rejected by outbox local if two destinations would share an environment variable', () => {
    const signed = { ...kinds.webhook, secretArn: 'arn:aws:secretsmanager:eu-west-1:111122223333:secret:a' }

    expect(planResources({ 'a.b': signed }, '').destinations).toMatchObject({
      'a.b': { secretEnv: 'OUTBOX_SECRET_A_B' },
    })
    expect(() => planResources({ 'a.b': signed, a_b: signed }, '')).toThrow(
      'would share the variable OUTBOX_SECRET_A_B with "a_b"',
    )
    expect(() => planResources({ 'a.b': kinds.sqs, 'a-b': kinds.sqs }, '')).toThrow(
      'would share the variable QUEUE_URL_A_B',
    )
  })

  it('is rejected if two created destinations would share a stack output', () => {
    expect(() => parsePartialConfig({ destinations: { 'a.b': kinds.sqs, 'a-b': kinds.sqs } })).toThrow(
      'the stack output DestinationAbArn',
    )
  })

  it('is mapped to the correct position in the configuration file for error messages', () => {
    const text = '{"destinations": {"a.b": {"url": 1}, "a": {"url": 2}}}'
    const document = new ConfigDocument('outbox.json', text)

    expect(document.offsetOf('destinations.a.b.url')).toBe(text.indexOf('"url"'))
  })
})
