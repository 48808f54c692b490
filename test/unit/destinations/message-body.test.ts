import { createHmac } from 'node:crypto'
import Fastify from 'fastify'
import { describe, expect, it } from 'vitest'
import type { OutboundEvent } from '../../../src/core/model/event.js'
import { prepare } from '../../../src/core/relay/prepare.js'
import type { RecordOptions } from '../../../src/destinations/shared/kafka-options.js'
import { createRecordEncoder } from '../../../src/destinations/shared/kafka-record.js'
import { loadConnect } from '../../../src/destinations/publishers.js'
import { connect } from '../../../src/destinations/webhook/connect.js'
import { openPublisher, send } from '../../support/destinations/open-publisher.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'
import { SIGNING_SECRET, startWebhookEndpoint } from '../../support/destinations/webhook-endpoint.js'

const ALL_BYTES = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte))
const toBinaryPayload = (base64: string): string => JSON.stringify({ base64 })

/** Returns the record's value and header names, or the rejection code. */
function encode(options: RecordOptions, changes: Partial<OutboundEvent>): object {
  const preparation = createRecordEncoder(options, 'shop', { bytes: 9999, from: '' })(outboundEvent(changes))
  if (!preparation.ok) {
    return { code: preparation.code }
  }
  const { value, headers } = preparation.message.entry
  return { value, headers: [...headers.keys()].join() }
}

describe('the binary format', () => {
  const base64 = ALL_BYTES.toString('base64')

  it.each([
    ['on one line', toBinaryPayload(base64)],
    ['with a line break every 76 characters', toBinaryPayload(base64.replaceAll(/.{76}/g, '$&\n'))],
    ['without padding', toBinaryPayload(base64.replaceAll('=', ''))],
    ['with PHP-style escaped slashes', toBinaryPayload(base64).replaceAll('/', '\\/')],
  ])('decodes base64 %s', (_, payload) => {
    expect(encode({ format: 'binary' }, { payload })).toMatchObject({ value: ALL_BYTES })
  })

  it.each([
    toBinaryPayload('a'),
    toBinaryPayload('YQ==YQ=='),
    toBinaryPayload('YW*J'),
    toBinaryPayload('-_-_'),
    '{"base64": 1}',
    '{"base64": "", "more": 1}',
    '[]',
    'null',
  ])('rejects the payload %s as InvalidBinaryPayload', (payload) => {
    expect(encode({ format: 'binary' }, { payload })).toEqual({ code: 'InvalidBinaryPayload' })
  })

  it.each([
    { type: 'kafka', bootstrapServers: '127.0.0.1:9092', topic: 'orders' },
    { type: 'rabbitmq', url: 'amqp://127.0.0.1', exchange: 'orders' },
    { type: 'webhook', url: 'http://127.0.0.1/' },
  ] as const)('applies maxBytes to the decoded size for a $type destination', async (destination) => {
    const publisher = openPublisher(await loadConnect(destination.type), {
      ...destination,
      format: 'binary',
      maxBytes: 10_000,
    })
    const context = {
      largeEvents: { read: () => Promise.resolve(null) },
      settings: { policy: { maxAttempts: 1, baseMs: 1, capMs: 1 } },
      random: { next: () => 0, uuid: () => crypto.randomUUID() },
      telemetry: new RecordingTelemetry(),
    }
    const preparePayload = (bytes: number): Promise<unknown> => {
      const payload = toBinaryPayload(Buffer.alloc(bytes, 0xff).toString('base64')).replaceAll('/', '\\/')
      return prepare(outboundEvent({ payload }), 'orders', publisher, context)
    }

    expect(await preparePayload(9700)).toHaveProperty('entry')
    expect(await preparePayload(10_001)).toMatchObject({ errorCode: 'TooLarge' })
  })

  it("computes a webhook's signature over the decoded bytes", async () => {
    const endpoint = await startWebhookEndpoint()
    const settings = { type: 'webhook', url: endpoint.url, format: 'binary', contentType: 'application/avro' } as const

    await send(openPublisher(connect, settings, SIGNING_SECRET), [{ payload: toBinaryPayload(base64) }])
    const { headers, bytes } = endpoint.requests[0]!
    const signature = createHmac('sha256', Buffer.from(SIGNING_SECRET.slice('whsec_'.length), 'base64'))
      .update(`${headers['webhook-id']}.${headers['webhook-timestamp']}.`)
      .update(bytes)

    expect(bytes).toEqual(ALL_BYTES)
    expect(headers).toMatchObject({
      'content-type': 'application/avro',
      'webhook-signature': `v1,${signature.digest('base64')}`,
    })
  })
})

describe("a webhook's CloudEvent", () => {
  it.each([
    [undefined, 415],
    ['application/json', 204],
  ])("with contentType %s gets a %i from Fastify's default parser", async (contentType, status) => {
    const endpoint = await startWebhookEndpoint()
    const receiver = Fastify().post('/', (request, reply) =>
      reply.code('data' in Object(request.body) ? 204 : 400).send(),
    )

    await send(openPublisher(connect, { type: 'webhook', url: endpoint.url, contentType }))
    const { headers, bytes } = endpoint.requests[0]!

    expect(await receiver.inject({ method: 'POST', url: '/', headers, body: bytes })).toHaveProperty(
      'statusCode',
      status,
    )
  })
})

describe('a Kafka tombstone', () => {
  it.each(['cloudevents', 'raw', 'binary'] as const)('has no value or content type in the %s format', (format) => {
    expect(encode({ format, tombstones: true }, { payload: ' null\n' })).toEqual({
      value: null,
      headers: 'eventId,eventType',
    })
  })

  it('requires both the tombstones option and a null payload', () => {
    expect(encode({ format: 'raw' }, { payload: 'null' })).toMatchObject({ value: Buffer.from('null') })
    expect(encode({ format: 'raw', tombstones: true }, { payload: '[null]' })).toMatchObject({
      value: Buffer.from('[null]'),
    })
    expect(encode({ format: 'binary', tombstones: true }, { payload: toBinaryPayload('') })).toMatchObject({
      value: Buffer.alloc(0),
    })
  })
})
