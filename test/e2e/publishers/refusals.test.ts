import { PutEventsCommand, type PutEventsRequestEntry } from '@aws-sdk/client-eventbridge'
import { SendMessageBatchCommand, type SendMessageBatchRequestEntry } from '@aws-sdk/client-sqs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  startDestinationServices,
  type DestinationServices,
  type ProviderName,
} from '../../support/destinations/destination-services.js'
import { provider } from './aws-publisher-contract.js'

/** The outcome of a request with one valid and one invalid entry, including whether the sender is blamed. */
type Outcome = 'both accepted' | 'one refused' | 'one refused, sender at fault' | 'all refused'

let services: DestinationServices
let queueUrl: string
let fifoUrl: string

beforeAll(async () => {
  services = await startDestinationServices(provider)
  queueUrl = await services.queue('refusals')
  await services.sqs.createQueue('refusals.fifo', { FifoQueue: 'true' })
  fifoUrl = `${services.endpoint.url}/000000000000/refusals.fifo`
  await services.bus('refusals')
})
afterAll(() => services.stop())

const sendBatch =
  (
    invalidFields: Partial<SendMessageBatchRequestEntry>,
    validFields: Partial<SendMessageBatchRequestEntry> = {},
    url = () => queueUrl,
  ) =>
  async (): Promise<Outcome> => {
    const Entries = [
      { Id: 'good', MessageBody: 'x', ...validFields },
      { Id: 'wrong', MessageBody: 'x', ...invalidFields },
    ]

    try {
      const { Failed = [] } = await services.sqsClient.send(new SendMessageBatchCommand({ QueueUrl: url(), Entries }))
      if (Failed.length === 0) {
        return 'both accepted'
      }
      expect(Failed.map(({ Id }) => Id)).toEqual(['wrong'])
      return Failed[0]!.SenderFault === true ? 'one refused, sender at fault' : 'one refused'
    } catch {
      return 'all refused'
    }
  }

const putEvents =
  (invalidFields: Partial<PutEventsRequestEntry>, validFields: Partial<PutEventsRequestEntry> = {}) =>
  async (): Promise<Outcome> => {
    const baseEntry = { EventBusName: 'refusals', Source: 'shop', DetailType: 'OrderCreated', Detail: '{}' }
    const Entries = [
      { ...baseEntry, ...validFields },
      { ...baseEntry, ...invalidFields },
    ]

    try {
      const response = await services.eventsClient.send(new PutEventsCommand({ Entries }))
      const rejectionFlags = response.Entries!.map(({ ErrorCode }) => ErrorCode !== undefined)
      if (!rejectionFlags.includes(true)) {
        return 'both accepted'
      }
      expect(rejectionFlags).toEqual([false, true])
      return 'one refused'
    } catch {
      return 'all refused'
    }
  }

const largeBody = 'x'.repeat(600_000)
const largeDetail = JSON.stringify({ x: largeBody })

/** `answer` is what AWS does or, if that's undocumented, the strictest emulator. `otherwise` lists known deviations. */
const cases: readonly {
  readonly what: string
  readonly send: () => Promise<Outcome>
  readonly answer: Outcome
  readonly otherwise?: Partial<Record<ProviderName, Outcome>>
}[] = [
  {
    what: 'SQS: a forbidden character',
    send: sendBatch({ MessageBody: '\uFFFF' }),
    answer: 'one refused, sender at fault',
    otherwise: { LocalStack: 'one refused' },
  },
  { what: 'SQS: an empty body', send: sendBatch({ MessageBody: '' }), answer: 'one refused, sender at fault' },
  {
    what: 'SQS: a total size above 1 MiB',
    send: sendBatch({ MessageBody: largeBody }, { MessageBody: largeBody }),
    answer: 'all refused',
  },
  {
    what: 'SQS FIFO: no message group',
    send: sendBatch(
      { MessageDeduplicationId: '2' },
      { MessageGroupId: 'g', MessageDeduplicationId: '1' },
      () => fifoUrl,
    ),
    answer: 'all refused',
    otherwise: { MiniStack: 'one refused, sender at fault' },
  },
  {
    what: 'SQS FIFO: no deduplication ID',
    send: sendBatch({ MessageGroupId: 'g' }, { MessageGroupId: 'g', MessageDeduplicationId: '3' }, () => fifoUrl),
    answer: 'all refused',
    otherwise: { MiniStack: 'one refused, sender at fault' },
  },
  {
    what: 'EventBridge: a detail that is not JSON',
    send: putEvents({ Detail: '{' }),
    answer: 'one refused',
    otherwise: { MiniStack: 'both accepted' },
  },
  {
    what: 'EventBridge: a detail that is an array',
    send: putEvents({ Detail: '[1]' }),
    answer: 'one refused',
    otherwise: { MiniStack: 'both accepted' },
  },
  {
    what: 'EventBridge: no source',
    send: putEvents({ Source: undefined }),
    answer: 'one refused',
    otherwise: { MiniStack: 'both accepted' },
  },
  {
    what: 'EventBridge: no detail type',
    send: putEvents({ DetailType: undefined }),
    answer: 'one refused',
    otherwise: { MiniStack: 'both accepted' },
  },
  {
    what: 'EventBridge: a source that AWS reserves',
    send: putEvents({ Source: 'aws.s3' }),
    answer: 'one refused',
    otherwise: { LocalStack: 'both accepted' },
  },
  {
    what: 'EventBridge: a total size above 1 MB',
    send: putEvents({ Detail: largeDetail }, { Detail: largeDetail }),
    answer: 'all refused',
    otherwise: { MiniStack: 'both accepted' },
  },
  {
    what: 'EventBridge: a bus that does not exist',
    send: putEvents({ EventBusName: 'nowhere' }),
    answer: 'both accepted',
  },
]

describe(`a batch with one valid and one invalid entry on ${provider.name}`, () => {
  it.each(
    cases.map(({ what, send, answer, otherwise }) => {
      const providerOutcome = otherwise?.[provider.name]
      const difference = providerOutcome === undefined ? '' : ` (a known deviation from "${answer}")`
      const outcome = providerOutcome ?? answer
      return [`${what} results in "${outcome}"${difference}`, { send, answer: outcome }] as const
    }),
  )('%s', async (_, { send, answer }) => {
    expect(await send()).toBe(answer)
  })
})
