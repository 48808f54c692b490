import { context, propagation, SpanKind, SpanStatusCode, trace } from '@opentelemetry/api'
import pg from 'pg'
import { afterAll, expect, it } from 'vitest'
import {
  createInbox,
  eventHandler,
  fromAmqp,
  fromKafka,
  fromVerifiedWebhook,
  sqsHandler,
  sqsRecordHandler,
} from '../../../src/client/drivers/pg.js'
import { inboxSql } from '../../../src/store/migrate/schema-sql.js'
import { freshDatabase } from '../../support/database/postgres.js'
import { registerSdk, SPAN_ID, serializeSpan, TRACE_ID, TRACEPARENT } from '../../support/telemetry/tracing.js'

const database = await freshDatabase('inbox_tracing')
await database.query(inboxSql({ schema: 'outbox' }))
const pool = new pg.Pool({ connectionString: database.url() }).on('error', () => undefined)
afterAll(() => pool.end())
const inbox = createInbox({ database: pool, consumer: 'stock' })

const newEvent = (overrides: object = { traceparent: TRACEPARENT }) => ({
  specversion: '1.0',
  id: crypto.randomUUID(),
  type: 'Reserved',
  data: { email: 'zoe@example.com' },
  ...overrides,
})
const activeSpanId = () => Promise.resolve(trace.getActiveSpan()?.spanContext().spanId)
const buildRecord = (body: unknown, attributes: Readonly<Record<string, string>> = {}) => ({
  messageId: 'm',
  body: JSON.stringify(body),
  eventSourceARN: 'arn:aws:sqs:eu-west-1:111122223333:orders',
  attributes: {},
  messageAttributes: Object.fromEntries(
    Object.entries(attributes).map(([name, stringValue]) => [name, { stringValue }]),
  ),
})

it('each inbox entry point runs the handler in a child of the span that wrote the event', async () => {
  const { spans } = registerSdk()
  const handlerSpanIds: unknown[] = []
  const effect = async () => handlerSpanIds.push(await activeSpanId())
  const handle = eventHandler(inbox, { Reserved: effect })
  const handleRecord = sqsRecordHandler(inbox, { Reserved: effect })

  const raw = () => ({ eventId: crypto.randomUUID(), eventType: 'Reserved', traceparent: TRACEPARENT })
  const MessageAttributes = Object.fromEntries(Object.entries(raw()).map(([name, Value]) => [name, { Value }]))
  const consumers = [
    () => inbox.handle(newEvent(), effect),
    async () => {
      const client = await pool.connect()
      await client.query('BEGIN')
      await inbox.once(client, newEvent(), effect)
      await client.query('COMMIT')
      client.release()
    },
    () => sqsHandler(inbox, { Reserved: effect })({ Records: [buildRecord(newEvent())] }),
    () => handleRecord(buildRecord({}, raw())),
    () => handleRecord(buildRecord({ Type: 'Notification', Message: '{}', MessageAttributes })),
    () => handleRecord(buildRecord({ 'detail-type': 'Reserved', detail: newEvent() })),
    () => handle(fromKafka({ value: '{}', headers: { ...raw(), traceparent: Buffer.from(TRACEPARENT) } })),
    () => handle(fromAmqp({ content: Buffer.from('{}'), properties: { headers: raw() } })),
    () =>
      handle(
        fromVerifiedWebhook('{}', { ...raw(), 'webhook-id': crypto.randomUUID(), 'outbox-event-type': 'Reserved' }),
      ),
  ]

  for (const consume of consumers) {
    await consume()
  }

  expect(spans.map((span) => [span.spanContext().traceId, span.parentSpanContext?.spanId, span.kind])).toEqual(
    consumers.map(() => [TRACE_ID, SPAN_ID, SpanKind.CONSUMER]),
  )
  expect(handlerSpanIds).toEqual(spans.map((span) => span.spanContext().spanId))
})

it('failed, handled and duplicate deliveries each get a span without the payload or error text', async () => {
  const { spans } = registerSdk()
  const event = newEvent()
  const deliver = (sql: string) =>
    sqsHandler(inbox, { Reserved: (_, tx) => tx.query(sql) }, () => undefined)({ Records: [buildRecord(event)] })
  for (const sql of [`SELECT '${event.data.email}'::int`, 'SELECT 1', 'SELECT 1']) {
    await deliver(sql)
  }

  expect(
    spans.map(({ attributes, status }) => [attributes['outbox.outcome'], attributes['error.type'], status]),
  ).toEqual([
    ['failed', '22P02', { code: SpanStatusCode.ERROR }],
    ['handled', undefined, { code: SpanStatusCode.UNSET }],
    ['duplicate', undefined, { code: SpanStatusCode.UNSET }],
  ])
  expect(spans.map((span) => span.parentSpanContext?.spanId)).toEqual([SPAN_ID, SPAN_ID, SPAN_ID])
  expect(spans[1]?.name).toBe('process orders')
  expect(spans[1]?.attributes).toEqual({
    'messaging.system': 'aws_sqs',
    'messaging.operation.name': 'process',
    'messaging.operation.type': 'process',
    'messaging.destination.name': 'orders',
    'messaging.consumer.group.name': 'stock',
    'messaging.message.id': event.id,
    'cloudevents.event_type': 'Reserved',
    'outbox.outcome': 'handled',
  })
  await expect(inbox.handle(JSON.stringify(event), activeSpanId)).rejects.toThrow('event is JSON text')
  expect(spans.map(serializeSpan).join()).not.toContain('zoe')
})

it("an SQS message's span is a child of its traceparent if valid, or of the invocation's span otherwise", async () => {
  const { tracer, spans } = registerSdk()
  const handler = sqsHandler(inbox, { Reserved: () => Promise.reject(new Error('no')) }, () => undefined)
  const Records = [newEvent(), newEvent({}), newEvent({ traceparent: '00-invalid' })].map((event) => buildRecord(event))
  const batch = tracer.startSpan('invocation')
  await context.with(trace.setSpan(context.active(), batch), () => handler({ Records }))
  const { spanId } = batch.spanContext()

  expect(spans.map((span) => [span.parentSpanContext?.spanId, span.links.map((link) => link.context.spanId)])).toEqual([
    [SPAN_ID, [SPAN_ID, spanId]],
    [spanId, []],
    [spanId, []],
  ])
})

it("the inbox's span is a child of a broker client's span that already continues the event's trace", async () => {
  const { tracer, spans } = registerSdk()
  const remote = propagation.extract(context.active(), { traceparent: TRACEPARENT })
  const client = tracer.startSpan('kafka', {}, remote)
  await context.with(trace.setSpan(remote, client), () => inbox.handle(newEvent(), activeSpanId))

  expect(spans[0]?.parentSpanContext?.spanId).toBe(client.spanContext().spanId)
})

it("the inbox restores an unsampled event's trace state and baggage without recording a span", async () => {
  const { spans } = registerSdk()
  const event = newEvent({
    traceparent: TRACEPARENT.replace(/01$/, '00'),
    tracestate: 'vendor=1',
    baggage: 'tenant=t1',
  })
  const read = () => {
    const { traceId, traceState } = trace.getActiveSpan()!.spanContext()
    return Promise.resolve([
      traceId,
      traceState?.serialize(),
      propagation.getActiveBaggage()?.getEntry('tenant')?.value,
    ])
  }

  expect(await inbox.handle(event, read)).toEqual({ handled: true, value: [TRACE_ID, 'vendor=1', 't1'] })
  expect(spans).toEqual([])
})

it("the inbox continues an event's trace without a W3C propagator", async () => {
  const { spans } = registerSdk()
  propagation.disable()

  await inbox.handle(newEvent(), activeSpanId)

  expect(spans[0]?.parentSpanContext).toMatchObject({ traceId: TRACE_ID, spanId: SPAN_ID })
})

it.each(['onStart', 'onEnd'])('the inbox handles an event even if a span processor throws in %s', async (hook) => {
  registerSdk({ [hook]: () => JSON.parse('{') as unknown })
  expect(await inbox.handle(newEvent(), () => Promise.resolve(1))).toEqual({ handled: true, value: 1 })
})
