import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { OutboxError, SqlError } from '../../../src/core/model/errors.js'
import { createInbox, sqsHandler, sqsRecordHandler, type AnyTransaction } from '../../../src/client/drivers/sql.js'
import { LOGS_WHOLE_ERRORS } from '../../../src/client/inbox/failure-text.js'
import type { SqsHandlerOptions } from '../../../src/client/inbox/sqs-handler.js'
import type { SqsBatch } from '../../../src/client/inbox/sqs-record.js'

/** Every event is new to this database. */
const query = vi.fn((_sql: string) =>
  Promise.resolve([{ version: 'PostgreSQL', recorded: 1, markable: 1, present: 0 }]),
)
const inbox = createInbox({
  database: { transaction: (work: (tx: AnyTransaction) => Promise<never>) => work({ query }) },
  consumer: 'stock',
})
const message = (id: string, overrides: object = {}) => ({
  messageId: id,
  body: JSON.stringify({ specversion: '1.0', id, type: 'A' }),
  ...overrides,
})

async function deliver(batch: unknown, context?: unknown, effect = () => Promise.resolve()) {
  const handled: string[] = []
  const errors: unknown[] = []
  const handler = sqsHandler(inbox, { A: ({ id }) => effect().then(() => handled.push(id)) }, (error) =>
    errors.push(error),
  )
  const { batchItemFailures } = await handler(batch as SqsBatch, context)
  return { handled, failed: batchItemFailures.map(({ itemIdentifier }) => itemIdentifier), errors }
}

describe('sqsHandler', () => {
  test('accepts the array of records that EventBridge Pipes passes', async () => {
    expect(await deliver([message('a', { eventSource: 'aws:sqs' })])).toMatchObject({ handled: ['a'], failed: [] })
  })

  test.each([{ eventSource: '' }, { eventSource: 'test' }, { eventSource: 'aws:SQS' }, { messageId: '' }])(
    'accepts a mock record that has %j',
    async (placeholder) => {
      expect(await deliver({ Records: [message('a', placeholder)] })).toMatchObject({ handled: ['a'], failed: [] })
    },
  )

  test.each([
    ['with no lock timeout if there is no Lambda context', false, undefined],
    ['with a lock timeout if there is a Lambda context', true, { getRemainingTimeInMillis: () => 60_000 }],
  ])('handles a record that is missing ApproximateReceiveCount %s', async (_, isLimited, context) => {
    query.mockClear()

    await deliver([message('a', { attributes: {} })], context)

    expect(query.mock.calls.some(([sql]) => sql.includes('lock_timeout'))).toBe(isLimited)
  })

  test.each<[string, unknown, string]>([
    ['undefined', undefined, 'expected an array or an object with a Records array'],
    ['an EventBridge event', { 'detail-type': 'A', detail: {} }, 'expected an array or an object with a Records array'],
    ['an SNS batch', { Records: [{ EventSource: 'aws:sns', Sns: {} }] }, 'record 0 is from aws:sns'],
    ['an Amazon MQ batch', [message('a', { eventSource: 'aws:mq' })], 'record 0 is from aws:mq'],
    ['an array of EventBridge events', [{ 'detail-type': 'A', detail: {} }], 'record 0 has no messageId'],
    ['a batch with a null record', { Records: [message('a'), null] }, 'record 1 has no messageId'],
  ])('fails the invocation if the input is %s', async (_, batch, problem) => {
    await expect(deliver(batch)).rejects.toThrow(`the input is not a batch from SQS: ${problem}.`)
  })

  test.each([
    ['no body', { body: undefined }],
    ['a null body', { body: null }],
    ['a numeric body', { body: 7 }],
    ['an empty body and null attributes', { body: '', attributes: null, messageAttributes: { eventId: null } }],
  ])('fails only the message that has %s', async (_, invalidFields) => {
    expect(await deliver({ Records: [message('a', invalidFields), message('b')] })).toMatchObject({
      handled: ['b'],
      failed: ['a'],
      errors: [{ code: 'InvalidEvent' }],
    })
  })

  test('skips the FIFO messages after a failed one, even if they have no MessageGroupId', async () => {
    const fifo = { eventSourceARN: 'arn:aws:sqs:us-east-1:111122223333:stock.fifo' }
    const batch = [message('a', fifo), message('b', { ...fifo, body: '' }), message('c', fifo)]

    expect(await deliver(batch)).toMatchObject({ handled: ['a'], failed: ['b', 'c'] })
  })
})

describe('consumer logging', () => {
  const lines: string[] = []
  beforeEach(() => {
    lines.length = 0
    const spies = (['warn', 'error'] as const).map((level) =>
      vi.spyOn(console, level).mockImplementation((line: string) => lines.push(line)),
    )
    return () => spies.forEach((spy) => spy.mockRestore())
  })
  const buildTypedMessage = (id: string, type: string) =>
    message(id, { body: JSON.stringify({ specversion: '1.0', id, type }) })
  const buildFifoMessage = (id: string, MessageGroupId: string, overrides: object = {}) =>
    message(id, {
      eventSourceARN: 'arn:aws:sqs:us-east-1:111122223333:stock.fifo',
      attributes: { MessageGroupId },
      ...overrides,
    })
  const batch = [
    buildFifoMessage('a', 'book'),
    buildFifoMessage('b', 'book'),
    buildFifoMessage('c', 'pen'),
    buildFifoMessage('d', 'book', { body: 'secret' }),
  ]
  const handlers = { A: ({ id }: { id: string }) => (id === 'a' ? Promise.reject(new Error('no')) : Promise.resolve()) }

  test('lists each message that is skipped after a failure in its FIFO group', async () => {
    await sqsHandler(inbox, handlers)(batch)

    expect(lines).toEqual([
      expect.stringMatching(/^Event a \(A\) was not handled/),
      'Event b (A) was not tried and will be redelivered: an earlier message in its FIFO message group failed',
      'Message d was not tried and will be redelivered: an earlier message in its FIFO message group failed',
    ])
  })

  const triggerError = new SqlError('permanent', 'no credit for secret', {
    errorName: 'DatabaseErrorException',
    sqlState: 'P0001',
  })
  const circular = new Error('secret')
  circular.cause = circular
  test.for([
    ["an error from a service's trigger", triggerError, 'SqlError Sql P0001 ('],
    [
      'an error that the handler has wrapped',
      new Error('secret', { cause: new Error('secret', { cause: triggerError }) }),
      'P0001 (',
    ],
    [
      "an OutboxError's cause",
      new OutboxError('Configuration', 'no table', { cause: triggerError }),
      'no table, caused by SqlError Sql P0001',
    ],
    [
      'an error whose message is not a string',
      Object.assign(new Error('no'), { code: 'E1', message: { secret: 1 } }),
      'Error E1 (',
    ],
    ['an error with a circular cause', circular, 'Error, caused by Error'],
  ] as const)('includes the name or code, but no sensitive message text, of %s', async ([, error, expected]) => {
    await sqsHandler(inbox, { A: () => Promise.reject(error) })([buildTypedMessage('a', 'A')])

    expect(lines).toEqual([expect.stringContaining(expected)])
    expect(lines[0]).not.toContain('secret')
  })

  class PaymentError extends Error {}
  const paymentError = (fields: object) => Object.assign(new PaymentError('secret'), fields)
  const withThrowingGetter = (key: string) =>
    Object.defineProperty(new PaymentError('secret'), key, { get: () => expect.unreachable('secret') })

  test.each([
    ['a status', paymentError({ status: 402 }), 'PaymentError status 402 ('],
    ['a statusCode', paymentError({ status: 'secret', statusCode: 429 }), 'PaymentError status 429 ('],
    ['a response', paymentError({ response: { status: 503, data: 'secret' } }), 'PaymentError status 503 ('],
    ['AWS metadata', paymentError({ name: 'Denied', $metadata: { httpStatusCode: 403 } }), 'Denied status 403 ('],
    ['a status outside the HTTP range', paymentError({ status: 4111 }), 'PaymentError ('],
    ['a status getter that throws', withThrowingGetter('status'), 'PaymentError (its message'],
    ['a code getter that throws', withThrowingGetter('code'), 'PaymentError (its properties'],
    ['a name getter', new DOMException('secret', 'TimeoutError'), 'TimeoutError 23 ('],
  ])(
    "includes the error's name and any valid HTTP status, but not its message, if the error has %s",
    async (_, error, expected) => {
      await sqsHandler(inbox, { A: () => Promise.reject(error) })([message('a')])

      expect(lines).toEqual([expect.stringContaining(`redelivered: ${expected}`)])
      expect(lines[0]).not.toContain('secret')
    },
  )

  test('records a failure that sqsRecordHandler rethrows', async () => {
    const error = paymentError({ status: 402 })
    const handleRecord = sqsRecordHandler(inbox, { A: () => Promise.reject(error) })

    await expect(handleRecord(message('a'))).rejects.toBe(error)

    expect(lines).toEqual([expect.stringMatching(/^Event a \(A\) was not handled.*: PaymentError status 402/)])
    expect(lines[0]).not.toContain('secret')
  })

  test('is replaced by onFailure, which is called for a failed message but not for skipped ones', async () => {
    const onFailure = vi.fn()

    const { batchItemFailures } = await sqsHandler(inbox, handlers, { onFailure })(batch)

    expect(batchItemFailures).toHaveLength(3)
    expect(onFailure.mock.calls).toEqual([[new Error('no'), { messageId: 'a', eventId: 'a', eventType: 'A' }]])
    expect(lines).toEqual([])
  })

  describe('with an onFailure that returns a promise', () => {
    const failingHandlers = { A: () => Promise.reject(new Error('no')) }
    const twoMessages = [message('a'), message('b')]
    const notHandled = (id: string) => expect.stringMatching(`^Event ${id} .A. was not handled.*: Error `) as unknown
    beforeEach(() => {
      vi.useFakeTimers()
      return () => vi.useRealTimers()
    })
    const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))

    /** Returns how long the invocation took, and its result. */
    async function invoke(onFailure: (error: unknown, failed: { messageId: string }) => unknown, timeoutMs?: number) {
      const start = Date.now()
      const context =
        timeoutMs === undefined ? undefined : { getRemainingTimeInMillis: () => start + timeoutMs - Date.now() }

      const invoked = sqsHandler(
        inbox,
        failingHandlers,
        onFailure,
      )(twoMessages, context).catch((error: unknown) => error)
      const timed = invoked.then((result) => ({ ms: Date.now() - start, result }))
      await vi.runAllTimersAsync()
      return timed
    }
    const bothFailed = { batchItemFailures: [{ itemIdentifier: 'a' }, { itemIdentifier: 'b' }] }

    test.for([undefined, 0, 10_000])(
      'sqsHandler awaits the callbacks concurrently and logs nothing (function timeout: %s)',
      async (timeoutMs) => {
        expect(await invoke(() => sleep(300), timeoutMs)).toEqual({ ms: 300, result: bothFailed })
        expect(lines).toEqual([])
      },
    )

    test("a message's failure is logged if onFailure rejects", async () => {
      const report = (id: string) => (id === 'b' ? Promise.reject(new TypeError('the tracker is down')) : sleep(5))

      expect(await invoke((_, { messageId }) => report(messageId))).toEqual({ ms: 5, result: bothFailed })
      expect(lines).toEqual([notHandled('b')])
    })

    test("a message's failure is logged once if onFailure is still pending at the Lambda deadline", async () => {
      const report = (id: string) =>
        id === 'a' ? sleep(20_000).then(() => Promise.reject(new Error('too late'))) : sleep(5)

      expect(await invoke((_, { messageId }) => report(messageId), 10_000)).toEqual({ ms: 9_750, result: bothFailed })
      expect(lines).toEqual([notHandled('a')])
    })

    test('a synchronous throw from onFailure fails the invocation after earlier callbacks finish', async () => {
      const callbackError = new Error('fail the batch')
      const onFailure = (_: unknown, { messageId }: { messageId: string }) => {
        if (messageId === 'b') {
          throw callbackError
        }
        return sleep(300)
      }

      expect(await invoke(onFailure)).toEqual({ ms: 300, result: callbackError })
      expect(lines).toEqual([])
    })
  })
})

describe('a function that addConsumer deployed', () => {
  const effect = vi.fn(() => Promise.resolve())
  beforeEach(() => {
    effect.mockClear()
    return () => vi.unstubAllEnvs()
  })

  test("handles a message if the inbox has the consumer's name", async () => {
    vi.stubEnv('OUTBOX_CONSUMER', 'stock')

    expect(await deliver([message('a')])).toMatchObject({ handled: ['a'], failed: [] })
  })

  test('fails a message without handling it if the inbox has another name', async () => {
    vi.stubEnv('OUTBOX_CONSUMER', 'billing')

    const { failed, errors } = await deliver([message('a')], undefined, effect)

    expect(failed).toEqual(['a'])
    expect(String(errors[0])).toContain('this function is the consumer "billing", but its inbox is named "stock"')
    expect(effect).not.toHaveBeenCalled()
  })

  test("checks the inbox's name in sqsRecordHandler too", async () => {
    vi.stubEnv('OUTBOX_CONSUMER', 'billing')
    const log = vi.spyOn(console, 'error').mockImplementation(() => undefined)

    const handled = sqsRecordHandler(inbox, { A: effect })(message('a')).finally(() => log.mockRestore())

    await expect(handled).rejects.toThrow('Pass the same name to addConsumer and createInbox')
  })
})

describe('a failed message in Lambda', () => {
  const QUEUE_ARN = 'arn:aws:sqs:us-east-1:111122223333:stock'
  const Records = [message('a', { eventSourceARN: QUEUE_ARN, body: '' }), message('b', { eventSourceARN: QUEUE_ARN })]
  const createHandler = (options: SqsHandlerOptions = {}) =>
    sqsHandler(inbox, { A: () => Promise.resolve() }, { onFailure: () => undefined, ...options })
  beforeEach(() => {
    vi.stubEnv('AWS_LAMBDA_FUNCTION_NAME', 'stock')
    vi.stubEnv('OUTBOX_CONSUMER_QUEUE_0000000A', `${QUEUE_ARN}-other`)
    return () => vi.unstubAllEnvs()
  })

  test("fails the invocation if the function's ConsumerQueue is for another queue", async () => {
    await expect(createHandler()({ Records })).rejects.toMatchObject({
      code: 'BatchFailed',
      message: expect.stringMatching(/^1 of 2 messages failed.*reportBatchItemFailures/) as unknown,
    })
  })

  test('fails the invocation if the batch is an array, which need not come from a pipe', async () => {
    await expect(createHandler()(Records)).rejects.toMatchObject({ code: 'BatchFailed' })
  })

  test.each<[string, () => Promise<unknown>]>([
    [
      'a ConsumerQueue delivered it',
      () => {
        vi.stubEnv('OUTBOX_CONSUMER_QUEUE_0000000B', QUEUE_ARN)
        return createHandler()({ Records })
      },
    ],
    ['reportBatchItemFailures is set', () => createHandler({ reportBatchItemFailures: true })({ Records })],
    ["a pipe's handler sets that option", () => createHandler({ reportBatchItemFailures: true })(Records)],
    [
      "a wrapper passes a ConsumerQueue's records as an array",
      () => {
        vi.stubEnv('OUTBOX_CONSUMER_QUEUE_0000000B', QUEUE_ARN)
        return createHandler()(Records)
      },
    ],
    ['startLocalConsumer delivered it', () => createHandler()({ Records }, { [LOGS_WHOLE_ERRORS]: true })],
  ])('is reported in the response if %s', async (_, invoke) => {
    expect(await invoke()).toEqual({ batchItemFailures: [{ itemIdentifier: 'a' }] })
  })

  test("doesn't affect a later batch that succeeds", async () => {
    const handler = createHandler()
    await handler({ Records }).catch(() => undefined)

    expect(await handler({ Records: Records.slice(1) })).toEqual({ batchItemFailures: [] })
  })

  test('cannot be lost because reportBatchItemFailures is the string "false"', () => {
    expect(() => createHandler({ reportBatchItemFailures: 'false' as never })).toThrow('must be true or false')
  })
})

describe('the Lambda deadline', () => {
  afterEach(() => vi.useRealTimers())
  function createContext(timeoutMs: number) {
    vi.useFakeTimers()
    const end = Date.now() + timeoutMs
    return { getRemainingTimeInMillis: () => end - Date.now() }
  }

  // The reserved time is an eighth of the timeout, up to 500 ms.
  test.each([
    [1_000, 125],
    [3_000, 375],
    [60_000, 500],
  ])(
    'with a %i ms timeout, sqsHandler returns %i ms early and reports unfinished messages as failed',
    async (timeoutMs, leftMs) => {
      const context = createContext(timeoutMs)
      const slow = () => new Promise<void>((resolve) => setTimeout(resolve, timeoutMs * 0.6))
      const delivery = deliver([message('a'), message('b'), message('c')], context, slow)
      const returned = delivery.then(() => context.getRemainingTimeInMillis())

      await vi.advanceTimersByTimeAsync(timeoutMs)

      expect(await delivery).toMatchObject({ handled: ['a'], failed: ['b', 'c'] })
      expect(await returned).toBe(leftMs)

      // The abandoned handler must also finish because the next test's transaction waits for it.
      await vi.runAllTimersAsync()
    },
  )

  test('sqsHandler leaves no timer running after it returns', async () => {
    await deliver([message('a', { attributes: { ApproximateReceiveCount: '1' } })], createContext(3_000))

    expect(vi.getTimerCount()).toBe(0)
  })

  test('sqsHandler starts no handler after the deadline', async () => {
    expect(await deliver([message('a')], createContext(-1))).toMatchObject({
      handled: [],
      errors: [{ code: 'HandlerTimedOut' }],
    })
  })

  test.each([0, {}, null, ...[undefined, 0, Infinity].map((ms) => ({ getRemainingTimeInMillis: () => ms }))])(
    'sqsRecordHandler enforces no deadline if the context argument is %o',
    async (context) => {
      const slow = () => new Promise((resolve) => setTimeout(resolve, 5))

      await expect(sqsRecordHandler(inbox, { A: slow })(message('a'), context)).resolves.toBeUndefined()
    },
  )
})
