import { PutEventsCommand } from '@aws-sdk/client-eventbridge'
import { CreateTopicCommand, PublishBatchCommand, SubscribeCommand } from '@aws-sdk/client-sns'
import { SendMessageBatchCommand, SendMessageCommand } from '@aws-sdk/client-sqs'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import type { FaultSetting } from '../../../src/local/faults/rules.js'
import { receiveMessageBodies, startTestServices, type TestServices } from '../../support/local-stack/local-services.js'

/** A common interface for the three batch APIs that returns one result per message. */
interface Destination {
  readonly service: 'sqs' | 'sns' | 'events'
  readonly operation: string
  readonly throttled: string
  send(...texts: string[]): Promise<readonly EntryResult[]>
  delivered(): Promise<readonly string[]>
}
type EntryResult =
  | { readonly accepted: true }
  | { readonly error: string; readonly senderFault: boolean | undefined }
  | 'missing'

let services: TestServices
let destinations: Readonly<Record<string, Destination>>

beforeAll(async () => {
  services = await startTestServices()
  const { sqsClient, snsClient, eventsClient } = services
  const queueUrl = await services.queue('queue')
  const subscriberUrl = await services.queue('subscriber')
  const targetUrl = await services.bus('bus')

  const { TopicArn } = await snsClient.send(new CreateTopicCommand({ Name: 'topic' }))
  const Endpoint = 'arn:aws:sqs:us-east-1:000000000000:subscriber'
  await snsClient.send(
    new SubscribeCommand({ TopicArn, Protocol: 'sqs', Endpoint, Attributes: { RawMessageDelivery: 'true' } }),
  )

  type BatchResponse = {
    Successful?: { Id?: string | undefined }[] | undefined
    Failed?: { Id: string | undefined; Code: string | undefined; SenderFault: boolean | undefined }[] | undefined
  }
  const toEntryResults = (count: number, { Successful = [], Failed = [] }: BatchResponse): readonly EntryResult[] =>
    Array.from({ length: count }, (_, id): EntryResult => {
      const failed = Failed.find(({ Id }) => Id === `${id}`)
      if (failed !== undefined) {
        return { error: failed.Code!, senderFault: failed.SenderFault }
      }
      return Successful.some(({ Id }) => Id === `${id}`) ? { accepted: true } : 'missing'
    })

  const attribute = { DataType: 'String', StringValue: 'e' }
  destinations = {
    queue: {
      service: 'sqs',
      operation: 'SendMessageBatch',
      throttled: 'RequestThrottled',
      async send(...texts) {
        const Entries = texts.map((MessageBody, id) => ({
          Id: `${id}`,
          MessageBody,
          MessageAttributes: { eventId: attribute },
        }))
        return toEntryResults(
          texts.length,
          await sqsClient.send(new SendMessageBatchCommand({ QueueUrl: queueUrl, Entries })),
        )
      },
      delivered: () => receiveMessageBodies(sqsClient, queueUrl),
    },
    topic: {
      service: 'sns',
      operation: 'PublishBatch',
      throttled: 'ThrottledException',
      async send(...texts) {
        const PublishBatchRequestEntries = texts.map((Message, id) => ({ Id: `${id}`, Message }))
        return toEntryResults(
          texts.length,
          await snsClient.send(new PublishBatchCommand({ TopicArn, PublishBatchRequestEntries })),
        )
      },
      delivered: () => receiveMessageBodies(sqsClient, subscriberUrl),
    },
    bus: {
      service: 'events',
      operation: 'PutEvents',
      throttled: 'ThrottlingException',
      async send(...texts) {
        const entry = { EventBusName: 'bus', Source: 's', DetailType: 't' }
        const Entries = texts.map((text) => ({ ...entry, Detail: JSON.stringify({ text }) }))
        const response = await eventsClient.send(new PutEventsCommand({ Entries }))
        const results = response.Entries!.map(({ EventId, ErrorCode }): EntryResult => {
          if (ErrorCode !== undefined) {
            return { error: ErrorCode, senderFault: undefined }
          }
          return EventId === undefined ? 'missing' : { accepted: true }
        })

        expect(response.FailedEntryCount).toBe(
          results.filter((result) => typeof result === 'object' && 'error' in result).length,
        )
        return results
      },
      async delivered() {
        const envelopes = await receiveMessageBodies(sqsClient, targetUrl)
        return envelopes.map((body) => (JSON.parse(body) as { detail: { text: string } }).detail.text)
      },
    },
  }
})
afterEach(() => services.faults.clear())
afterAll(() => services.stop())

const ok = { accepted: true } as const
type RuleSetting = FaultSetting['rules'][number]

describe.each(['queue', 'topic', 'bus'])('fault injection at the %s destination', (name) => {
  const getDestination = () => destinations[name]!
  const setFault = (fault: RuleSetting['fault'], overrides: Partial<RuleSetting> = {}) => {
    const { service, operation } = getDestination()
    services.faults.set({ rules: [{ service, operation, destination: name, fault, ...overrides }] })
  }

  it('an error fault fails the request with the specified error and delivers nothing', async () => {
    setFault({ kind: 'error', name: 'AccessDeniedException', status: 403 })

    await expect(getDestination().send('a', 'b', 'c')).rejects.toMatchObject({
      name: 'AccessDeniedException',
      $metadata: { httpStatusCode: 403 },
    })
    expect(await getDestination().delivered()).toEqual([])
  })

  it("a throttle fault fails the request with the service's throttling error", async () => {
    setFault({ kind: 'throttle' }, { times: 1 })

    await expect(getDestination().send('a')).rejects.toMatchObject({ name: getDestination().throttled })
    expect(await getDestination().send('b')).toEqual([ok])
    expect(await getDestination().delivered()).toEqual(['b'])
  })

  it('a latency fault delays the response', async () => {
    setFault({ kind: 'latency', ms: 150 })

    const startedAtMs = performance.now()
    expect(await getDestination().send('a')).toEqual([ok])
    expect(performance.now() - startedAtMs).toBeGreaterThan(140)
    expect(await getDestination().delivered()).toEqual(['a'])
  })

  it('a drop-reply fault resets the connection after the request takes effect', async () => {
    setFault({ kind: 'drop-reply' })
    await expect(getDestination().send('a', 'b')).rejects.toMatchObject({ code: 'ECONNRESET' })

    services.faults.clear()
    expect(await getDestination().delivered()).toEqual(['a', 'b'])
  })

  it('a reset fault resets the connection before the request takes effect', async () => {
    setFault({ kind: 'reset' })
    await expect(getDestination().send('a', 'b')).rejects.toMatchObject({ code: 'ECONNRESET' })

    services.faults.clear()
    expect(await getDestination().delivered()).toEqual([])
  })

  it('an entry-error fault rejects only the matching entry', async () => {
    setFault({ kind: 'entry-error', code: 'InternalError', senderFault: false }, { match: 'poison' })
    const senderFault = getDestination().service === 'events' ? undefined : false

    expect(await getDestination().send('a', 'poison', 'c')).toEqual([ok, { error: 'InternalError', senderFault }, ok])
    expect(await getDestination().delivered()).toEqual(['a', 'c'])
    expect(services.faults.get().rules[0]!.hits).toBe(1)
  })

  it('an entry-missing fault drops the matching entry and omits it from the response', async () => {
    setFault({ kind: 'entry-missing' }, { match: 'poison' })

    expect(await getDestination().send('poison', 'b', 'c')).toEqual(['missing', ok, ok])
    expect(await getDestination().delivered()).toEqual(['b', 'c'])
  })

  it('a swallow fault reports success for an entry that is not delivered', async () => {
    setFault({ kind: 'swallow' }, { match: 'poison' })

    expect(await getDestination().send('a', 'b', 'poison')).toEqual([ok, ok, ok])
    expect(await getDestination().delivered()).toEqual(['a', 'b'])
  })

  it('a swallow, entry-missing or entry-error fault without a match filter affects every entry', async () => {
    setFault({ kind: 'swallow' })
    expect(await getDestination().send('a', 'b')).toEqual([ok, ok])

    setFault({ kind: 'entry-missing' })
    expect(await getDestination().send('a', 'b')).toEqual(['missing', 'missing'])

    setFault({ kind: 'entry-error', code: 'X', senderFault: true })
    expect(await getDestination().send('a')).toEqual([
      { error: 'X', senderFault: getDestination().service === 'events' ? undefined : true },
    ])
    expect(await getDestination().delivered()).toEqual([])
  })

  it('a fault configured for another destination has no effect', async () => {
    setFault({ kind: 'error', name: 'AccessDenied' }, { destination: 'another' })

    expect(await getDestination().send('a')).toEqual([ok])
    expect(await getDestination().delivered()).toEqual(['a'])
  })
})

describe('fault injection', () => {
  it('an entry-missing fault keeps the other PutEvents results at their original indexes', async () => {
    services.faults.set({ rules: [{ service: 'events', match: 'poison', fault: { kind: 'entry-missing' } }] })
    const entry = { EventBusName: 'bus', Source: 's', DetailType: 't' }
    const Entries = ['{"text":"poison"}', 'malformed', '{"text":"poison"}', '{"text":"good"}'].map((Detail) => ({
      ...entry,
      Detail,
    }))

    const response = await services.eventsClient.send(new PutEventsCommand({ Entries }))

    expect(response.FailedEntryCount).toBe(1)
    expect(response.Entries).toEqual([
      {},
      expect.objectContaining({ ErrorCode: 'MalformedDetail' }),
      {},
      { EventId: expect.any(String) as string },
    ])
    expect(await destinations['bus']!.delivered()).toEqual(['good'])
  })

  it('an SQS fault does not affect delivery from a bus rule to a queue', async () => {
    services.faults.set({ rules: [{ service: 'sqs', fault: { kind: 'error', name: 'AccessDenied' } }] })
    expect(await destinations['bus']!.send('a')).toEqual([ok])

    services.faults.clear()
    expect(await destinations['bus']!.delivered()).toEqual(['a'])
  })

  it('entry-error and swallow faults also apply to SendMessage', async () => {
    const queueUrl = await services.queue('queue')
    const MessageAttributes = {
      b: { DataType: 'Binary', BinaryValue: Buffer.from([1, 2]) },
      a: { DataType: 'String', StringValue: 'é' },
      c: { DataType: 'Number.int', StringValue: '7' },
    }
    const message = { QueueUrl: queueUrl, MessageBody: 'ß', MessageAttributes }
    const sendOne = () => services.sqsClient.send(new SendMessageCommand(message))

    services.faults.set({
      rules: [{ service: 'sqs', times: 1, fault: { kind: 'entry-error', code: 'InternalFailure' } }],
    })
    await expect(sendOne()).rejects.toMatchObject({ name: 'InternalFailure', $metadata: { httpStatusCode: 500 } })

    services.faults.set({ rules: [{ service: 'sqs', times: 1, fault: { kind: 'swallow' } }] })
    const swallowed = await sendOne()
    expect(await destinations['queue']!.delivered()).toEqual([])

    // SDKs verify the digests, so they must match the digests for an accepted message.
    const { MessageId, ...acceptedResponse } = await sendOne()
    expect(swallowed).toMatchObject({ ...acceptedResponse, $metadata: expect.anything() as unknown })
    expect(swallowed.MessageId).not.toBe(MessageId)
    expect(await destinations['queue']!.delivered()).toEqual(['ß'])
  })
})
