// Covers the time limits and the suspension. test/db/failure-recording.test.ts covers what's stored.
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest'
import { createInbox as createDataApiInbox } from '../../../src/client/drivers/data-api.js'
import { createInbox, sqsHandler, sqsRecordHandler, type AnyTransaction } from '../../../src/client/drivers/sql.js'
import type { Inbox } from '../../../src/client/inbox/inbox.js'
import { OutboxError } from '../../../src/core/model/errors.js'

const FAILURE = new Error('no stock')
const OUTAGE = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' })
const fail = () => Promise.reject(FAILURE)
const hang = () => new Promise<never>(() => undefined)

const recordFailure = vi.fn<(failure: Record<string, unknown>) => Promise<unknown>>()
const callRoutine = (failure: unknown) => recordFailure(JSON.parse(String(failure)) as Record<string, unknown>)

/** Every event is new to this database, which has a single connection. */
function createWrapperInbox(): Inbox<unknown> {
  const query = async (sql: string, [parameter]: unknown[] = []) => {
    if (sql.includes('record_failure')) {
      await callRoutine(parameter)
    }
    return [{ version: 'PostgreSQL', recorded: sql.includes('xmin') ? 0 : 1, markable: 1 }]
  }
  const transaction = (work: (tx: AnyTransaction) => Promise<never>) => work({ query })
  return createInbox({ consumer: 'stock', database: { transaction } }) as Inbox<unknown>
}

/** Runs handlers without a transaction, and ignores the deadline as the SDK does while it loads credentials. */
function createAutocommittingInbox(): Inbox<unknown> {
  const database = {
    serverVersion: () => Promise.resolve('PostgreSQL'),
    execute: ({ parameters }: { parameters: { failure: string } }) => callRoutine(parameters.failure),
  }
  const inbox = createDataApiInbox({ consumer: 'stock', database: database as never })
  return { ...inbox, handle: async (_, effect) => ({ handled: true, value: await effect({}) }) }
}

const createRecord = (fields: object = {}, attempt = '1') => ({
  messageId: 'm',
  body: JSON.stringify({ specversion: '1.0', id: crypto.randomUUID(), type: 'Paid', ...fields }),
  attributes: { ApproximateReceiveCount: attempt },
})
const FAILED_BATCH = { batchItemFailures: [{ itemIdentifier: 'm' }] }

/** Returns the time that `work` took on the fake clock. */
async function measureMs(work: Promise<unknown>): Promise<number> {
  const startMs = Date.now()
  const finished = work.then(() => Date.now() - startMs)
  await vi.runAllTimersAsync()
  return finished
}

let warnings: string[] = []
beforeEach(() => {
  vi.useFakeTimers()
  recordFailure.mockReset().mockResolvedValue({ rows: [] })
  warnings = []
  vi.spyOn(console, 'error').mockReturnValue()
  vi.spyOn(process, 'emitWarning').mockImplementation((message, type: unknown) => {
    if (type === 'InboxRecordingWarning') {
      warnings.push(String(message))
    }
  })
})
afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
})

describe.for([
  ['in a transaction', createWrapperInbox],
  ['without a transaction', createAutocommittingInbox],
] as const)('recording %s', ([, createTestInbox]) => {
  const createDeliver = () => {
    const handler = sqsHandler(createTestInbox(), { Paid: fail })
    return (context?: unknown) => handler({ Records: [createRecord()] }, context)
  }

  it('ends within two seconds if the database never responds', async () => {
    recordFailure.mockImplementation(hang)

    const delivery = createDeliver()()

    expect(await measureMs(delivery)).toBeLessThanOrEqual(2_000)
    expect(recordFailure).toHaveBeenCalledOnce()
    expect(await delivery).toEqual(FAILED_BATCH)
  })

  it("leaves half of a short function's time", async () => {
    recordFailure.mockImplementation(hang)
    const endMs = Date.now() + 1_600

    const delivery = createDeliver()({ getRemainingTimeInMillis: () => endMs - Date.now() })

    // The last 100 ms are reserved for the response.
    expect(await measureMs(delivery)).toBeLessThanOrEqual(750)
    expect(recordFailure).toHaveBeenCalledOnce()
  })

  it('is suspended for 30 seconds after an error, and warns once', async () => {
    recordFailure.mockRejectedValue(OUTAGE)
    const deliver = createDeliver()

    expect(await deliver()).toEqual(FAILED_BATCH)
    vi.advanceTimersByTime(29_999)
    await deliver()
    expect(recordFailure).toHaveBeenCalledOnce()

    vi.advanceTimersByTime(1)
    await deliver()
    expect(recordFailure).toHaveBeenCalledTimes(2)
    expect(warnings).toEqual([expect.stringMatching(/not be recorded in the outbox \(Error:ECONNREFUSED\).*doctor/)])
  })

  it('is tried once for messages that fail concurrently in an outage', async () => {
    recordFailure.mockRejectedValue(OUTAGE)
    const handler = sqsRecordHandler(createTestInbox(), { Paid: fail })

    await Promise.all([1, 2, 3].map(() => expect(handler(createRecord())).rejects.toBe(FAILURE)))

    expect(recordFailure).toHaveBeenCalledOnce()
  })

  it.for([
    { severity: 'ERROR', code: '42883' },
    { sqlState: '42000', errno: 1305 },
  ])("doesn't warn if the inbox's schema has no routine, as %j shows", async (codes) => {
    recordFailure.mockRejectedValue(Object.assign(new Error('does not exist'), codes))

    await createDeliver()()

    expect(recordFailure).toHaveBeenCalledOnce()
    expect(warnings).toEqual([])
  })
})

it("a message waits for an abandoned recording's only connection before it starts its transaction", async () => {
  const response = Promise.withResolvers<object>()
  recordFailure.mockReturnValue(response.promise)
  const effect = vi.fn(() => Promise.resolve())
  // A standalone connection can't be closed, so its transaction stays open until the statement returns.
  const query = (sql: string) =>
    sql.includes('record_failure')
      ? recordFailure({})
      : Promise.resolve([{ version: 'PostgreSQL', recorded: 1, markable: 1 }])
  const transaction = (work: (tx: unknown) => Promise<never>) => work({ query, end: () => undefined })
  const inbox = createInbox({ consumer: 'stock', database: { transaction } as never })
  const handler = sqsHandler(inbox, { Paid: fail, Shipped: effect })

  const delivery = handler({ Records: [createRecord(), createRecord({ type: 'Shipped' })] })
  await vi.runAllTimersAsync()
  expect(recordFailure).toHaveBeenCalledOnce()
  expect(effect).not.toHaveBeenCalled()

  response.resolve({})
  expect(await delivery).toEqual(FAILED_BATCH)
  expect(effect).toHaveBeenCalledOnce()
})

it("onFailure starts after the recording's transaction, whose rollback would undo its writes on one connection", async () => {
  const response = Promise.withResolvers<never>()
  recordFailure.mockReturnValue(response.promise)
  const onFailure = vi.fn()

  const delivery = sqsHandler(createWrapperInbox(), { Paid: fail }, onFailure)({ Records: [createRecord()] })
  await vi.advanceTimersByTimeAsync(0)
  expect(recordFailure).toHaveBeenCalledOnce()
  expect(onFailure).not.toHaveBeenCalled()

  response.reject(OUTAGE)
  expect(await delivery).toEqual(FAILED_BATCH)
  expect(onFailure).toHaveBeenCalledExactlyOnceWith(FAILURE, expect.anything())
})

describe('sqsHandler', () => {
  const deliver = (records: readonly object[], context?: unknown) =>
    sqsHandler(createAutocommittingInbox(), { Paid: fail })({ Records: records as never }, context)

  it.for([
    ["an ID that isn't an outbox's", { id: 'order-42' }],
    ['a replay ID that the routine would reject', { replayid: 'r'.repeat(256) }],
    ['no event', { specversion: undefined }],
  ] as const)("doesn't record a message with %s", async ([, fields]) => {
    expect(await deliver([createRecord(fields)])).toEqual(FAILED_BATCH)

    expect(recordFailure).not.toHaveBeenCalled()
  })

  it.for(['', '0', 'many'])('never gives up if OUTBOX_MAX_RECEIVE_COUNT is %j', async (count) => {
    vi.stubEnv('OUTBOX_MAX_RECEIVE_COUNT', count)

    await deliver([createRecord({}, '1000')])

    expect(recordFailure.mock.calls).toMatchObject([[{ attempt: 1000, isLast: false }]])
  })

  it.for(['', '1.5', '9999999999'])('records a receive count of %j as the first attempt', async (count) => {
    await deliver([createRecord({}, count)])

    expect(recordFailure.mock.calls).toMatchObject([[{ attempt: 1 }]])
  })

  it('records the messages after a timeout as untried, and only on their last receive', async () => {
    vi.stubEnv('OUTBOX_MAX_RECEIVE_COUNT', '5')
    const timeOut = () => Promise.reject(new OutboxError('HandlerTimedOut', 'the function ran out of time'))
    const handler = sqsHandler(createAutocommittingInbox(), { Paid: timeOut })

    await handler({ Records: ['1', '4', '5'].map((attempt) => createRecord({}, attempt)) })

    expect(recordFailure.mock.calls).toMatchObject([
      [{ attempt: 1, code: 'HandlerTimedOut' }],
      [{ attempt: 5, code: 'NotTried', isLast: true }],
    ])
  })
})

it.for([
  ['sqsHandler', sqsHandler],
  ['sqsRecordHandler', sqsRecordHandler],
] as const)('%s rejects a misspelled or invalid storeErrorMessages', ([, create]) => {
  const inbox = createAutocommittingInbox()

  expect(() => create(inbox, {}, { storeErrorMessages: 'false' as never })).toThrow('must be true or false')
  expect(() => create(inbox, {}, { storeMessages: false } as never)).toThrow('Did you mean storeErrorMessages?')
})
