import {
  PublishBatchCommand,
  type PublishBatchRequestEntry,
  PublishCommand,
  CreateTopicCommand,
  SubscribeCommand,
} from '@aws-sdk/client-sns'
import {
  CreateQueueCommand,
  GetQueueUrlCommand,
  ListQueuesCommand,
  ReceiveMessageCommand,
  SendMessageBatchCommand,
  SendMessageCommand,
  SQSClient,
  type SendMessageBatchRequestEntry,
} from '@aws-sdk/client-sqs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { startEndpoint } from '../../../src/local/endpoint/endpoint.js'
import {
  receiveMessageBodies,
  receiveQueueMessages,
  sdkOptions,
  startTestServices,
  type TestServices,
} from '../../support/local-stack/local-services.js'

let services: TestServices
beforeAll(async () => void (services = await startTestServices()))
afterAll(() => services.stop())

const send = (QueueUrl: string, ...Entries: SendMessageBatchRequestEntry[]) =>
  services.sqsClient.send(new SendMessageBatchCommand({ QueueUrl, Entries }))

describe('the local AWS endpoint', () => {
  it('counts calls per operation and returns 404 for unknown requests', async () => {
    await services.sqsClient.send(new ListQueuesCommand({}))
    expect(services.calls()['sqs.ListQueues']).toBe(1)

    const response = await fetch(`${services.endpoint.url}/bucket/key`)
    expect(response.status).toBe(404)
    expect(await response.text()).toContain('GET /bucket/key is not supported')
  })

  it('rejects a request that has an Origin header with 403', async () => {
    const headers = { origin: 'http://example.com', 'content-type': 'text/plain' }
    const response = await fetch(`${services.endpoint.url}/Execute`, { method: 'POST', headers, body: '{}' })

    expect([response.status, await response.text()]).toEqual([
      403,
      '{"message":"requests from web pages (with an Origin header) are not allowed"}',
    ])
  })

  it('rejects a body above 8 MiB', async () => {
    const response = await fetch(services.endpoint.url, { method: 'POST', body: Buffer.alloc(24 * 1024 * 1024) })
    expect(response.status).toBe(413)
  })

  it('fails to start with an error that suggests --port if its port is in use', async () => {
    const second = startEndpoint(services.endpoint.port, () => Promise.resolve('cut'))
    await expect(second).rejects.toThrow(
      `port ${services.endpoint.port} is in use: specify a different port with --port, or use --port 0 to select a free port`,
    )
  })
})

describe('the SQS emulator', () => {
  it("builds queue URLs from the caller's host regardless of its region and account", async () => {
    const url = await services.queue('orders')
    expect(url).toBe(`${services.endpoint.url}/000000000000/orders`)

    const host = `http://localhost:${services.endpoint.port}`
    const otherClient = new SQSClient({ ...sdkOptions(host), region: 'eu-west-1' })
    const { QueueUrl } = await otherClient.send(new GetQueueUrlCommand({ QueueName: 'orders' }))
    otherClient.destroy()

    expect(QueueUrl).toBe(`${host}/000000000000/orders`)
    expect((await services.sqsClient.send(new ListQueuesCommand({}))).QueueUrls).toContain(url)
  })

  it('accepts characters that SQS allows and rejects only entries with forbidden characters', async () => {
    const url = await services.queue('characters')
    const allowedCharacters = '\t\n\r ~ ß \uD7FF \uE000 \uFFFD 😀 \u{10FFFF}'

    const response = await send(
      url,
      { Id: '0', MessageBody: allowedCharacters },
      { Id: '1', MessageBody: 'a\uFFFEb' },
      { Id: '2', MessageBody: 'a\u0000b' },
    )

    expect(response.Failed).toMatchObject([
      { Id: '1', Code: 'InvalidMessageContents', SenderFault: true },
      { Id: '2', Code: 'InvalidMessageContents', SenderFault: true },
    ])
    expect(await receiveMessageBodies(services.sqsClient, url)).toEqual([allowedCharacters])
  })

  it.each<[string, Partial<SendMessageBatchRequestEntry>, string]>([
    ['an empty body', { MessageBody: '' }, 'MissingParameter'],
    [
      'an attribute without a value',
      { MessageAttributes: { a: { DataType: 'String', StringValue: '' } } },
      'InvalidParameterValue',
    ],
    [
      'an attribute of an unknown type',
      { MessageAttributes: { a: { DataType: 'Date', StringValue: 'x' } } },
      'InvalidParameterValue',
    ],
    [
      '11 attributes',
      {
        MessageAttributes: Object.fromEntries(
          'a b c d e f g h i j k'.split(' ').map((name) => [name, { DataType: 'String', StringValue: 'x' }]),
        ),
      },
      'InvalidParameterValue',
    ],
  ])('rejects only the batch entry that has %s', async (description, invalidFields, Code) => {
    const url = await services.queue('entries')

    const response = await send(
      url,
      { Id: 'a', MessageBody: `${description} 1` },
      { Id: 'b', MessageBody: 'x', ...invalidFields },
      { Id: 'c', MessageBody: `${description} 2` },
    )

    expect(response.Failed).toMatchObject([{ Id: 'b', Code, SenderFault: true }])
    expect(response.Successful!.map(({ Id }) => Id)).toEqual(['a', 'c'])
    expect(await receiveMessageBodies(services.sqsClient, url)).toEqual([`${description} 1`, `${description} 2`])
  })

  it('omits an empty Failed or Successful list from a batch response, as AWS does', async () => {
    const url = await services.queue('lists')
    expect((await send(url, { Id: '0', MessageBody: 'x' })).Failed).toBeUndefined()
    expect((await send(url, { Id: '0', MessageBody: '' })).Successful).toBeUndefined()
  })

  it('rejects an entire batch with an invalid size, invalid IDs or an unknown queue', async () => {
    const url = await services.queue('batches')
    const entry = (Id: string, MessageBody = 'x') => ({ Id, MessageBody })
    const overHalfOfLimit = 'x'.repeat(524_289)

    await expect(
      send(url, entry('0', overHalfOfLimit), entry('1', overHalfOfLimit), entry('2', '')),
    ).rejects.toMatchObject({
      name: 'BatchRequestTooLong',
    })
    await expect(send(url, ...Array.from({ length: 11 }, (_, n) => entry(`${n}`)))).rejects.toMatchObject({
      name: 'TooManyEntriesInBatchRequest',
    })
    await expect(send(url)).rejects.toMatchObject({ name: 'EmptyBatchRequest' })
    await expect(send(url, entry('0'), entry('0'))).rejects.toMatchObject({ name: 'BatchEntryIdsNotDistinct' })

    // Invalid entries also count toward the batch-level checks.
    const invalidEntry = entry('0', '')
    await expect(send(url, entry('0'), invalidEntry)).rejects.toMatchObject({ name: 'BatchEntryIdsNotDistinct' })
    await expect(
      send(url, ...Array.from({ length: 10 }, (_, n) => entry(`${n + 1}`)), invalidEntry),
    ).rejects.toMatchObject({
      name: 'TooManyEntriesInBatchRequest',
    })

    await expect(send(url, entry('a.b'))).rejects.toMatchObject({ name: 'InvalidBatchEntryId' })
    await expect(send(`${url}x`, entry('0'))).rejects.toMatchObject({ name: 'QueueDoesNotExist' })
    expect(await receiveMessageBodies(services.sqsClient, url)).toEqual([])
  })

  it('rejects an entire FIFO batch if an entry has no group ID or deduplication ID', async () => {
    const url = await services.queue('strict.fifo')
    const entry = { Id: '0', MessageBody: 'x', MessageGroupId: 'g', MessageDeduplicationId: 'd' }
    const buildEntryWithout = (field: keyof typeof entry) => ({ ...entry, Id: '1', [field]: undefined })

    await expect(send(url, entry, buildEntryWithout('MessageGroupId'))).rejects.toMatchObject({
      name: 'MissingParameter',
    })
    await expect(send(url, entry, buildEntryWithout('MessageDeduplicationId'))).rejects.toMatchObject({
      name: 'InvalidParameterValue',
    })
    expect(await receiveMessageBodies(services.sqsClient, url)).toEqual([])

    const response = await send(url, entry, { ...entry, Id: '1', MessageGroupId: 'ä' })
    expect(response.Failed).toMatchObject([{ Id: '1', Code: 'InvalidParameterValue', SenderFault: true }])
  })

  it('accepts a FIFO message without a deduplication ID if the queue deduplicates by content', async () => {
    await services.sqsClient.send(
      new CreateQueueCommand({
        QueueName: 'content.fifo',
        Attributes: { FifoQueue: 'true', ContentBasedDeduplication: 'true' },
      }),
    )
    const url = `${services.endpoint.url}/000000000000/content.fifo`

    await send(
      url,
      { Id: '0', MessageBody: 'same', MessageGroupId: 'g' },
      { Id: '1', MessageBody: 'same', MessageGroupId: 'g' },
    )

    expect(await receiveMessageBodies(services.sqsClient, url)).toEqual(['same'])
  })

  it('returns message attributes only on request', async () => {
    const url = await services.queue('attributes')
    const MessageAttributes = { eventId: { DataType: 'String', StringValue: 'e1' } }
    await services.sqsClient.send(new SendMessageCommand({ QueueUrl: url, MessageBody: 'x', MessageAttributes }))

    const request = { QueueUrl: url, VisibilityTimeout: 0 }
    const response = await services.sqsClient.send(new ReceiveMessageCommand(request))
    expect(response.Messages![0]!.MessageAttributes).toBeUndefined()

    const [message] = await receiveQueueMessages(services.sqsClient, url)
    expect(message!.MessageAttributes!['eventId']!.StringValue).toBe('e1')
  })
})

describe('the SNS emulator', () => {
  it('delivers raw messages to a subscribed queue but rejects empty messages', async () => {
    const url = await services.queue('subscriber')
    const { TopicArn } = await services.snsClient.send(new CreateTopicCommand({ Name: 'news' }))
    const Endpoint = 'arn:aws:sqs:us-east-1:000000000000:subscriber'
    await services.snsClient.send(
      new SubscribeCommand({ TopicArn, Protocol: 'sqs', Endpoint, Attributes: { RawMessageDelivery: 'true' } }),
    )

    const PublishBatchRequestEntries = [
      { Id: 'a', Message: 'one & <two>' },
      { Id: 'b', Message: '' },
      { Id: 'c', Message: 'three' },
    ]
    const response = await services.snsClient.send(new PublishBatchCommand({ TopicArn, PublishBatchRequestEntries }))

    expect(response.Successful!.map(({ Id }) => Id)).toEqual(['a', 'c'])
    expect(response.Failed).toMatchObject([{ Id: 'b', Code: 'InvalidParameter', SenderFault: true }])
    expect(await receiveMessageBodies(services.sqsClient, url)).toEqual(['one & <two>', 'three'])
    await expect(services.snsClient.send(new PublishCommand({ TopicArn, Message: '' }))).rejects.toMatchObject({
      name: 'InvalidParameterException',
    })
  })

  it('rejects an entire batch with an excessive size, invalid IDs or an unknown topic', async () => {
    const { TopicArn } = await services.snsClient.send(new CreateTopicCommand({ Name: 'whole' }))
    const publish = (...PublishBatchRequestEntries: PublishBatchRequestEntry[]) =>
      services.snsClient.send(new PublishBatchCommand({ TopicArn, PublishBatchRequestEntries }))

    const overHalfOfLimit = 'x'.repeat(131_073)
    await expect(
      publish({ Id: '0', Message: overHalfOfLimit }, { Id: '1', Message: overHalfOfLimit }),
    ).rejects.toMatchObject({
      name: 'BatchRequestTooLongException',
    })

    // The limit is 262,144 bytes, including attributes.
    const largestEntry = { Id: '0', Message: 'x'.repeat(262_144 - 'nameStringvalue'.length) }
    const withAttribute = (StringValue: string) => ({
      ...largestEntry,
      MessageAttributes: { name: { DataType: 'String', StringValue } },
    })
    expect((await publish(withAttribute('value'))).Successful).toHaveLength(1)
    await expect(publish(withAttribute('value+'))).rejects.toMatchObject({ name: 'BatchRequestTooLongException' })

    await expect(publish({ Id: '0', Message: 'x' }, { Id: '0', Message: 'y' })).rejects.toMatchObject({
      name: 'BatchEntryIdsNotDistinctException',
    })
    await expect(publish({ Id: 'a b', Message: 'x' })).rejects.toMatchObject({ name: 'InvalidBatchEntryIdException' })
    const unknownTopicCommand = new PublishCommand({ TopicArn: `${TopicArn!}-lost`, Message: 'x' })
    await expect(services.snsClient.send(unknownTopicCommand)).rejects.toMatchObject({ name: 'NotFoundException' })
  })
})
