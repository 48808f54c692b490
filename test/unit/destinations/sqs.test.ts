import { createHash } from 'node:crypto'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { SqsDestination } from '../../../src/destinations/sqs/kind.js'
import type { OutboundEvent } from '../../../src/core/model/event.js'
import type { Message } from '../../../src/core/ports/index.js'
import { createSqsClient, createSqsPublisher } from '../../../src/destinations/sqs/connect.js'
import type { SqsEntry } from '../../../src/destinations/sqs/entry.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'
import {
  startScriptedService,
  testCredentials,
  type ScriptedService,
} from '../../support/destinations/scripted-service.js'

const queueUrl = 'https://sqs.us-east-1.amazonaws.com/123456789012/orders'
const traceparent = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'

let service: ScriptedService
let client: ReturnType<typeof createSqsClient>

beforeAll(async () => {
  service = await startScriptedService()
  client = createSqsClient({ requestTimeoutMs: 5000 }, { ...testCredentials, endpoint: service.endpoint })
})

afterAll(async () => {
  client.destroy()
  await service.stop()
})

const createPublisher = (changes: Partial<SqsDestination> = {}, ownMaxBytes?: number) =>
  createSqsPublisher({ client, destination: { type: 'sqs', queueUrl, ...changes }, source: 'orders', ownMaxBytes })

/** Builds a payload whose raw message has the specified size. */
const buildPayload = (bytes: number) => {
  const overhead = prepare(outboundEvent({ payload: '""' }), { format: 'raw' }).bytes
  return `"${'x'.repeat(bytes - overhead)}"`
}

function prepare(event: OutboundEvent, changes: Partial<SqsDestination> = {}): Message<SqsEntry> {
  const preparation = createPublisher(changes).prepare(event)
  if (!preparation.ok) {
    throw new Error(preparation.reason)
  }
  return preparation.message
}

const toStringAttribute = (StringValue: string) => ({ DataType: 'String', StringValue })
const threeMessages = () => ['a', 'b', 'c'].map((id) => prepare(outboundEvent({ id })))

async function publishWithResponse(body: unknown) {
  service.script({ status: 200, body })
  const result = await createPublisher().publish(threeMessages())
  if (result.kind !== 'answered') {
    throw new Error(`${result.code}: ${result.reason}`)
  }
  return result.entries
}

describe('an SQS message', () => {
  it('has the CloudEvent as its body, with the ID, type and trace as attributes', () => {
    const event = outboundEvent({ headers: JSON.stringify({ traceparent, tenant: 't1', id: 'clash' }) })
    const preparation = createPublisher().prepare(event)

    expect(preparation).toMatchObject({ ok: true, droppedHeaders: 0 })
    expect(prepare(event).entry).toEqual({
      MessageBody:
        '{"specversion":"1.0","id":"0197f3a2-5b1c-7d3e-8f00-0123456789ab","source":"orders","type":"OrderCreated",' +
        '"time":"2026-11-29T10:00:00.123Z","datacontenttype":"application/json","eventversion":1,' +
        `"traceparent":"${traceparent}","tenant":"t1","xid":"clash","data":{"orderId": 42}}`,
      MessageAttributes: {
        eventId: toStringAttribute(event.id),
        eventType: toStringAttribute('OrderCreated'),
        traceparent: toStringAttribute(traceparent),
      },
    })
  })

  it('is the bare payload in the raw format, with the id in an attribute', () => {
    const event = outboundEvent({ payload: '[1, 2]' })

    expect(prepare(event, { format: 'raw' }).entry).toEqual({
      MessageBody: '[1, 2]',
      MessageAttributes: { eventId: toStringAttribute(event.id), eventType: toStringAttribute('OrderCreated') },
    })
  })

  it('omits the traceparent attribute if that header contains a NUL character', () => {
    const event = outboundEvent({ headers: JSON.stringify({ traceparent: '00-\u0000' }) })

    expect(Object.keys(prepare(event).entry.MessageAttributes ?? {})).toEqual(['eventId', 'eventType'])
  })

  it('is sized as the UTF-8 bytes of its body and its attribute names, types and values', () => {
    const event = outboundEvent({ id: 'id', eventType: 'é', payload: '{"a":"€"}' })

    // The payload is 11 bytes. Each attribute adds its name, the type "String" (6) and a 2-byte value.
    expect(prepare(event, { format: 'raw' }).bytes).toBe(11 + ('eventId'.length + 6 + 2) + ('eventType'.length + 6 + 2))
  })

  it("is rejected as TooLarge only above 1 MiB or the destination's maxBytes", () => {
    expect(
      createPublisher({ format: 'raw' }).prepare(outboundEvent({ payload: buildPayload(1_048_576) })),
    ).toMatchObject({
      ok: true,
    })
    expect(createPublisher({ format: 'raw' }).prepare(outboundEvent({ payload: buildPayload(1_048_577) }))).toEqual({
      ok: false,
      code: 'TooLarge',
      reason:
        "the message is 1048577 bytes, which exceeds the queue's limit of 1048576 (the limit of SQS): store the data elsewhere and put a reference to it in the payload",
    })
    expect(
      createPublisher({ format: 'raw', maxBytes: 2000 }).prepare(outboundEvent({ payload: buildPayload(2001) })),
    ).toMatchObject({
      code: 'TooLarge',
    })
  })

  it('is limited to the lowest of 1 MiB, MaximumMessageSize and maxBytes', () => {
    const limits = (ownMaxBytes: number | undefined, maxBytes?: number) =>
      createPublisher({ maxBytes }, ownMaxBytes).limits
    const commonLimits = { maxEntries: 10 }
    const attribute = 'its attribute MaximumMessageSize'
    const setting = 'the setting maxBytes of the destination'

    expect(limits(undefined)).toEqual({ ...commonLimits, maxBytes: 1_048_576, maxBytesFrom: 'the limit of SQS' })
    expect(limits(undefined, 2000)).toEqual({ ...commonLimits, maxBytes: 2000, maxBytesFrom: setting })
    expect(limits(262_144)).toEqual({ ...commonLimits, maxBytes: 262_144, maxBytesFrom: attribute })
    expect(limits(262_144, 2000)).toEqual({ ...commonLimits, maxBytes: 2000, maxBytesFrom: setting })
    expect(limits(262_144, 300_000)).toEqual({ ...commonLimits, maxBytes: 262_144, maxBytesFrom: attribute })
    expect(createPublisher({}, 2000).prepare(outboundEvent({ payload: buildPayload(2001) }))).toMatchObject({
      code: 'TooLarge',
      reason: expect.stringContaining("the queue's limit of 2000 (its attribute MaximumMessageSize)") as string,
    })
  })

  it.each([
    ['U+0001', 'Order\u0001'],
    ['U+FFFE', 'Order\uFFFE'],
  ])('is rejected if its event type has the forbidden character %s', (_, eventType) => {
    expect(createPublisher().prepare(outboundEvent({ eventType }))).toMatchObject({
      ok: false,
      code: 'InvalidCharacters',
    })
  })

  it('escapes forbidden characters in its payload', () => {
    expect(prepare(outboundEvent({ payload: '{"a":"\uFFFF"}' }), { format: 'raw' }).entry.MessageBody).toBe(
      '{"a":"\\uffff"}',
    )
  })

  it('is rejected if it is empty', () => {
    expect(createPublisher({ format: 'raw' }).prepare(outboundEvent({ payload: '' }))).toMatchObject({
      ok: false,
      code: 'EmptyBody',
    })
  })
})

describe('a message to a FIFO queue', () => {
  const fifo = { queueUrl: `${queueUrl}.fifo` }
  const getFifoIds = (changes: Partial<OutboundEvent>) => {
    const { MessageGroupId, MessageDeduplicationId } = prepare(outboundEvent({ id: 'e-1', ...changes }), fifo).entry
    return [MessageGroupId, MessageDeduplicationId]
  }

  it('uses the ordering key as its group and the event ID for deduplication', () => {
    expect(getFifoIds({ orderingKey: 'customer-7' })).toEqual(['customer-7', 'e-1'])
  })

  it('uses the event ID as its group if there is no ordering key', () => {
    expect(getFifoIds({})).toEqual(['e-1', 'e-1'])
  })

  it("uses the key's SHA-256 hash as its group only if the key is not a valid group ID", () => {
    const sha256 = (key: string) => createHash('sha256').update(key, 'utf8').digest('hex')

    for (const orderingKey of ['customer 7', 'größe', 'k'.repeat(129), '']) {
      expect(getFifoIds({ orderingKey })).toEqual([sha256(orderingKey), 'e-1'])
    }
    expect(getFifoIds({ orderingKey: 'k'.repeat(128) })).toEqual(['k'.repeat(128), 'e-1'])
    expect(getFifoIds({ orderingKey: '!"#$%&\'()*+,-./:;<=>?@[\\]^_`{|}~' })[0]).toBe(
      '!"#$%&\'()*+,-./:;<=>?@[\\]^_`{|}~',
    )
  })

  it('has a new deduplication ID for each replay', () => {
    expect(getFifoIds({ replayId: 'r-2' })).toEqual(['e-1', 'e-1-r-2'])
  })
})

it('a message to a standard queue does not use the ordering key as a group', () => {
  expect(prepare(outboundEvent({ orderingKey: 'customer-7' })).entry).not.toHaveProperty('MessageGroupId')
})

describe('SQS response handling', () => {
  it('matches results to entries by Id in any order', async () => {
    const entries = await publishWithResponse({
      Successful: [
        { Id: '2', MessageId: 'm-c', MD5OfMessageBody: 'not looked at' },
        { Id: '0', MessageId: 'm-a', MD5OfMessageBody: 'x' },
      ],
      Failed: [{ Id: '1', Code: 'InternalError', Message: 'try again', SenderFault: false }],
    })

    expect(entries).toEqual([
      { kind: 'accepted', messageId: 'm-a' },
      { kind: 'refused', fault: 'unclear', code: 'InternalError', reason: 'try again' },
      { kind: 'accepted', messageId: 'm-c' },
    ])
    expect(service.requests).toHaveLength(1)
    expect(service.requests[0]).toMatchObject({
      target: 'AmazonSQS.SendMessageBatch',
      body: { QueueUrl: queueUrl, Entries: [{ Id: '0' }, { Id: '1' }, { Id: '2' }] },
    })
  })

  it('tolerates a missing Successful or Failed list', async () => {
    const Successful = ['0', '1', '2'].map((Id) => ({ Id, MessageId: Id, MD5OfMessageBody: '' }))

    expect((await publishWithResponse({ Successful })).map(({ kind }) => kind)).toEqual([
      'accepted',
      'accepted',
      'accepted',
    ])

    const Failed = ['0', '1', '2'].map((Id) => ({ Id, Code: 'InvalidMessageContents', SenderFault: true }))
    expect((await publishWithResponse({ Failed })).map(({ kind }) => kind)).toEqual(['refused', 'refused', 'refused'])
    expect((await publishWithResponse({})).map(({ kind }) => kind)).toEqual(['missing', 'missing', 'missing'])
  })

  it('never accepts an entry that is in both Successful and Failed, or in neither', async () => {
    const entries = await publishWithResponse({
      Successful: [
        { Id: '0', MessageId: 'm' },
        { Id: '7', MessageId: 'stranger' },
      ],
      Failed: [{ Id: '0', Code: 'InternalError', SenderFault: false }],
    })

    expect(entries.map(({ kind }) => kind)).toEqual(['refused', 'missing', 'missing'])
  })

  const classifyEntry = async (Code: string | undefined, SenderFault: boolean, Message?: string) => {
    const [entry] = await publishWithResponse({ Failed: [{ Id: '0', Code, SenderFault, Message }] })
    return entry?.kind === 'refused' ? entry.fault : entry?.kind
  }

  it('attributes invalid content and unknown sender faults to the event', async () => {
    // Either a known error code or SenderFault is enough to attribute the error to the event.
    expect(await classifyEntry('InvalidParameterValue', true, 'Message must be shorter than 262144 bytes.')).toBe(
      'event',
    )
    expect(await classifyEntry('InvalidMessageContents', false)).toBe('event')
    expect(await classifyEntry('SomethingNew', true)).toBe('event')
  })

  it.each([
    'AccessDenied',
    'AccessDeniedException',
    'AWS.SimpleQueueService.NonExistentQueue',
    'KmsAccessDenied',
    'KMS.DisabledException',
  ])('does not attribute the entry error %s to the event despite SenderFault', async (code) => {
    expect(await classifyEntry(code, true)).toBe('unclear')
  })

  it.each(['KmsThrottled', 'RequestThrottled', 'ThrottlingException'])(
    'treats the entry error %s as a busy destination',
    async (code) => {
      expect(await classifyEntry(code, true)).toBe('busy')
    },
  )

  it('does not attribute a queue type mismatch to the event', async () => {
    expect(
      await classifyEntry(
        'InvalidParameterValue',
        true,
        'The request includes a parameter that is not valid for this queue type',
      ),
    ).toBe('unclear')
  })

  it('treats InternalError or a missing error code as retryable with an unclear cause', async () => {
    expect(await classifyEntry('InternalError', false)).toBe('unclear')
    expect(await classifyEntry(undefined, false)).toBe('unclear')
  })
})
