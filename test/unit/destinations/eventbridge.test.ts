import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { EventBridgeDestination } from '../../../src/destinations/eventbridge/kind.js'
import type { OutboundEvent } from '../../../src/core/model/event.js'
import type { Message } from '../../../src/core/ports/index.js'
import { createEventBridgeClient, createEventBridgePublisher } from '../../../src/destinations/eventbridge/connect.js'
import type { EventBridgeEntry } from '../../../src/destinations/eventbridge/entry.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'
import {
  startScriptedService,
  testCredentials,
  type ScriptedService,
} from '../../support/destinations/scripted-service.js'

const traceHeader = 'Root=1-67891233-abcdef012345678912345678;Parent=53995c3f42cd8ad8;Sampled=1'

let service: ScriptedService
let client: ReturnType<typeof createEventBridgeClient>

beforeAll(async () => {
  service = await startScriptedService()
  client = createEventBridgeClient({ requestTimeoutMs: 5000 }, { ...testCredentials, endpoint: service.endpoint })
})

afterAll(async () => {
  client.destroy()
  await service.stop()
})

const createPublisher = (changes: Partial<EventBridgeDestination> = {}) =>
  createEventBridgePublisher({
    client,
    destination: { type: 'eventbridge', eventBusName: 'bus', ...changes },
    source: 'orders',
  })

function prepare(event: OutboundEvent, changes: Partial<EventBridgeDestination> = {}): Message<EventBridgeEntry> {
  const preparation = createPublisher(changes).prepare(event)
  if (!preparation.ok) {
    throw new Error(preparation.reason)
  }
  return preparation.message
}

async function publishWithResponse(body: unknown) {
  service.script({ status: 200, body })
  const result = await createPublisher().publish(['a', 'b', 'c'].map((id) => prepare(outboundEvent({ id }))))
  if (result.kind !== 'answered') {
    throw new Error(`${result.code}: ${result.reason}`)
  }
  return result.entries
}

describe('an EventBridge entry', () => {
  it.each([
    ['Invoice Sent', 'billing'],
    ['toString', 'strings'],
    ['invoice sent', 'orders'],
    ['constructor', 'orders'],
    ['__proto__', 'orders'],
  ])('of type %s gets the source %s with sourceByType', (eventType, source) => {
    const { entry } = prepare(outboundEvent({ eventType }), {
      sourceByType: { 'Invoice Sent': 'billing', toString: 'strings' },
    })

    expect(entry.Source).toBe(source)
    expect(JSON.parse(entry.Detail!)).toMatchObject({ source })
  })

  it('has the CloudEvent as its detail', () => {
    const event = outboundEvent({ headers: JSON.stringify({ 'X-Amzn-Trace-Id': traceHeader, type: 'clash' }) })

    expect(createPublisher().prepare(event)).toMatchObject({ ok: true, droppedHeaders: 0 })
    expect(prepare(event).entry).toEqual({
      EventBusName: 'bus',
      Source: 'orders',
      DetailType: 'OrderCreated',
      Time: new Date('2026-11-29T10:00:00.123Z'),
      TraceHeader: traceHeader,
      Detail:
        '{"specversion":"1.0","id":"0197f3a2-5b1c-7d3e-8f00-0123456789ab","source":"orders","type":"OrderCreated",' +
        '"time":"2026-11-29T10:00:00.123Z","datacontenttype":"application/json","eventversion":1,' +
        `"xamzntraceid":"${traceHeader}","xtype":"clash","data":{"orderId": 42}}`,
    })
  })

  it('has the payload as its detail and the id in its resources in the raw format', () => {
    const event = outboundEvent({ payload: ' {"orderId": 42}' })

    expect(prepare(event, { format: 'raw' }).entry).toMatchObject({ Detail: ' {"orderId": 42}', Resources: [event.id] })
    expect(prepare(event).entry).not.toHaveProperty('Resources')
  })

  it('requires an object payload only in the raw format', () => {
    for (const payload of ['[{}]', '42', 'null', ' true']) {
      expect(createPublisher({ format: 'raw' }).prepare(outboundEvent({ payload }))).toMatchObject({
        ok: false,
        code: 'DetailNotObject',
      })
      expect(createPublisher().prepare(outboundEvent({ payload }))).toMatchObject({ ok: true })
    }
  })

  it('is rejected if the event type exceeds 128 characters', () => {
    expect(createPublisher().prepare(outboundEvent({ eventType: 'x'.repeat(128) }))).toMatchObject({ ok: true })
    expect(createPublisher().prepare(outboundEvent({ eventType: 'x'.repeat(129) }))).toEqual({
      ok: false,
      code: 'DetailTypeTooLong',
      reason:
        'the event type is 129 characters long, which exceeds the EventBridge limit of 128: use a shorter event type',
    })
  })

  it('is sized as 14 bytes for Time plus the bytes of Source, DetailType, Detail and Resources', () => {
    const event = outboundEvent({ id: 'id', eventType: 'é', payload: '{"a":"€"}' })
    // The time counts as 14 bytes, followed by the source, type (2), payload (11) and ID (2).
    expect(prepare(event, { format: 'raw' }).bytes).toBe(14 + 'orders'.length + 2 + 11 + 2)

    const messageWithoutTime = prepare({ ...event, createdAtMs: 9.2e15 }, { format: 'raw' })
    expect(messageWithoutTime.entry).not.toHaveProperty('Time')
    expect(messageWithoutTime.bytes).toBe('orders'.length + 2 + 11 + 2)
  })

  it('is limited to 1,000,000 bytes even if maxBytes is higher', () => {
    const overhead = prepare(outboundEvent({ payload: '{"a":""}' }), { format: 'raw' }).bytes
    const event = (bytes: number) => outboundEvent({ payload: `{"a":"${'x'.repeat(bytes - overhead)}"}` })

    expect(createPublisher({ format: 'raw', maxBytes: 1_048_576 }).prepare(event(1_000_000))).toMatchObject({
      ok: true,
    })
    expect(createPublisher({ format: 'raw', maxBytes: 1_048_576 }).prepare(event(1_000_001))).toMatchObject({
      code: 'TooLarge',
    })
    expect(createPublisher().limits).toEqual({
      maxEntries: 10,
      maxBytes: 1_000_000,
      maxBytesFrom: 'the limit of EventBridge',
    })
  })

  it("is rejected if it exceeds the destination's maxBytes", () => {
    const overhead = prepare(outboundEvent({ payload: '{"a":""}' }), { format: 'raw' }).bytes
    const event = (bytes: number) => outboundEvent({ payload: `{"a":"${'x'.repeat(bytes - overhead)}"}` })

    expect(createPublisher({ format: 'raw', maxBytes: 2000 }).prepare(event(2001))).toEqual({
      ok: false,
      code: 'TooLarge',
      reason:
        "the message is 2001 bytes, which exceeds the bus's limit of 2000 (the setting maxBytes of the destination): store the data elsewhere and put a reference to it in the payload",
    })
  })

  it('omits a trace header that EventBridge would reject', () => {
    for (const header of ['x'.repeat(501), 'Root=\u0007', 'größe', '']) {
      const event = outboundEvent({ headers: JSON.stringify({ 'x-amzn-trace-id': header }) })
      expect(prepare(event).entry).not.toHaveProperty('TraceHeader')
    }
  })
})

describe('EventBridge response handling', () => {
  it('matches results to entries by index, including failures with status 200', async () => {
    const entries = await publishWithResponse({
      FailedEntryCount: 1,
      Entries: [{ EventId: 'm-a' }, { ErrorCode: 'InternalFailure', ErrorMessage: 'try again' }, { EventId: 'm-c' }],
    })

    expect(entries).toEqual([
      { kind: 'accepted', messageId: 'm-a' },
      { kind: 'refused', fault: 'unclear', code: 'InternalFailure', reason: 'try again' },
      { kind: 'accepted', messageId: 'm-c' },
    ])
    expect(service.requests).toHaveLength(1)
    expect(service.requests[0]).toMatchObject({
      target: 'AWSEvents.PutEvents',
      body: { Entries: [{ EventBusName: 'bus', Source: 'orders' }, {}, {}] },
    })
  })

  it('counts an entry as accepted only if it has an ID and no error', async () => {
    const entries = await publishWithResponse({
      FailedEntryCount: 0,
      Entries: [{}, { EventId: 'm', ErrorCode: 'InternalFailure' }, { EventId: 'm-c' }],
    })

    expect(entries.map(({ kind }) => kind)).toEqual(['missing', 'refused', 'accepted'])
  })

  it('treats every result as missing if the response has the wrong number of entries', async () => {
    for (const Entries of [
      undefined,
      [],
      [{ EventId: 'm-1' }, { EventId: 'm-2' }],
      Array.from({ length: 4 }, () => ({ EventId: 'm' })),
    ]) {
      const entries = await publishWithResponse({ FailedEntryCount: 0, Entries })
      expect(entries.map(({ kind }) => kind)).toEqual(['missing', 'missing', 'missing'])
    }
  })

  const classifyEntry = async (ErrorCode: string, ErrorMessage?: string) => {
    const [entry] = await publishWithResponse({ FailedEntryCount: 1, Entries: [{ ErrorCode, ErrorMessage }, {}, {}] })
    return entry?.kind === 'refused' ? entry.fault : entry?.kind
  }

  it('attributes an invalid detail or detail type to the event', async () => {
    expect(await classifyEntry('MalformedDetail', 'Detail is malformed.')).toBe('event')
    expect(await classifyEntry('InvalidArgument', 'Parameter DetailType is not valid. Reason: too long')).toBe('event')
  })

  it('does not attribute an invalid bus name or source to the event', async () => {
    expect(await classifyEntry('InvalidArgument', 'Parameter EventBusName is not valid.')).toBe('unclear')
    expect(await classifyEntry('InvalidArgument', 'Parameter Source is not valid.')).toBe('unclear')
  })

  it('treats a throttled entry as a busy destination', async () => {
    expect(await classifyEntry('ThrottlingException')).toBe('busy')
  })

  it.each([
    'AccessDeniedException',
    'InvalidAccountIdException',
    'NotAuthorizedForSourceException',
    'NotAuthorizedForDetailTypeException',
    'ResourceNotFoundException',
    'InternalFailure',
    'InternalException',
    'RedactionFailure',
    'SomethingNew',
  ])('treats the entry error %s as retryable with an unclear cause', async (code) => {
    expect(await classifyEntry(code)).toBe('unclear')
  })
})
