import { describe, expect, it, onTestFinished } from 'vitest'
import { isOutcome, prepare } from '../../../src/core/relay/prepare.js'
import type { Destination, DestinationType } from '../../../src/destinations/kinds.js'
import { loadConnect } from '../../../src/destinations/publishers.js'
import type { ConnectOptions } from '../../../src/destinations/shared/connection.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'

const SETTINGS: Record<DestinationType, object> = {
  debezium: { topic: 'orders' },
  eventbridge: { eventBusName: 'orders' },
  eventbridgev2: { eventBusArn: 'arn:aws:events:eu-central-1:111122223333:event-busv2/orders/abc' },
  kafka: { bootstrapServers: '127.0.0.1:1', topic: 'orders' },
  rabbitmq: { url: 'amqp://127.0.0.1:1', exchange: 'orders' },
  sns: { topicArn: 'arn:aws:sns:eu-central-1:111122223333:orders' },
  sqs: { queueUrl: 'http://127.0.0.1:1/111122223333/orders' },
  webhook: { url: 'http://127.0.0.1:1' },
}
const HEADERS = '{"tenant":"t1","retries":3,"source":"app","traceparent":["a"],"Cookie":["s3cret"]}'

/** Encodes an event without sending it. Returns the text of the whole request entry. */
async function encode(type: DestinationType, headers: string, maxBytes?: number) {
  const connect = await loadConnect(type)
  const options = { source: 'orders', requestTimeoutMs: 1000, store: {} } as ConnectOptions
  const connection = connect({ type, ...SETTINGS[type], maxBytes } as Destination, options)
  onTestFinished(() => connection.close?.())

  const message = await prepare(outboundEvent({ headers }), 'orders', connection.publisher(undefined), {
    largeEvents: { read: () => Promise.resolve(null) },
    settings: { policy: { maxAttempts: 1, baseMs: 1, capMs: 1 } },
    random: { next: () => 0, uuid: () => crypto.randomUUID() },
    telemetry: new RecordingTelemetry(),
  })
  if (isOutcome(message)) {
    throw new Error(JSON.stringify(message))
  }

  const fields = Object.values(message.entry as object).map((field: unknown) => {
    const isText = typeof field === 'string' || Buffer.isBuffer(field)
    return isText ? field.toString() : JSON.stringify(field instanceof Map ? [...field].map(String) : field)
  })
  return { text: fields.join('\n'), bytes: message.bytes }
}

describe.each(Object.keys(SETTINGS) as DestinationType[])('a message for %s', (type) => {
  it('has converted and renamed headers only in its CloudEvent, and no credential', async () => {
    const { text } = await encode(type, HEADERS)

    expect(text).toContain('"tenant":"t1","retries":"3","xsource":"app","traceparent":"[\\"a\\"]","data":')
    expect(text.match(/traceparent/g)).toHaveLength(1)
    expect(text).not.toContain('s3cret')
  })

  it('omits converted and renamed headers if they would make it too large', async () => {
    const plain = await encode(type, '{"tenant":"t1"}')

    expect(await encode(type, HEADERS, plain.bytes)).toEqual(plain)
  })
})
