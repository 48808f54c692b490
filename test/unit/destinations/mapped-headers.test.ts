import { describe, expect, it } from 'vitest'
import type { OutboundEvent } from '../../../src/core/model/event.js'
import type { Preparation } from '../../../src/core/ports/index.js'
import { encodeEntry as encodeForRabbitmq } from '../../../src/destinations/rabbitmq/entry.js'
import type { RecordOptions } from '../../../src/destinations/shared/kafka-options.js'
import { createRecordEncoder } from '../../../src/destinations/shared/kafka-record.js'
import { encodeEntry as encodeForSns } from '../../../src/destinations/sns/entry.js'
import { encodeEntry as encodeForSqs } from '../../../src/destinations/sqs/entry.js'
import { connect, encodeEntry as encodeForWebhook } from '../../../src/destinations/webhook/connect.js'
import { openPublisher, send } from '../../support/destinations/open-publisher.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'
import { startWebhookEndpoint } from '../../support/destinations/webhook-endpoint.js'

const { id } = outboundEvent()
const limit = { bytes: 100_000, from: 'the test' }
const headers = { tenant: { header: 'Tenant-Id' } }
const queue = { type: 'sqs', queueUrl: 'https://sqs.eu-west-1.amazonaws.com/111122223333/orders' } as const
const topic = { type: 'sns', topicArn: 'arn:aws:sns:eu-west-1:111122223333:orders' } as const

const withTenant = (value: unknown): OutboundEvent => outboundEvent({ headers: JSON.stringify({ 'Tenant-Id': value }) })

function getEntry<Entry>(preparation: Preparation<Entry>): Entry {
  if (!preparation.ok) {
    throw new Error(preparation.reason)
  }
  return preparation.message.entry
}

function recordHeaders(options: RecordOptions, event: OutboundEvent): (readonly [string, string | null])[] {
  const record = getEntry(createRecordEncoder(options, 'shop', limit)(event))
  return [...record.headers].map(([name, value]) => [name.toString(), value?.toString() ?? null])
}

const encoders = {
  kafka: createRecordEncoder({ headers }, 'shop', limit),
  rabbitmq: (event: OutboundEvent) => encodeForRabbitmq(event, {}, { headers, source: 'shop', limit }),
  sns: (event: OutboundEvent) => encodeForSns(event, { ...topic, headers }, 'shop', limit),
  sqs: (event: OutboundEvent) => encodeForSqs(event, { ...queue, headers }, 'shop', limit),
  webhook: (event: OutboundEvent) => encodeForWebhook(event, { headers, source: 'shop', limit }),
}

describe("a destination's headers option", () => {
  it('adds only the configured headers, columns and constants after the built-in headers', () => {
    const event = outboundEvent({ aggregateType: 'order', headers: '{"tenant-id": "t1", "Secret": "s"}' })
    const mapping = {
      ...headers,
      kind: { column: 'aggregate_type' },
      key: { column: 'ordering_key' },
      at: { column: 'created_at' },
      stage: { value: 'prod' },
      inherited: { header: 'constructor' },
    } as const

    expect(recordHeaders({ format: 'raw', headers: mapping }, event)).toEqual([
      ['content-type', 'application/json'],
      ['eventId', id],
      ['eventType', 'OrderCreated'],
      ['tenant', 't1'],
      ['kind', 'order'],
      ['at', '2026-11-29T10:00:00.123Z'],
      ['stage', 'prod'],
    ])
  })

  it.each([
    ['{"Tenant-Id": 9007199254740993}', '9007199254740993'],
    ['{"a\\"1": -1.0e+3, "Tenant-Id": "\\\\ 12 \\" 3"}', '\\ 12 " 3'],
    ['{"Tenant-Id": false}', 'false'],
    ['{"Tenant-Id": ""}', ''],
    ['{"Tenant-Id": null}', null],
    ['{"tenant-id": "other", "Tenant-Id": "exact"}', 'exact'],
  ])('copies the value from %s to a Kafka record with ownHeaders: false', (json, value) => {
    expect(recordHeaders({ ownHeaders: false, headers }, outboundEvent({ headers: json }))).toEqual([['tenant', value]])
  })

  it.each([
    ['a line break', 'private\r\nX-Admin: 1', 'InvalidHeader', ['webhook']],
    ['a NUL', 'private\0', 'InvalidHeader', ['sns', 'sqs', 'webhook']],
    ['half a surrogate pair', 'private\uD83D', 'InvalidHeader', Object.keys(encoders)],
    ['an object', { private: 1 }, 'InvalidHeader', Object.keys(encoders)],
    ['8,000 bytes', 'private.'.repeat(1000), 'HeadersTooLarge', ['rabbitmq', 'webhook']],
  ])('rejects a value with %s at destinations that forbid it, without leaking the value', (_, value, code, kinds) => {
    const rejections = Object.entries(encoders).flatMap(([kind, encode]) => {
      const preparation = encode(withTenant(value))
      return preparation.ok ? [] : [{ kind, code: preparation.code, quotes: preparation.reason.includes('private') }]
    })

    expect(rejections).toEqual(kinds.map((kind) => ({ kind, code, quotes: false })))
  })

  it.each(['kafka', 'sns', 'sqs'] as const)('adds to the message size that is checked against the %s limit', (kind) => {
    const payload = JSON.stringify(['x'.repeat(90_000)])

    expect(encoders[kind]({ ...outboundEvent({ headers: `{"other": "${'x'.repeat(6000)}"}` }), payload }).ok).toBe(true)
    expect(encoders[kind]({ ...withTenant('x'.repeat(6000)), payload })).toMatchObject({ code: 'TooLarge' })
  })

  it.each(['sns', 'sqs'] as const)('sets %s message attributes only for non-empty values', (kind) => {
    const encodeAttribute = (value: unknown): unknown =>
      getEntry<{ MessageAttributes?: Record<string, unknown> }>(encoders[kind](withTenant(value))).MessageAttributes?.[
        'tenant'
      ]

    expect(['東京', '', null].map(encodeAttribute)).toEqual([
      { DataType: 'String', StringValue: '東京' },
      undefined,
      undefined,
    ])
  })

  it('sets RabbitMQ message headers', () => {
    expect(getEntry(encoders.rabbitmq(withTenant('東京'))).options.headers).toEqual({
      eventId: id,
      eventType: 'OrderCreated',
      tenant: '東京',
    })
  })

  it("sends UTF-8 headers to a webhook without overriding the secret's headers", async () => {
    const endpoint = await startWebhookEndpoint()
    const mapping = { ...headers, 'X-Api-Key': { header: 'Tenant-Id' } }
    const publisher = openPublisher(
      connect,
      { type: 'webhook', url: endpoint.url, headers: mapping },
      { headers: { 'x-api-KEY': 'key' } },
    )

    expect(await send(publisher, [withTenant('Müller 東京 😀')])).toMatchObject([{ kind: 'accepted' }])

    const received = endpoint.requests[0]!.headers
    expect(Buffer.from(received['tenant']!, 'latin1').toString()).toBe('Müller 東京 😀')
    expect(received['x-api-key']).toBe('key')
  })
})

describe('the message group on a standard queue or topic', () => {
  const messageGroupId = headers.tenant

  it.each([
    ['copied from a string header', 't1', 't1'],
    ['converted from a numeric header', 42, '42'],
    ['hashed if the header contains a space', 'two words', expect.stringMatching(/^[\da-f]{64}$/)],
    ['omitted if the header is empty', '', undefined],
    ['omitted if the header is missing', undefined, undefined],
    ['omitted if the header is an array', [], undefined],
  ])('is %s', (_, value, group) => {
    const entries = [
      getEntry(encodeForSqs(withTenant(value), { ...queue, messageGroupId }, 'shop', limit)),
      getEntry(encodeForSns(withTenant(value), { ...topic, messageGroupId }, 'shop', limit)),
    ]

    expect(entries.map((entry) => [entry.MessageGroupId, entry.MessageDeduplicationId])).toEqual([
      [group, undefined],
      [group, undefined],
    ])
  })
})
