import { SpanKind, SpanStatusCode } from '@opentelemetry/api'
import { hrTimeToMilliseconds } from '@opentelemetry/core'
import { expect, it } from 'vitest'
import type { Destination } from '../../../src/destinations/kinds.js'
import { RelayTracing } from '../../../src/telemetry/tracing/relay-tracing.js'
import { dispatcherRig } from '../../support/relay/dispatcher-rig.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'
import { gate, perEntry, type Script } from '../../support/relay/scripted-publisher.js'
import { TestClock } from '../../support/relay/test-clock.js'
import { registerSdk, SPAN_ID, serializeSpan, TRACE_ID, TRACEPARENT } from '../../support/telemetry/tracing.js'

const NOW_MS = Date.UTC(2026, 10, 29)
const headers = JSON.stringify({ Traceparent: TRACEPARENT, tracestate: 'vendor=1', email: 'zoe@example.com' })
const queue: Destination = { type: 'sqs', queueUrl: 'https://sqs.eu-west-1.amazonaws.com/111122223333/orders.fifo' }

async function setUpTracing(script?: Script, destination: object = queue) {
  const [clock, logs] = [new TestClock(), new RecordingTelemetry()]
  clock.advance(NOW_MS)
  const tracing = new RelayTracing(
    { installation: 'shop', destinations: { q: destination as Destination } },
    logs,
    clock,
  )
  const rig = dispatcherRig(script, { clock, observer: await tracing.observer() })
  const settle = async () => {
    await rig.dispatcher.waitForRequests()
    return rig.reported().outcomes
  }
  return { ...rig, logs, settle }
}

it("a delivery attempt's span is a child of the writer's span and lasts as long as its request", async () => {
  const { spans } = registerSdk()
  const { script, open } = gate()
  const { claim, clock, publisher, dispatcher, settle } = await setUpTracing(script)

  claim([
    { headers, attempts: 2, createdAtMs: NOW_MS - 5000, orderingKey: 'zoe', aggregateId: 'zoe', payload: '["zoe"]' },
  ])
  await expect.poll(() => publisher.inFlight).toBe(1)

  clock.advance(30)
  open()
  await dispatcher.waitForRequests()
  clock.advance(200)
  await settle()

  const [span] = spans
  expect(span).toMatchObject({
    name: 'send orders.fifo',
    kind: SpanKind.CLIENT,
    parentSpanContext: { traceId: TRACE_ID, spanId: SPAN_ID },
    links: [{ context: { spanId: SPAN_ID } }],
  })
  // The time in the outbox is the event's initial age of 5,000 ms plus the 30 ms request.
  expect(span?.attributes).toEqual({
    'messaging.system': 'aws_sqs',
    'messaging.operation.name': 'send',
    'messaging.operation.type': 'send',
    'messaging.destination.name': 'orders.fifo',
    'messaging.message.id': '1',
    'cloudevents.event_type': 'OrderCreated',
    'outbox.destination': 'q',
    'outbox.attempt': 3,
    'outbox.outcome': 'delivered',
    'outbox.time_in_outbox_ms': 5030,
  })
  expect([span!.startTime, span!.endTime].map(hrTimeToMilliseconds)).toEqual([NOW_MS, NOW_MS + 30])
  expect(span?.spanContext().traceState?.serialize()).toBe('vendor=1')
  expect(publisher.accepted[0]?.headers).toBe(headers)
})

it('a rejected or oversized event gets an error span with the error code but not the message', async () => {
  const { spans } = registerSdk()
  const rejections = {
    1: { kind: 'refused', fault: 'busy', code: 'Throttled', reason: 'zoe' },
    2: { kind: 'refused', fault: 'event', code: 'invalid value "zoe"', reason: 'zoe' },
  } as const
  const { claim, settle } = await setUpTracing(perEntry(({ id }) => rejections[id as '1' | '2']))

  claim([{ headers, orderingKey: 'k' }, { headers }, { headers, payloadBytes: 2e6 }, { headers, orderingKey: 'k' }])
  expect(await settle()).toContain('4 unsent')

  const summary = spans.map(({ attributes }) =>
    [attributes['messaging.message.id'], attributes['outbox.outcome'], attributes['error.type']].join(),
  )
  expect(summary.sort()).toEqual(['1,retry,Throttled', '2,failed,_OTHER', '3,failed,PayloadTooLarge'])
  expect(spans.map(({ status }) => status.code)).toEqual(spans.map(() => SpanStatusCode.ERROR))
  expect(spans.map(serializeSpan).join()).not.toContain('zoe')
})

it('only an event with a valid, sampled traceparent header gets a span', async () => {
  const { spans } = registerSdk()
  const { claim, settle } = await setUpTracing()
  const ids = `${TRACE_ID}-${SPAN_ID}`
  const traced = [`00-${ids}-03`, `01-${ids}-01-more`]
  const untraced = [
    `00-${ids}-00`,
    `00-${ids}-02`,
    `ff-${ids}-01`,
    `00-${ids}-01-more`,
    `00-${'0'.repeat(32)}-${SPAN_ID}-01`,
    '',
    7,
  ]

  claim([...traced, ...untraced].map((traceparent) => ({ headers: JSON.stringify({ traceparent }) })))
  claim([{ headers: null }, { headers: '[' }])

  expect(await settle()).toHaveLength(11)
  expect(spans.map(({ attributes }) => attributes['messaging.message.id'])).toEqual(['1', '2'])
})

it.each([
  ['SNS', { type: 'sns', topicArn: 'arn:aws:sns:eu-west-1:111122223333:news' }, 'aws.sns send news'],
  [
    'a classic EventBridge bus',
    { type: 'eventbridge', eventBusName: 'arn:aws:events:eu-west-1:111122223333:event-bus/shop' },
    'aws.eventbridge send shop',
  ],
  [
    'a Custom Event Bus',
    { type: 'eventbridgev2', eventBusArn: 'arn:aws:events:eu-west-1:1:event-busv2/shop/id' },
    'aws.eventbridge send shop',
  ],
  ['Kafka', { type: 'kafka', bootstrapServers: 'a:9092', topic: 'orders.v1' }, 'kafka send orders.v1'],
  ['Debezium', { type: 'debezium', topic: 'orders.v1' }, 'debezium send orders.v1'],
  [
    'a named RabbitMQ exchange',
    { type: 'rabbitmq', url: 'amqps://broker/shop', exchange: 'shop/events' },
    'rabbitmq send shop/events',
  ],
  ['the default RabbitMQ exchange', { type: 'rabbitmq', url: 'amqps://broker/shop', exchange: '' }, 'rabbitmq send q'],
  ['a webhook', { type: 'webhook', url: 'https://example.com/token' }, 'webhook send q'],
])('a span identifies the messaging system and destination for %s', async (_, destination, expected) => {
  const { spans } = registerSdk()
  const { claim, settle } = await setUpTracing(undefined, destination)

  claim([{ headers }])
  await settle()

  expect(`${String(spans[0]?.attributes['messaging.system'])} ${spans[0]?.name}`).toBe(expected)
})

it("an error in the application's span processor is logged once without affecting delivery", async () => {
  registerSdk({ onEnd: () => JSON.parse('zoe') as undefined })
  const { claim, settle, logs } = await setUpTracing()

  claim([{ headers }, { headers }])

  expect(await settle()).toEqual(['1 delivered', '2 delivered'])
  expect(logs.logged('spans-lost')).toEqual([{ collector: null, reason: 'the SDK threw SyntaxError' }])
})
