import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { parseAccountId } from '../../../src/destinations/shared/arn.js'
import {
  DestinationCheck,
  READ_TIMEOUT_MS,
  REFRESH_MS,
  type CheckableDestination,
  type Description,
} from '../../../src/destinations/shared/destination-check.js'
import {
  createEventBridgeClient,
  describeBus,
  createBlockedPublisher,
} from '../../../src/destinations/eventbridge/connect.js'
import { parseBytes } from '../../../src/destinations/shared/byte-limit.js'
import { createSnsClient, describeTopic } from '../../../src/destinations/sns/connect.js'
import { createSqsClient, describeQueue } from '../../../src/destinations/sqs/connect.js'
import { holdTimers } from '../../support/relay/held-timers.js'
import { outboundEvent } from '../../support/relay/outbound-event.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'
import { ScriptedPublisher } from '../../support/relay/scripted-publisher.js'
import {
  snsError,
  startScriptedService,
  testCredentials,
  type ScriptedService,
} from '../../support/destinations/scripted-service.js'
import { TestClock } from '../../support/relay/test-clock.js'

const ownAccount = '123456789012'
const arn = (account: string) => `arn:aws:events:us-east-1:${account}:event-bus/orders`
const failWith = (name: string, message: string) => () => Promise.reject(Object.assign(new Error(message), { name }))
const denied = failWith('AccessDeniedException', 'not you\nsecond line')
const notFound = failWith('ResourceNotFoundException', 'Event bus orders does not exist.')
const respondWith =
  (maxBytes: number | undefined, account = ownAccount) =>
  () =>
    Promise.resolve({ arn: arn(account), maxBytes })

describe("the relay's periodic check of each destination", () => {
  let clock: TestClock
  let telemetry: RecordingTelemetry
  let reads: number
  let respond: () => Promise<Description>
  let check: DestinationCheck
  const bus = (resource: string): CheckableDestination => ({
    resource,
    describe: () => {
      reads += 1
      return respond()
    },
  })

  beforeEach(() => {
    clock = new TestClock()
    telemetry = new RecordingTelemetry()
    reads = 0
    respond = respondWith(262_144)
    check = new DestinationCheck(new Map([['bus', bus('orders')]]), clock)
  })

  const readState = async () => (await check.states(telemetry, ownAccount)).get('bus')
  const readRefreshedState = () => {
    clock.advance(REFRESH_MS)
    return readState()
  }
  const getMissingCounts = () =>
    telemetry.metrics.filter(({ name }) => name === 'DestinationsMissing').map(({ value }) => value)

  it('caches its result until the refresh interval has passed', async () => {
    expect(await readState()).toEqual({ maxBytes: 262_144, problem: undefined })

    respond = respondWith(1_048_576)
    clock.advance(REFRESH_MS - 1)
    expect((await readState())?.maxBytes).toBe(262_144)
    expect(reads).toBe(1)

    clock.advance(1)
    expect((await readState())?.maxBytes).toBe(1_048_576)
    expect(REFRESH_MS).toBeLessThan(60_000)
  })

  it('keeps the last known size limit while access is denied, logging once per outage', async () => {
    respond = denied
    expect((await readRefreshedState())?.maxBytes).toBeUndefined()
    expect((await readRefreshedState())?.maxBytes).toBeUndefined()
    expect(telemetry.logged('destination-unchecked')).toEqual([
      { destination: 'bus', resource: 'orders', errorCode: 'AccessDeniedException', error: 'not you' },
    ])

    respond = respondWith(2048)
    expect((await readRefreshedState())?.maxBytes).toBe(2048)

    respond = denied
    expect((await readRefreshedState())?.maxBytes).toBe(2048)
    expect((await readRefreshedState())?.maxBytes).toBe(2048)
    expect(telemetry.logged('destination-unchecked')).toHaveLength(2)
    expect(reads).toBe(5)
  })

  it("keeps one destination's result when the call for another fails", async () => {
    check = new DestinationCheck(
      new Map([
        ['broken', { resource: 'broken', describe: denied }],
        ['bus', bus('orders')],
      ]),
      clock,
    )

    expect((await readState())?.maxBytes).toBe(262_144)
    expect(telemetry.logged('destination-unchecked')).toMatchObject([{ destination: 'broken' }])
  })

  it('reports a missing destination at every check until it exists', async () => {
    respond = notFound
    const problem = 'orders does not exist (ResourceNotFoundException: Event bus orders does not exist.)'

    expect((await readState())?.problem).toBe(problem)
    expect((await readState())?.problem).toBe(problem)
    expect(telemetry.logged('destination-missing')).toEqual(
      Array(2).fill({
        destination: 'bus',
        resource: 'orders',
        accountExpected: ownAccount,
        accountSeen: null,
        error: problem,
      }),
    )

    respond = respondWith(undefined)
    expect((await readState())?.problem).toBeUndefined()
    expect((await readState())?.problem).toBeUndefined()
    expect(getMissingCounts()).toEqual([1, 1])
    expect(reads).toBe(3)
  })

  it("rejects a bus in an account that is neither configured nor the relay's own", async () => {
    respond = respondWith(undefined, '999999999999')

    expect((await readState())?.problem).toBe(
      'orders belongs to account 999999999999, but the expected account is 123456789012',
    )
    expect(telemetry.logged('destination-missing')).toMatchObject([
      { accountExpected: ownAccount, accountSeen: '999999999999' },
    ])
    expect(getMissingCounts()).toEqual([1])
  })

  it('accepts a queue in another account if the queue URL names that account', async () => {
    const queue = 'https://sqs.us-east-1.amazonaws.com/999999999999/orders'
    check = new DestinationCheck(new Map([['bus', bus(queue)]]), clock)
    respond = respondWith(undefined, '999999999999')

    expect((await readState())?.problem).toBeUndefined()
    expect(getMissingCounts()).toEqual([])
  })

  it("accepts any account if the relay's own account is unknown", async () => {
    respond = respondWith(undefined, '999999999999')
    check = new DestinationCheck(new Map([['bus', bus('orders')]]), clock)

    expect((await check.states(telemetry, undefined)).get('bus')?.problem).toBeUndefined()
    expect(getMissingCounts()).toEqual([])
  })

  it('keeps a destination marked as missing after a timeout but not after access is denied', async () => {
    respond = notFound
    await readState()
    respond = failWith('AbortError', 'Request aborted')

    expect((await readState())?.problem).toContain('does not exist')

    respond = denied
    expect((await readState())?.problem).toBeUndefined()
    expect(getMissingCounts()).toEqual([1, 1])
  })
})

describe('the publisher for a missing bus', () => {
  it('reports DestinationMissing without sending a request', async () => {
    const publisher = new ScriptedPublisher()
    const blockedPublisher = createBlockedPublisher(publisher, 'orders does not exist')
    const preparation = blockedPublisher.prepare(outboundEvent())

    expect(preparation).toMatchObject({ ok: true })

    const messages = preparation.ok ? [preparation.message] : []
    expect(await blockedPublisher.publish(messages)).toEqual({
      kind: 'destination-fault',
      fault: 'unclear',
      code: 'DestinationMissing',
      reason: 'orders does not exist',
    })
    expect(publisher.requests).toEqual([])
    expect(blockedPublisher.limits).toEqual(publisher.limits)
    expect(blockedPublisher.resource).toEqual(publisher.resource)
  })
})

describe('parseAccountId', () => {
  it.each([
    ['arn:aws:sns:us-east-1:123456789012:orders', ownAccount],
    ['arn:aws-cn:events:cn-north-1:123456789012:event-bus/orders', ownAccount],
    ['https://sqs.us-east-1.amazonaws.com/123456789012/orders', ownAccount],
    ['http://localhost:4566/123456789012/orders.fifo', ownAccount],
    ['http://localhost:9324/queue/orders', undefined],
    ['orders', undefined],
    [undefined, undefined],
  ])('returns the AWS account ID, if any, in %s', (resource, account) => {
    expect(parseAccountId(resource)).toBe(account)
  })
})

describe('MaximumMessageSize', () => {
  it('is used only if it is an integer from 1,024 to 1,048,576', () => {
    expect(['1024', '262144', '1048576'].map(parseBytes)).toEqual([1024, 262_144, 1_048_576])
    expect(['', '0', '1023', '1048577', '2048.5', 'many', undefined].map(parseBytes)).toEqual(Array(7).fill(undefined))
  })
})

describe('describing a destination', () => {
  let service: ScriptedService
  let sqs: ReturnType<typeof createSqsClient>
  let sns: ReturnType<typeof createSnsClient>
  let events: ReturnType<typeof createEventBridgeClient>
  const queueUrl = `https://sqs.us-east-1.amazonaws.com/${ownAccount}/orders`
  const queueArn = `arn:aws:sqs:us-east-1:${ownAccount}:orders`
  const topicArn = `arn:aws:sns:us-east-1:${ownAccount}:orders`
  const createTimeoutSignal = () => AbortSignal.timeout(60_000)
  const readTimers = holdTimers(READ_TIMEOUT_MS)

  beforeAll(async () => {
    service = await startScriptedService()
    const clientOptions = { ...testCredentials, endpoint: service.endpoint }
    sqs = createSqsClient({ requestTimeoutMs: 60_000 }, clientOptions)
    sns = createSnsClient({ requestTimeoutMs: 60_000 }, clientOptions)
    events = createEventBridgeClient({ requestTimeoutMs: 60_000 }, clientOptions)
  })
  afterAll(async () => {
    for (const client of [sqs, sns, events]) {
      client.destroy()
    }
    await service.stop()
  })

  it('describeQueue reads the ARN and size limit in one GetQueueAttributes call', async () => {
    service.script({ status: 200, body: { Attributes: { MaximumMessageSize: '262144', QueueArn: queueArn } } })
    expect(await describeQueue(sqs, queueUrl, createTimeoutSignal())).toEqual({ arn: queueArn, maxBytes: 262_144 })
    expect(service.requests).toMatchObject([
      {
        target: 'AmazonSQS.GetQueueAttributes',
        body: { QueueUrl: queueUrl, AttributeNames: ['MaximumMessageSize', 'QueueArn'] },
      },
    ])

    service.script({ status: 200, body: {} })
    expect(await describeQueue(sqs, queueUrl, createTimeoutSignal())).toEqual({ arn: undefined, maxBytes: undefined })
  })

  it('describeTopic tolerates a missing TopicArn or MaximumMessageSize attribute', async () => {
    const attributes = (entries: string) => ({
      status: 200,
      headers: { 'content-type': 'text/xml' },
      body: `<GetTopicAttributesResponse xmlns="http://sns.amazonaws.com/doc/2010-03-31/"><GetTopicAttributesResult><Attributes>${entries}</Attributes></GetTopicAttributesResult></GetTopicAttributesResponse>`,
    })
    service.script(attributes('<entry><key>MaximumMessageSize</key><value>500000</value></entry>'))

    expect(await describeTopic(sns, topicArn, createTimeoutSignal())).toEqual({ arn: undefined, maxBytes: 500_000 })
    expect(service.requests).toMatchObject([{ target: 'GetTopicAttributes', body: { TopicArn: topicArn } }])

    service.script(attributes(`<entry><key>TopicArn</key><value>${topicArn}</value></entry>`))
    expect(await describeTopic(sns, topicArn, createTimeoutSignal())).toEqual({ arn: topicArn, maxBytes: undefined })
  })

  it("a bus is described by name in the relay's account, or by ARN if the account is unknown", async () => {
    service.script({ status: 200, body: { Arn: arn(ownAccount), Name: 'orders' } })
    expect(await describeBus(events, 'orders', ownAccount, createTimeoutSignal())).toEqual({
      arn: arn(ownAccount),
      maxBytes: undefined,
    })
    expect(service.requests).toMatchObject([{ target: 'AWSEvents.DescribeEventBus', body: { Name: 'orders' } }])

    service.script({ status: 200, body: { Arn: arn(ownAccount), Name: 'orders' } })
    expect(await describeBus(events, arn(ownAccount), ownAccount, createTimeoutSignal())).toMatchObject({
      arn: arn(ownAccount),
    })
    expect(service.requests).toMatchObject([{ body: { Name: 'orders' } }])

    service.script({ status: 200, body: { Arn: arn(ownAccount), Name: 'orders' } })
    expect(await describeBus(events, arn(ownAccount), undefined, createTimeoutSignal())).toMatchObject({
      arn: arn(ownAccount),
    })
    expect(service.requests).toMatchObject([{ body: { Name: arn(ownAccount) } }])
  })

  it('describeBus rejects a bus in another account without sending a request', async () => {
    const sent = service.requests.length

    await expect(describeBus(events, arn('999999999999'), ownAccount, createTimeoutSignal())).rejects.toMatchObject({
      code: 'OtherAccount',
    })
    expect(service.requests).toHaveLength(sent)
  })

  it('a call that hangs or is denied logs destination-unchecked with its error code', async () => {
    const telemetry = new RecordingTelemetry()
    const states = (name: string, describe: CheckableDestination['describe']) =>
      new DestinationCheck(new Map([[name, { resource: name, describe }]]), new TestClock()).states(
        telemetry,
        ownAccount,
      )
    service.script('hang')

    const slowCheck = states('slow', (signal) => describeQueue(sqs, queueUrl, signal))
    await expect.poll(() => service.requests).toHaveLength(1)
    readTimers.expire()
    await slowCheck

    service.script(snsError(403, 'AuthorizationError', 'not authorized'))
    await states('denied', (signal) => describeTopic(sns, topicArn, signal))
    expect(telemetry.logged('destination-unchecked')).toMatchObject([
      { destination: 'slow', errorCode: 'AbortError' },
      { destination: 'denied', errorCode: 'AuthorizationErrorException', error: 'not authorized' },
    ])
  })
})
