import {
  CreateEventBusCommand,
  DeleteRuleCommand,
  DescribeEventBusCommand,
  ListRulesCommand,
  ListTargetsByRuleCommand,
  PutEventsCommand,
  PutRuleCommand,
  PutTargetsCommand,
  RemoveTargetsCommand,
  type PutEventsRequestEntry,
} from '@aws-sdk/client-eventbridge'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { receiveMessageBodies, startTestServices, type TestServices } from '../../support/local-stack/local-services.js'

let services: TestServices
let target: string

beforeAll(async () => {
  services = await startTestServices()
  target = await services.bus('orders')
})
afterAll(() => services.stop())

const validEntry: PutEventsRequestEntry = {
  EventBusName: 'orders',
  Source: 'shop',
  DetailType: 'OrderCreated',
  Detail: '{"n":1}',
}
const put = (...entries: PutEventsRequestEntry[]) =>
  services.eventsClient.send(new PutEventsCommand({ Entries: entries }))

describe("the EventBridge emulator's PutEvents", () => {
  it('delivers an event to both queues if its bus has two targets', async () => {
    const queues = [await services.bus('shared'), await services.queue('second-target')]
    services.eventBridge.createBus('shared', 'arn:aws:sqs:us-east-1:000000000000:second-target')

    await put({ ...validEntry, EventBusName: 'shared' })

    for (const queue of queues) {
      expect(await receiveMessageBodies(services.sqsClient, queue)).toHaveLength(1)
    }
  })

  it('delivers an envelope with the time truncated to seconds and the detail unchanged', async () => {
    const detail = '{ "big": 9007199254740993, "b": 1, "a": "ß\\u0000" , "a": 2.10 }'
    const time = new Date('2026-11-29T10:00:00.987Z')

    const response = await put({ ...validEntry, Detail: detail, Time: time, Resources: ['arn:x'] })
    const [body] = await receiveMessageBodies(services.sqsClient, target)

    expect(JSON.parse(body!)).toMatchObject({
      version: '0',
      id: response.Entries![0]!.EventId,
      'detail-type': 'OrderCreated',
      source: 'shop',
      account: '000000000000',
      time: '2026-11-29T10:00:00Z',
      region: 'us-east-1',
      resources: ['arn:x'],
    })
    expect(body).toContain(`"detail":${detail}}`)
  })

  it.each<[string, Partial<PutEventsRequestEntry>, string]>([
    ['a detail that is not JSON', { Detail: '{"n":' }, 'MalformedDetail'],
    ['a detail that is an array', { Detail: '[1]' }, 'MalformedDetail'],
    ['a detail that is a string', { Detail: '"x"' }, 'MalformedDetail'],
    [
      'a detail deeper than 1000 levels',
      { Detail: '{"a":' + '['.repeat(1000) + ']'.repeat(1000) + '}' },
      'MalformedDetail',
    ],
    ['an integer beyond 64 bits', { Detail: '{"n":9223372036854775808}' }, 'MalformedDetail'],
    ['an empty detail', { Detail: '' }, 'InvalidArgument'],
    ['no source', { Source: undefined }, 'InvalidArgument'],
    ['no detail type', { DetailType: undefined }, 'InvalidArgument'],
    ['a detail type of 129 characters', { DetailType: 'x'.repeat(129) }, 'InvalidArgument'],
    ['a source that AWS reserves', { Source: 'aws.s3' }, 'NotAuthorizedForSourceException'],
    ['a trace header of 501 characters', { TraceHeader: 'x'.repeat(501) }, 'InvalidArgument'],
  ])('rejects only the entry that has %s', async (_description, invalidFields, code) => {
    const response = await put(
      { ...validEntry, Detail: '{"n":1}' },
      { ...validEntry, ...invalidFields },
      { ...validEntry, Detail: '{"n":3}' },
    )

    expect(response.FailedEntryCount).toBe(1)
    expect(response.Entries!.map(({ ErrorCode }) => ErrorCode)).toEqual([undefined, code, undefined])
    expect(response.Entries![1]!.EventId).toBeUndefined()
    const delivered = await receiveMessageBodies(services.sqsClient, target)
    expect(delivered.map((body) => (JSON.parse(body) as { detail: unknown }).detail)).toEqual([{ n: 1 }, { n: 3 }])
  })

  it("omits a rejected integer's value from the error message", async () => {
    const response = await put({ ...validEntry, Detail: '{"card":92233720368547758080}' })
    expect(response.Entries![0]!.ErrorMessage).toBe(
      'Detail is malformed: the integer at position 8 does not fit into 64 bits.',
    )
  })

  it('accepts the 64-bit integer limits and longer numbers inside strings', async () => {
    const detail =
      '{"max":9223372036854775807,"min":-9223372036854775808,"text":"99999999999999999999\\"99999999999999999999"}'
    expect((await put({ ...validEntry, Detail: detail })).FailedEntryCount).toBe(0)
    expect(await receiveMessageBodies(services.sqsClient, target)).toHaveLength(1)
  })

  it('rejects a whole request with more than 10 entries, more than 1 MB, or no complete entry', async () => {
    const halfSizeEntry = { ...validEntry, Detail: JSON.stringify({ x: 'ä'.repeat(250_000) }) }
    for (const entries of [
      Array<PutEventsRequestEntry>(11).fill(validEntry),
      [halfSizeEntry, halfSizeEntry],
      [],
      [{ Source: 'shop' }],
    ]) {
      await expect(put(...entries)).rejects.toMatchObject({ name: 'ValidationException' })
    }
    expect(await receiveMessageBodies(services.sqsClient, target)).toEqual([])
  })

  it('reports success but delivers nothing for a nonexistent bus, as AWS does', async () => {
    const response = await put({ ...validEntry, EventBusName: 'nowhere' })

    expect(response.FailedEntryCount).toBe(0)
    expect(response.Entries![0]!.EventId).toBeDefined()
    expect(await receiveMessageBodies(services.sqsClient, target)).toEqual([])
  })

  it('finds a bus by its ARN', async () => {
    await put({ ...validEntry, EventBusName: 'arn:aws:events:us-east-1:000000000000:event-bus/orders' })
    expect(await receiveMessageBodies(services.sqsClient, target)).toHaveLength(1)
  })
})

describe('the EventBridge emulator', () => {
  it("delivers matching events to a rule's targets until they are removed", async () => {
    const client = services.eventsClient
    const url = await services.queue('only-refunds')
    const { EventBusArn } = await client.send(new CreateEventBusCommand({ Name: 'refunds' }))
    expect((await client.send(new DescribeEventBusCommand({ Name: 'refunds' }))).Arn).toBe(EventBusArn)

    const rule = {
      EventBusName: 'refunds',
      Name: 'big',
      EventPattern: '{"detail":{"cents":[{"numeric":[">=",1000]}]}}',
    }
    const { RuleArn } = await client.send(new PutRuleCommand(rule))
    expect((await client.send(new ListRulesCommand({ EventBusName: 'refunds' }))).Rules).toMatchObject([
      { Name: 'big', Arn: RuleArn, State: 'ENABLED', EventPattern: rule.EventPattern },
    ])

    const Targets = [{ Id: 'q', Arn: 'arn:aws:sqs:us-east-1:000000000000:only-refunds' }]
    await client.send(new PutTargetsCommand({ EventBusName: 'refunds', Rule: 'big', Targets }))
    expect((await client.send(new ListTargetsByRuleCommand({ EventBusName: 'refunds', Rule: 'big' }))).Targets).toEqual(
      Targets,
    )

    const refund = { ...validEntry, EventBusName: 'refunds' }
    await put({ ...refund, Detail: '{"cents":999}' }, { ...refund, Detail: '{"cents":1000}' })
    expect(await receiveMessageBodies(services.sqsClient, url)).toHaveLength(1)

    await expect(client.send(new DeleteRuleCommand({ EventBusName: 'refunds', Name: 'big' }))).rejects.toThrow(
      'has targets',
    )
    await client.send(new RemoveTargetsCommand({ EventBusName: 'refunds', Rule: 'big', Ids: ['q'] }))
    await client.send(new DeleteRuleCommand({ EventBusName: 'refunds', Name: 'big' }))
    await put({ ...refund, Detail: '{"cents":1000}' })
    expect(await receiveMessageBodies(services.sqsClient, url)).toEqual([])
  })

  it('rejects a duplicate or unknown bus, an invalid pattern or an unsupported target', async () => {
    const client = services.eventsClient
    await expect(client.send(new CreateEventBusCommand({ Name: 'orders' }))).rejects.toMatchObject({
      name: 'ResourceAlreadyExistsException',
    })
    await expect(client.send(new DescribeEventBusCommand({ Name: 'x' }))).rejects.toMatchObject({
      name: 'ResourceNotFoundException',
    })

    const rule = { EventBusName: 'orders', Name: 'r' }
    await expect(
      client.send(new PutRuleCommand({ ...rule, EventPattern: '{"source":[{"prefx":"a"}]}' })),
    ).rejects.toMatchObject({
      name: 'InvalidEventPatternException',
      message: 'Event pattern is not valid. Reason: source: unrecognized match type prefx',
    })

    const stream = [{ Id: 's', Arn: 'arn:aws:kinesis:us-east-1:000000000000:stream/s' }]
    await expect(
      client.send(new PutTargetsCommand({ EventBusName: 'orders', Rule: 'all', Targets: stream })),
    ).rejects.toThrow('only delivers to SQS queues and its built-in functions, not to "arn:aws:kinesis')
  })

  it('invokes a target function with the envelope of a matching event', async () => {
    const client = services.eventsClient
    await client.send(new CreateEventBusCommand({ Name: 'watched' }))
    const rule = { EventBusName: 'watched', Name: 'canary', EventPattern: '{"detail-type":["Canary"]}' }
    await client.send(new PutRuleCommand(rule))
    const Targets = [{ Id: 'f', Arn: 'arn:aws:lambda:us-east-1:000000000000:function:canary' }]
    await client.send(new PutTargetsCommand({ EventBusName: 'watched', Rule: 'canary', Targets }))

    await put(
      { ...validEntry, EventBusName: 'watched', DetailType: 'Canary' },
      { ...validEntry, EventBusName: 'watched' },
    )

    expect(services.invoked).toMatchObject([
      { name: 'canary', event: { 'detail-type': 'Canary', source: 'shop', detail: { n: 1 } } },
    ])
  })
})
