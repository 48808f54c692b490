import { format } from 'node:util'
import { SQSClient } from '@aws-sdk/client-sqs'
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import {
  NonRetryableError,
  OutboxError,
  sqsHandler,
  sqsRecordHandler,
  type FailedAttempt,
  type SqsHandlerOptions,
} from '../../../src/client/drivers/sql.js'
import { sqsEvent } from '../../../src/local/testing.js'
import { driverEntryPoints } from '../../support/library/entry-points.js'
import { buildRecord, createEmptyInbox, createFakeSqs, QUEUE_ARN } from '../../support/library/fake-sqs.js'

const FIFO = { arn: `${QUEUE_ARN}.fifo` }
const DOWN = new Error('secret')
const PERMANENT = new NonRetryableError('secret')
const TIMED_OUT = new OutboxError('HandlerTimedOut', 'too slow')
const DENIED = Object.assign(new Error('no'), { name: 'AccessDenied' })
const hang = () => new Promise<never>(() => undefined)

let errorLines: string[]
let warnings: string[]
beforeEach(() => {
  vi.useFakeTimers()
  errorLines = []
  warnings = []
  vi.spyOn(console, 'error').mockImplementation((line: string) => errorLines.push(line))
  vi.spyOn(console, 'warn').mockImplementation((line: string) => warnings.push(line))
})
afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
})

/** Creates a consumer whose handler throws `error` for every event except the one with the ID `ok`. */
function setUp(error: unknown, { maxAttempts = 21, visibilitySeconds = 180 } = {}, options: SqsHandlerOptions = {}) {
  const sqs = createFakeSqs(maxAttempts, visibilitySeconds)
  const effect = vi.fn(({ id }: { id: string }) => (id === 'ok' ? Promise.resolve() : Promise.reject(error as Error)))
  const handler = sqsHandler(createEmptyInbox(), { A: effect }, { sqs, ...options })
  const listEntries = () => sqs.changeMessageVisibilityBatch.mock.calls.flatMap(([{ Entries }]) => Entries)

  /** Delivers one message, and returns the response and how long it took. */
  async function invoke(timeoutMs = 30_000) {
    const startMs = Date.now()
    const context = { getRemainingTimeInMillis: () => startMs + timeoutMs - Date.now() }
    let durationMs: number | undefined
    let response: unknown
    void handler([buildRecord('a')], context).then((result) => {
      response = result
      durationMs = Date.now() - startMs
    })
    await vi.advanceTimersByTimeAsync(timeoutMs)
    return { response, durationMs }
  }

  return { sqs, effect, handler, invoke, listEntries, listDelays: () => listEntries().map((e) => e.VisibilityTimeout) }
}

describe('the sqs option', () => {
  it.each<[string, unknown, number, number, number, number[]]>([
    // The columns are the error, the attempt, the queue's attempts, its visibility timeout and the expected delays.
    ['attempt 1 of 5', DOWN, 1, 5, 180, [2]],
    ['attempt 1 of 4', DOWN, 1, 4, 180, []],
    ['attempt 2 of 9', DOWN, 2, 9, 180, [10]],
    ['attempt 2 of 8', DOWN, 2, 8, 180, []],
    ['attempt 3 of 13', DOWN, 3, 13, 180, [30]],
    ['attempt 3 of 12', DOWN, 3, 12, 180, []],
    ['attempt 4 of 21', DOWN, 4, 21, 180, []],
    ['the last attempt', DOWN, 5, 5, 180, []],
    ['a queue without a DLQ', DOWN, 1, Infinity, 180, [2]],
    ['a queue with a shorter timeout', DOWN, 3, 21, 20, []],
    ['a thrown value that is not an error', null, 1, 21, 180, [2]],
    ['a handler that timed out', TIMED_OUT, 1, 21, 180, []],
    ['a permanent failure', PERMANENT, 1, 21, 180, [0]],
    ['a subclass of NonRetryableError', new (class extends NonRetryableError {})(), 1, 21, 180, [0]],
    ['a permanent failure on the last attempt but one', PERMANENT, 20, 21, 180, [0]],
    ['a permanent failure on the last attempt', PERMANENT, 21, 21, 180, [0]],
    ['a permanent failure after the last attempt', PERMANENT, 22, 21, 180, []],
    ['a permanent failure without a DLQ', PERMANENT, 1, Infinity, 180, []],
  ])('chooses the delay for %s', async (_, error, attempt, maxAttempts, visibilitySeconds, expected) => {
    const { handler, listDelays } = setUp(error, { maxAttempts, visibilitySeconds })

    const response = await handler([buildRecord('a', { attempt })])

    expect(response).toEqual({ batchItemFailures: [{ itemIdentifier: 'a' }] })
    expect(listDelays()).toEqual(expected)
    expect(warnings).toEqual([])
  })

  it.each([
    // Five attempts span four timeouts. After one quick retry, attempt 4 starts at 2 + 2 * 180 seconds.
    ['after a quick retry', 180, 362, 0, [4 * 180 - 362]],
    ['if the attempt took longer than the quick retry saved', 180, 520, 25, [4 * 180 - 520 - 25]],
    ['only if some was lost', 180, 3 * 180, 25, []],
    ["up to SQS's limit", 8 * 3600, 2 + 16 * 3600, 0, [11 * 3600]],
  ])('makes up the retry time %s', async (_, visibilitySeconds, ageSeconds, workSeconds, expected) => {
    const { handler, effect, listDelays } = setUp(DOWN, { maxAttempts: 5, visibilitySeconds })
    effect.mockImplementation(() => {
      vi.setSystemTime(Date.now() + workSeconds * 1000)
      return Promise.reject(DOWN)
    })

    await handler([buildRecord('a', { attempt: 4, firstReceiveMs: Date.now() - ageSeconds * 1000 })])

    expect(listDelays()).toEqual(expected)
  })

  it('treats an unreadable message as an ordinary failure', async () => {
    const { handler, listDelays } = setUp(DOWN)

    await handler([{ ...buildRecord('a'), body: 'not JSON' }])

    expect(listDelays()).toEqual([2])
  })

  it('changes only the failed messages, ten per call, at the URL that SQS returns', async () => {
    const { handler, sqs, listEntries } = setUp(DOWN)
    const failedIds = Array.from({ length: 12 }, (_, index) => `m${index}`)

    await handler(['ok', ...failedIds].map((id) => buildRecord(id)))

    expect(sqs.getQueueUrl.mock.calls[0]?.[0]).toEqual({ QueueName: 'stock', QueueOwnerAWSAccountId: '111122223333' })
    expect(sqs.changeMessageVisibilityBatch.mock.calls.map(([input]) => input)).toMatchObject([
      { QueueUrl: 'the URL from SQS', Entries: { length: 10 } },
      { QueueUrl: 'the URL from SQS', Entries: { length: 2 } },
    ])
    expect(listEntries().map(({ ReceiptHandle }) => ReceiptHandle)).toEqual(failedIds)
  })

  it('changes the visibility before throwing BatchFailed', async () => {
    const { handler, listDelays } = setUp(DOWN, {}, { throwOnFullBatchFailure: true })

    await expect(handler([buildRecord('a')])).rejects.toMatchObject({ code: 'BatchFailed' })

    expect(listDelays()).toEqual([2])
  })

  it.each([
    ['a successful batch', [buildRecord('ok')]],
    ['a FIFO batch with several messages', [buildRecord('ok', FIFO), buildRecord('a', FIFO)]],
    ['a record without a receipt handle', [{ ...buildRecord('a'), receiptHandle: undefined }]],
    ['a record without a queue ARN', [{ ...buildRecord('a'), eventSourceARN: undefined }]],
    ['a JSON copy of sqsEvent', JSON.parse(JSON.stringify(sqsEvent([{ eventType: 'A', payload: {} }]))) as never],
  ])('makes no calls for %s', async (_, batch) => {
    const { handler, effect, sqs } = setUp(PERMANENT)

    await handler(batch)

    expect(effect).toHaveBeenCalled()
    expect(sqs.getQueueUrl).not.toHaveBeenCalled()
    expect(warnings).toEqual([])
  })

  it('accepts an SQSClient', async () => {
    vi.useRealTimers()
    const fake = createFakeSqs(21, 180)
    const sqs = new SQSClient({ endpoint: 'http://127.0.0.1:1', region: 'us-east-1' })
    const send = vi
      .spyOn(sqs, 'send')
      .mockResolvedValueOnce({ QueueUrl: 'the URL' } as never)
      .mockResolvedValueOnce((await fake.getQueueAttributes()) as never)
      .mockResolvedValueOnce({} as never)

    await setUp(DOWN, {}, { sqs }).handler([buildRecord('a')])

    const commands = send.mock.calls.map(([command]) => command)
    expect(commands.map(({ constructor }) => constructor.name)).toEqual([
      'GetQueueUrlCommand',
      'GetQueueAttributesCommand',
      'ChangeMessageVisibilityBatchCommand',
    ])
    expect(commands[2]?.input).toMatchObject({ QueueUrl: 'the URL', Entries: [{ VisibilityTimeout: 2 }] })
  })

  it.each([
    ['version 2 of the SDK', { ...createFakeSqs(21, 180), send: undefined }],
    ["another service's client", { send: vi.fn(), config: { serviceId: 'SNS' } }],
    ['a URL', 'http://127.0.0.1:1'],
  ])('rejects %s', (_, sqs) => {
    expect(() => setUp(DOWN, {}, { sqs })).toThrow('sqs must be an SQSClient or SQS instance')
  })
})

describe('a NonRetryableError', () => {
  it.each(driverEntryPoints)('is exported from /%s', (_, library) => {
    expect(new library.NonRetryableError().name).toBe('NonRetryableError')
  })

  it('is recognized if it comes from another copy of the package', async () => {
    vi.resetModules()
    const copy = await import('../../../src/client/inbox/non-retryable-error.js')
    const { handler, listDelays } = setUp(new copy.NonRetryableError())

    await handler([buildRecord('a')])

    expect(copy.NonRetryableError).not.toBe(NonRetryableError)
    expect(listDelays()).toEqual([0])
  })

  it('uses up the remaining attempts without running the handler or logging again', async () => {
    const { handler, effect, listDelays } = setUp(PERMANENT)
    await handler([buildRecord('a', FIFO)])

    const response = await handler([buildRecord('a', { ...FIFO, attempt: 2 })])

    expect(response.batchItemFailures).toEqual([{ itemIdentifier: 'a' }])
    expect(listDelays()).toEqual([0, 0])
    expect(effect).toHaveBeenCalledOnce()
    expect(errorLines).toEqual([expect.stringContaining(': NonRetryableError (')])
    expect(errorLines[0]).not.toContain('secret')
  })

  it('still blocks its FIFO group while it uses up its attempts', async () => {
    const { handler } = setUp(PERMANENT)
    await handler([buildRecord('a', FIFO)])

    const response = await handler([buildRecord('a', { ...FIFO, attempt: 2 }), buildRecord('ok', FIFO)])

    expect(response.batchItemFailures).toEqual([{ itemIdentifier: 'a' }, { itemIdentifier: 'ok' }])
  })

  it.each([
    ['is redriven', { ...buildRecord('a'), messageId: 'new' }],
    ['is read from the DLQ', buildRecord('a', { arn: `${QUEUE_ARN}-dead-letters` })],
  ])('runs again if the message %s', async (_, record) => {
    const { handler, effect } = setUp(PERMANENT)
    await handler([buildRecord('a')])

    await handler([record])

    expect(effect).toHaveBeenCalledTimes(2)
  })

  it('runs again if the DLQ does not take the message', async () => {
    const { handler, effect } = setUp(PERMANENT, { maxAttempts: 1 })

    for (const attempt of [1, 2, 3]) {
      await handler([buildRecord('a', { attempt })])
    }

    expect(effect).toHaveBeenCalledTimes(2)
  })

  it('runs again only if SQS rejected its entry', async () => {
    const { handler, effect, sqs } = setUp(PERMANENT)
    const batch = Array.from({ length: 11 }, (_, index) => buildRecord(`m${index}`))
    sqs.changeMessageVisibilityBatch.mockResolvedValueOnce({ Failed: [{ Id: '1', Code: 'ReceiptHandleIsInvalid' }] })
    await handler(batch)
    effect.mockClear()

    await handler(batch)

    expect(effect.mock.calls.map(([{ id }]) => id)).toEqual(['m1'])
    expect(warnings).toEqual([expect.stringContaining('ReceiptHandleIsInvalid')])
  })

  it('is remembered for only the last 1,000 messages', async () => {
    const { handler, effect } = setUp(PERMANENT, {}, { onFailure: () => undefined })
    const batch = Array.from({ length: 1_001 }, (_, index) => buildRecord(`m${index}`))
    await handler(batch)
    effect.mockClear()

    await handler(batch.slice(0, 2))

    expect(effect.mock.calls.map(([{ id }]) => id)).toEqual(['m0'])
  })
})

describe('if SQS fails, the handler', () => {
  const usualResponse = { batchItemFailures: [{ itemIdentifier: 'a' }] }

  describe.each(['getQueueUrl', 'getQueueAttributes', 'changeMessageVisibilityBatch'] as const)('in %s', (method) => {
    it.each([
      ['a denied call', () => Promise.reject(DENIED), 30_000, 0, /AccessDenied\. Check .* permissions$/],
      ['a call without a response', hang, 30_000, 3_000, /no response\. Check .* permissions$/],
      // A 2-second function has a margin of 500 ms and keeps a quarter of it for its response.
      ['a call that outlasts the function', hang, 2_000, 1_875, /ran out of time$/],
    ])('responds in time and logs a warning after %s', async (_, call, timeoutMs, durationMs, warning) => {
      const { sqs, invoke } = setUp(DOWN)
      sqs[method].mockImplementation(call)

      expect(await invoke(timeoutMs)).toEqual({ response: usualResponse, durationMs })

      expect(warnings).toEqual([expect.stringMatching(warning)])
      expect(sqs.getQueueUrl.mock.calls[0]?.[1].abortSignal.aborted).toBe(durationMs > 0)
    })
  })

  it('does not wait for an unresponsive lookup again for a minute', async () => {
    const { sqs, invoke, listDelays } = setUp(DOWN)
    sqs.getQueueUrl.mockImplementationOnce(hang)
    await invoke(30_000)

    expect(await invoke(30_000)).toEqual({ response: usualResponse, durationMs: 0 })
    expect(listDelays()).toEqual([])

    await invoke()
    expect(listDelays()).toEqual([2])
  })

  it("repeats a lookup that the function's deadline cut short, and caches the result", async () => {
    const { sqs, invoke, listDelays } = setUp(DOWN)
    sqs.getQueueUrl.mockImplementationOnce(hang)

    await invoke(2_000)
    await invoke(2_000)
    await invoke(2_000)

    expect(listDelays()).toEqual([2, 2])
    expect(sqs.getQueueUrl).toHaveBeenCalledTimes(2)
  })
})

describe('a failure report', () => {
  it('includes the attempt and the aggregate ID in the default log', async () => {
    const handlers = { A: () => Promise.reject(DOWN) }
    const batch = [buildRecord('a', { ...FIFO, attempt: 2 }), buildRecord('b', FIFO)]

    await sqsHandler(createEmptyInbox(), handlers)(batch)
    await expect(sqsRecordHandler(createEmptyInbox(), handlers)(buildRecord('c'))).rejects.toBe(DOWN)

    expect(errorLines.map((line) => line.split(':')[0])).toEqual([
      'Event a (A) was not handled and will be redelivered (attempt 2, aggregate "order-42")',
      'Event b (A) was not tried and will be redelivered (attempt 1, aggregate "order-42")',
      'Event c (A) was not handled and will be redelivered (attempt 1, aggregate "order-42")',
    ])
  })

  it('gives onFailure the attempt and the event, but hides them from loggers', async () => {
    const onFailure = vi.fn<(error: unknown, message: FailedAttempt) => void>()

    await setUp(DOWN, {}, { onFailure }).handler([buildRecord('a', { attempt: 2 })])

    const message = onFailure.mock.calls[0]![1]
    expect(message.attempt).toBe(2)
    expect(message.event?.data).toBe('secret')
    expect(message).toStrictEqual({ messageId: 'a', eventId: 'a', eventType: 'A' })
    // oxlint-disable-next-line typescript/no-misused-spread -- callbacks spread the message
    expect(format('%o %O %j', message, message, message, { ...message })).not.toContain('secret')
  })

  it.each(['event', 'attempt'])('lets onFailure assign %s as an ordinary property', async (key) => {
    const onFailure = vi.fn((_: unknown, message: FailedAttempt) => void Object.assign(message, { [key]: 'own' }))

    await setUp(DOWN, {}, { onFailure }).handler([buildRecord('a', { attempt: 2 })])

    const descriptor = Object.getOwnPropertyDescriptor(onFailure.mock.calls[0]![1], key)
    expect(descriptor).toEqual({ value: 'own', enumerable: true, writable: true, configurable: true })
  })

  it('logs the event if onFailure replaces it and then rejects', async () => {
    const onFailure = vi.fn().mockImplementation((_: unknown, message: FailedAttempt) => {
      Object.assign(message, { event: null })
      return Promise.reject(new Error('own'))
    })

    await setUp(DOWN, {}, { onFailure }).handler([buildRecord('a', { attempt: 2 })])

    expect(errorLines.join()).toContain('Event a (A) was not handled')
  })
})
