import { createHash } from 'node:crypto'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { SnsDestination } from '../../../src/destinations/sns/kind.js'
import type { OutboundEvent } from '../../../src/core/model/event.js'
import type { Message } from '../../../src/core/ports/index.js'
import { createSnsClient, createSnsPublisher } from '../../../src/destinations/sns/connect.js'
import type { SnsEntry } from '../../../src/destinations/sns/entry.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'
import {
  buildSnsResponse,
  startScriptedService,
  testCredentials,
  type ScriptedService,
} from '../../support/destinations/scripted-service.js'

const topicArn = 'arn:aws:sns:us-east-1:123456789012:orders'
const traceparent = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'

let service: ScriptedService
let client: ReturnType<typeof createSnsClient>

beforeAll(async () => {
  service = await startScriptedService()
  client = createSnsClient({ requestTimeoutMs: 5000 }, { ...testCredentials, endpoint: service.endpoint })
})

afterAll(async () => {
  client.destroy()
  await service.stop()
})

const createPublisher = (changes: Partial<SnsDestination> = {}, ownMaxBytes?: number) =>
  createSnsPublisher({ client, destination: { type: 'sns', topicArn, ...changes }, source: 'orders', ownMaxBytes })

function prepare(event: OutboundEvent, changes: Partial<SnsDestination> = {}): Message<SnsEntry> {
  const preparation = createPublisher(changes).prepare(event)
  if (!preparation.ok) {
    throw new Error(preparation.reason)
  }
  return preparation.message
}

/** Builds a payload whose raw message has the specified size. */
const buildPayload = (bytes: number) => {
  const overhead = prepare(outboundEvent({ payload: '""' }), { format: 'raw' }).bytes
  return `"${'x'.repeat(bytes - overhead)}"`
}

const toStringAttribute = (StringValue: string) => ({ DataType: 'String', StringValue })

const accepted = (...ids: string[]) =>
  ids.map((id) => `<member><Id>${id}</Id><MessageId>m-${id}</MessageId></member>`).join('')

interface Failure {
  readonly id: string
  readonly code: string
  readonly senderFault: boolean
  readonly message?: string
}
const failed = (...failures: Failure[]) =>
  failures
    .map(
      ({ id, code, senderFault, message = 'no' }) =>
        `<member><Id>${id}</Id><Code>${code}</Code><Message>${message}</Message><SenderFault>${senderFault}</SenderFault></member>`,
    )
    .join('')

async function publishWithResponse(successful: string, failures = '') {
  service.script(buildSnsResponse(successful, failures))
  const result = await createPublisher().publish(['a', 'b', 'c'].map((id) => prepare(outboundEvent({ id }))))
  if (result.kind !== 'answered') {
    throw new Error(`${result.code}: ${result.reason}`)
  }
  return result.entries
}

describe('an SNS message', () => {
  it('is the CloudEvent, with id, type and trace as attributes', () => {
    const event = outboundEvent({ headers: JSON.stringify({ Traceparent: traceparent, tenant: 't1', id: 'clash' }) })
    const preparation = createPublisher().prepare(event)

    expect(preparation).toMatchObject({ ok: true, droppedHeaders: 0 })
    expect(prepare(event).entry).toEqual({
      Message:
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

  it('is the bare payload in the raw format, with id, type and trace in attributes', () => {
    const event = outboundEvent({ payload: '[1, 2]', headers: JSON.stringify({ traceparent, tenant: 't1' }) })

    expect(prepare(event, { format: 'raw' }).entry).toEqual({
      Message: '[1, 2]',
      MessageAttributes: {
        eventId: toStringAttribute(event.id),
        eventType: toStringAttribute('OrderCreated'),
        traceparent: toStringAttribute(traceparent),
      },
    })
  })

  it.each(['"', '\\', '\t'])('omits a traceparent attribute that contains %j, which filters drop', (character) => {
    const invalid = `00-${character}-01`
    const { entry } = prepare(outboundEvent({ headers: JSON.stringify({ traceparent: invalid }) }))

    expect(Object.keys(entry.MessageAttributes!)).toEqual(['eventId', 'eventType'])
    expect(JSON.parse(entry.Message!)).toMatchObject({ traceparent: invalid })
  })

  it('has only three attributes even if the event has 50 headers', () => {
    const headers = Object.fromEntries(Array.from({ length: 50 }, (_, index) => [`header${index}`, 'x']))
    const { entry } = prepare(outboundEvent({ headers: JSON.stringify({ ...headers, traceparent }) }))

    expect(Object.keys(entry.MessageAttributes!)).toEqual(['eventId', 'eventType', 'traceparent'])
  })

  it('is sized as the UTF-8 bytes of its body and its attribute names, types and values', () => {
    const event = outboundEvent({ id: 'id', eventType: 'é', payload: '{"a":"€"}' })

    // The payload is 11 bytes. Each attribute adds its name, the type "String" (6) and a 2-byte value.
    expect(prepare(event, { format: 'raw' }).bytes).toBe(11 + ('eventId'.length + 6 + 2) + ('eventType'.length + 6 + 2))
  })

  it('is rejected as TooLarge only above 262,144 bytes by default', () => {
    expect(createPublisher({ format: 'raw' }).prepare(outboundEvent({ payload: buildPayload(262_144) }))).toMatchObject(
      {
        ok: true,
      },
    )
    expect(createPublisher({ format: 'raw' }).prepare(outboundEvent({ payload: buildPayload(262_145) }))).toEqual({
      ok: false,
      code: 'TooLarge',
      reason:
        "the message is 262145 bytes, which exceeds the topic's limit of 262144 (the default of SNS): store the data elsewhere and put a reference to it in the payload",
    })
  })

  it('is limited to the lower of MaximumMessageSize and maxBytes, or 256 KiB without either', () => {
    const limits = (ownMaxBytes: number | undefined, maxBytes?: number) =>
      createPublisher({ maxBytes }, ownMaxBytes).limits
    const attribute = 'its attribute MaximumMessageSize'
    const setting = 'the setting maxBytes of the destination'

    expect(limits(undefined)).toEqual({ maxEntries: 10, maxBytes: 262_144, maxBytesFrom: 'the default of SNS' })
    expect(limits(1_048_576)).toMatchObject({ maxBytes: 1_048_576, maxBytesFrom: 'the limit of SNS' })
    expect(limits(500_000)).toMatchObject({ maxBytes: 500_000, maxBytesFrom: attribute })
    expect(limits(500_000, 600_000)).toMatchObject({ maxBytes: 500_000, maxBytesFrom: attribute })
    expect(limits(500_000, 2000)).toMatchObject({ maxBytes: 2000, maxBytesFrom: setting })
    // The topic's limit was raised, but the relay isn't allowed to read it.
    expect(limits(undefined, 600_000)).toMatchObject({ maxBytes: 600_000, maxBytesFrom: setting })
  })

  it.each([
    ['U+0001', 'Order\u0001'],
    ['U+FFFE', 'Order\uFFFE'],
  ])('is rejected if its event type has the forbidden character %s', (_, eventType) => {
    expect(createPublisher().prepare(outboundEvent({ eventType }))).toMatchObject({
      ok: false,
      code: 'InvalidCharacters',
      reason: expect.stringContaining('SNS') as string,
    })
  })

  it('escapes forbidden characters in its payload', () => {
    expect(prepare(outboundEvent({ payload: '{"a":"\uFFFF"}' }), { format: 'raw' }).entry.Message).toBe(
      '{"a":"\\uffff"}',
    )
  })

  it('is rejected if it is empty, because SNS drops such an entry', () => {
    expect(createPublisher({ format: 'raw' }).prepare(outboundEvent({ payload: '' }))).toMatchObject({
      ok: false,
      code: 'EmptyBody',
      reason: 'the payload is empty, which SNS does not allow: use {}',
    })
  })
})

describe('a message to a FIFO topic', () => {
  const getFifoIds = (changes: Partial<OutboundEvent>) => {
    const { entry } = prepare(outboundEvent({ id: 'e-1', ...changes }), { topicArn: `${topicArn}.fifo` })
    return [entry.MessageGroupId, entry.MessageDeduplicationId]
  }

  it('uses the ordering key as its group and the event ID for deduplication', () => {
    expect(getFifoIds({ orderingKey: 'customer-7' })).toEqual(['customer-7', 'e-1'])
  })

  it('uses the event ID as its group if there is no ordering key', () => {
    expect(getFifoIds({})).toEqual(['e-1', 'e-1'])
  })

  it('has a hashed group and a new deduplication ID for a replay whose key is not a valid group ID', () => {
    const sha256 = (key: string) => createHash('sha256').update(key, 'utf8').digest('hex')

    for (const orderingKey of ['customer 7', 'größe', 'k'.repeat(129)]) {
      expect(getFifoIds({ orderingKey, replayId: 'r-2' })).toEqual([sha256(orderingKey), 'e-1-r-2'])
    }
  })

  it('uses a 128-character key as its group unchanged', () => {
    expect(getFifoIds({ orderingKey: 'k'.repeat(128) })[0]).toBe('k'.repeat(128))
  })
})

it('a message to a standard topic does not use the ordering key as a group', () => {
  expect(prepare(outboundEvent({ orderingKey: 'customer-7' })).entry).not.toHaveProperty('MessageGroupId')
})

describe('SNS response handling', () => {
  it('matches results to entries by Id in any order', async () => {
    const entries = await publishWithResponse(
      accepted('2', '0'),
      failed({ id: '1', code: 'InternalError', senderFault: false }),
    )

    expect(entries).toEqual([
      { kind: 'accepted', messageId: 'm-0' },
      { kind: 'refused', fault: 'unclear', code: 'InternalError', reason: 'no' },
      { kind: 'accepted', messageId: 'm-2' },
    ])
    expect(service.requests).toHaveLength(1)
    expect(service.requests[0]).toMatchObject({
      target: 'PublishBatch',
      body: {
        TopicArn: topicArn,
        'PublishBatchRequestEntries.member.1.Id': '0',
        'PublishBatchRequestEntries.member.3.Id': '2',
        'PublishBatchRequestEntries.member.3.MessageAttributes.entry.1.Value.StringValue': 'c',
      },
    })
  })

  it('never accepts an entry that is in both Successful and Failed, or in neither', async () => {
    const entries = await publishWithResponse(
      accepted('0', '7'),
      failed({ id: '0', code: 'InternalError', senderFault: false }),
    )

    expect(entries.map(({ kind }) => kind)).toEqual(['refused', 'missing', 'missing'])
    expect((await publishWithResponse('')).map(({ kind }) => kind)).toEqual(['missing', 'missing', 'missing'])
  })

  const classifyEntry = async (code: string, senderFault: boolean, message?: string) => {
    const [entry] = await publishWithResponse(
      '',
      failed({ id: '0', code, senderFault, ...(message === undefined ? {} : { message }) }),
    )
    return entry?.kind === 'refused' ? entry.fault : entry?.kind
  }

  it('attributes invalid content and unknown sender faults to the event', async () => {
    expect(await classifyEntry('InvalidParameter', true, 'Invalid parameter: Message too long')).toBe('event')
    // Either a known error code or SenderFault is enough to attribute the error to the event.
    expect(await classifyEntry('InvalidParameter', false)).toBe('event')
    expect(await classifyEntry('SomethingNew', true)).toBe('event')
  })

  it.each(['AuthorizationError', 'NotFound', 'KMSAccessDenied', 'KMSOptInRequired'])(
    'does not attribute the entry error %s to the event despite SenderFault',
    async (code) => {
      expect(await classifyEntry(code, true)).toBe('unclear')
    },
  )

  it.each(['KMSThrottling', 'Throttled'])('treats the entry error %s as a busy destination', async (code) => {
    expect(await classifyEntry(code, true)).toBe('busy')
  })

  it('does not attribute an invalid topic ARN to the event', async () => {
    expect(await classifyEntry('InvalidParameter', true, 'Invalid parameter: TopicArn')).toBe('unclear')
  })

  it('treats InternalError as retryable with an unclear cause', async () => {
    expect(await classifyEntry('InternalError', false)).toBe('unclear')
  })
})
