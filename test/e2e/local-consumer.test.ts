import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { SQS } from '@aws-sdk/client-sqs'
import { afterAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import {
  createDataApiDatabase,
  createInbox,
  createOutbox,
  fromSqs,
  NonRetryableError,
  sqsHandler,
} from '../../src/client/drivers/data-api.js'
import type { EventHandlers, DataApiTransaction, NewEvent } from '../../src/client/drivers/data-api.js'
import { startLocalConsumer, type LocalConsumerOptions } from '../../src/local/consumer/consumer.js'
import { receivedEvent, sqsEvent } from '../../src/local/testing.js'
import { longTimeouts } from '../support/commands/relay-process.js'
import { createFakeSqs } from '../support/library/fake-sqs.js'
import { sdkOptions } from '../support/local-stack/local-services.js'
import { startTestStack } from '../support/local-stack/test-stack.js'
import { holdTimers } from '../support/relay/held-timers.js'

// As in a service's module, this runs before the variables are set.
const database = createDataApiDatabase()

const destinations = {
  bus: { type: 'eventbridge', create: {} },
  ordered: { type: 'sns', create: { order: 'fifo' } },
  billing: { type: 'sqs', create: { maxReceiveCount: 2, visibilityTimeoutSeconds: 0 } },
} as const
const config = { destinations, routes: [{ eventType: '*', to: 'bus' }], relay: longTimeouts }
const { stack, connect } = await startTestStack({ relays: 0, config })
const admin = await connect()
const sqs = new SQS(sdkOptions(stack.description.endpoint))
beforeEach(() => {
  for (const [name, value] of Object.entries(stack.environment)) {
    vi.stubEnv(name, value)
  }
})
afterAll(() => void vi.unstubAllEnvs())

async function publish(...events: NewEvent[]) {
  await database.transaction((tx) => createOutbox().write(tx, events))
  expect((await stack.invoke('relay')).error).toBeNull()
}

async function consume(options: Omit<LocalConsumerOptions, 'handler'>, handlers: EventHandlers<DataApiTransaction>) {
  const handler = sqsHandler(createInbox({ consumer: options.name, database }), handlers, () => undefined)
  const consumer = await startLocalConsumer({ ...options, handler })
  onTestFinished(() => consumer.stop())
  return consumer
}

test('createDataApiDatabase reads either all or none of its connection settings from the environment', async () => {
  const statement = { sql: 'SELECT 1 AS one', repeatable: true }
  const earlyDatabase = createDataApiDatabase()
  expect(() => createDataApiDatabase({ database: 'other' } as never)).toThrow('resourceArn is missing')
  vi.stubEnv('OUTBOX_SECRET_ARN', '')

  expect((await earlyDatabase.execute(statement)).rows).toEqual([{ one: 1 }])
  await expect(createDataApiDatabase().execute(statement)).rejects.toThrow(
    'OUTBOX_SECRET_ARN is not set: attach a DataApiUser',
  )
})

test('each local consumer of a bus receives only its event types, in the shape that the receivedEvent() test helper returns', async () => {
  const eventsByConsumer: Record<string, unknown[]> = { stock: [], mail: [] }
  for (const [name, events] of Object.entries({ stock: ['Placed'], mail: ['Placed', { type: 'Sent' }] })) {
    await consume(
      { name, from: 'bus', events },
      { '*': (event) => Promise.resolve(eventsByConsumer[name]!.push(event)) },
    )
  }

  const headers = { 'Tenant-Id': 't', id: 'own' }
  const placed = {
    eventType: 'Placed',
    payload: { at: new Date(0) },
    eventVersion: 2,
    aggregateId: 'a',
    orderingKey: 'k',
    headers,
  }
  const sent = { eventType: 'Sent', payload: new Uint8Array([1, 2]) }

  await publish(placed, sent)

  const text = expect.any(String) as string
  const [first, second] = [placed, sent].map((event) => ({
    ...receivedEvent(event),
    id: text,
    time: text,
    source: text,
  }))
  await expect
    .poll(() => eventsByConsumer)
    .toEqual({ stock: [first], mail: expect.arrayContaining([first, second]) as unknown })
})

test.each([
  ['bus', 'patient-bus-consumer', 5],
  // The first attempt, and then one every 3 minutes for 12 hours.
  ['ordered', 'patient-ordered-consumer.fifo', 241],
])('a consumer of %s has as many attempts as a ConsumerQueue', async (from, QueueName, maxReceiveCount) => {
  await consume({ name: `patient-${from}`, from, events: ['Patient'] }, { Patient: null })

  const { QueueUrl } = await sqs.getQueueUrl({ QueueName })
  const { Attributes } = await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['RedrivePolicy'] })

  expect(JSON.parse(Attributes!.RedrivePolicy!)).toMatchObject({ maxReceiveCount })
})

test('a restarted FIFO consumer applies its new filter and blocks a group until a failure is dead-lettered', async () => {
  const stderrSpy = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => stderrSpy.mockRestore())

  const payloads: unknown[] = []
  const options = { name: 'ledger', from: 'ordered', maxReceiveCount: 2 }
  await (await consume({ ...options, events: ['Other'] }, {})).stop()
  const { deadLetterQueueUrl: QueueUrl } = await consume(
    { ...options, events: ['Step'] },
    { '*': ({ data }) => (payloads.push(data), data === 1 ? Promise.reject(new Error('no')) : Promise.resolve()) },
  )

  const step = { eventType: 'Step', orderingKey: 'k', destination: 'ordered' }
  await publish({ ...step, eventType: 'Other', payload: 0 }, { ...step, payload: 1 }, { ...step, payload: 2 })

  await expect.poll(() => payloads).toEqual([1, 1, 2])
  expect((await sqs.receiveMessage({ QueueUrl })).Messages?.map((message) => fromSqs(message).data as unknown)).toEqual(
    [1],
  )
  expect(stderrSpy).toHaveBeenCalledWith(expect.stringContaining(`will move to ${QueueUrl}`))
})

test("consumers in one process record failures, and each gives up at its own queue's last receive", async () => {
  const stderrSpy = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => stderrSpy.mockRestore())
  const handlers = { Doomed: () => Promise.reject(new TypeError('no')) }
  await consume({ name: 'hasty', from: 'bus', events: ['Doomed'], maxReceiveCount: 1 }, handlers)
  await consume({ name: 'steady', from: 'bus', events: ['Doomed'], maxReceiveCount: 1_000 }, handlers)

  await publish({ eventType: 'Doomed', payload: {} })

  const sql = `SELECT consumer, gave_up, error_code FROM outbox.consumer_failures
    WHERE consumer IN ('hasty', 'steady') ORDER BY consumer`
  await expect
    .poll(async () => (await database.execute({ sql, repeatable: true })).rows)
    .toEqual([
      { consumer: 'hasty', gave_up: true, error_code: 'TypeError' },
      { consumer: 'steady', gave_up: false, error_code: 'TypeError' },
    ])
})

test.for([
  ['standard', 'bus'],
  ['FIFO', 'ordered'],
] as const)(
  'with the sqs option, a %s consumer retries a brief failure and dead-letters a permanent one after one run',
  async ([, from]) => {
    const stderrSpy = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
    const warnSpy = vi.spyOn(console, 'warn').mockReturnValue()
    onTestFinished(() => [stderrSpy, warnSpy].forEach((spy) => spy.mockRestore()))

    const runs: unknown[] = []
    function handle({ data }: { data: unknown }): Promise<void> {
      const { kind } = data as { kind: string }
      const isFirstRun = !runs.includes(kind)
      runs.push(kind)
      if (kind === 'permanent') {
        return Promise.reject(new NonRetryableError('invalid'))
      }
      return kind === 'brief' && isFirstRun ? Promise.reject(new Error('down')) : Promise.resolve()
    }
    const name = `quick-${from}`
    const options = { sqs, onFailure: () => undefined }
    const handler = sqsHandler(createInbox({ consumer: name, database }), { [name]: handle }, options)
    const consumer = await startLocalConsumer({ name, from, events: [name], handler, maxReceiveCount: 13 })
    onTestFinished(() => consumer.stop())

    const step = { eventType: name, orderingKey: name, destination: from }
    await publish(...['permanent', 'brief', 'later'].map((kind) => ({ ...step, payload: { kind } })))

    const expectedRuns = ['permanent', 'brief', 'brief', 'later']
    await expect.poll(() => runs.length).toBe(expectedRuns.length)
    expect(from === 'bus' ? runs.toSorted() : runs).toEqual(from === 'bus' ? expectedRuns.toSorted() : expectedRuns)
    const { Messages } = await sqs.receiveMessage({ QueueUrl: consumer.deadLetterQueueUrl, WaitTimeSeconds: 10 })
    expect(Messages?.map((message) => fromSqs(message).data as unknown)).toEqual([{ kind: 'permanent' }])
    expect(stderrSpy.mock.calls).toEqual([[expect.stringContaining('will move to')]])
    expect(warnSpy).not.toHaveBeenCalled()

    // The receives after the permanent failure don't run the handler, but the last one must still be recorded.
    const sql = `SELECT attempts, error_code FROM outbox.consumer_failures WHERE consumer = '${name}' AND gave_up`
    const { rows } = await database.execute({ sql, repeatable: true })
    expect(rows).toEqual([{ attempts: 13, error_code: 'NonRetryableError' }])
  },
)

test('the sqs option makes no calls for a batch from stack.receive', async () => {
  const client = createFakeSqs(5, 30)
  const handlers = { Received: () => Promise.reject(new Error('down')) }
  const options = { sqs: client, onFailure: () => undefined }
  const handler = sqsHandler(createInbox({ consumer: 'received', database }), handlers, options)
  await stack.receive('bus')
  await publish({ eventType: 'Received', payload: {} })

  const { batchItemFailures } = await handler(await stack.receive('bus'))

  expect(batchItemFailures).toHaveLength(1)
  expect(client.getQueueUrl).not.toHaveBeenCalled()
})

test.for([
  ['a FIFO topic receives one message at a time by default', 'ordered', undefined, [1, 1, 1]],
  ['a FIFO topic receives up to two messages with batchSize 2', 'ordered', 2, [2, 1]],
  ['a bus receives three messages in one batch by default', 'bus', undefined, [3]],
  ['a bus receives one message at a time with batchSize 1', 'bus', 1, [1, 1, 1]],
] as const)('a consumer of %s', async ([, from, batchSize, expected]) => {
  const sizes: number[] = []
  const name = `batches-${from}-${batchSize}`
  const options: LocalConsumerOptions = {
    name,
    from,
    batchSize,
    events: [name],
    handler: ({ Records }) => Promise.resolve(void sizes.push(Records.length)),
  }
  await (await startLocalConsumer(options)).stop()
  await publish(...[1, 2, 3].map((payload) => ({ eventType: name, orderingKey: name, destination: from, payload })))

  const consumer = await startLocalConsumer(options)
  onTestFinished(() => consumer.stop())

  await expect.poll(() => sizes).toEqual(expected)
})

test('a local consumer logs the whole error when a handler fails', async () => {
  const log = vi.spyOn(console, 'error').mockImplementation(() => undefined)
  onTestFinished(() => log.mockRestore())
  const error = new Error('the card was declined')
  const handler = sqsHandler(createInbox({ consumer: 'cards', database }), { Charged: () => Promise.reject(error) })
  const consumer = await startLocalConsumer({ name: 'cards', from: 'bus', events: ['Charged'], handler })
  onTestFinished(() => consumer.stop())

  await publish({ eventType: 'Charged', payload: {} })

  await expect.poll(() => log.mock.calls).toContainEqual([expect.stringContaining('was not handled'), error])
})

test('a local consumer can read an SQS destination that has its own maxReceiveCount and DLQ', async () => {
  await publish({ eventType: 'Bill', payload: 1, destination: 'billing' })
  const receive = async () =>
    (await sqs.receiveMessage({ QueueUrl: stack.description.queues['billing'] })).Messages?.length ?? 0

  expect([await receive(), await receive(), await receive()]).toEqual([1, 1, 0])
  expect((await stack.receive('billing-dead-letters')).Records).toHaveLength(1)

  const handle = vi.fn(() => Promise.resolve())
  await consume({ name: 'billing', from: 'billing' }, { Bill: handle })
  await publish({ eventType: 'Bill', payload: 2, destination: 'billing' })
  await expect.poll(() => handle).toHaveBeenCalledOnce()
})

test('a consumer finishes its batch before exiting on SIGTERM', async () => {
  const program = `
    import { startLocalConsumer } from './dist/esm/src/local/index.js'
    const handler = () => new Promise((resolve) => process.once('message', resolve).send('handling'))
    await startLocalConsumer({ name: 'reloaded', from: 'bus', events: ['Reload'], handler })
    process.send('ready')`
  const child = spawn(process.execPath, ['--input-type=module', '-e', program], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  })
  onTestFinished(() => void child.kill('SIGKILL'))

  await once(child, 'message')
  await Promise.all([once(child, 'message'), publish({ eventType: 'Reload', payload: {} })])

  child.kill('SIGTERM')
  child.send('finish', () => undefined)

  expect(await once(child, 'exit')).toEqual([null, 'SIGTERM'])
  const { QueueUrl } = await sqs.getQueueUrl({ QueueName: 'reloaded-consumer' })
  const { Attributes } = await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['All'] })
  expect(Attributes).toMatchObject({ ApproximateNumberOfMessages: '0', ApproximateNumberOfMessagesNotVisible: '0' })
})

test.for([
  [
    'an unknown source',
    { from: 'buss' },
    'from is "buss", but must be a bus, topic or queue in the local stack: default, bus, ordered.fifo, billing',
  ],
  ['a period in its name', { name: 'a.b' }, 'name is "a.b"'],
  ['a wildcard event type', { events: ['Order*'] }, 'without wildcards'],
  ['a CDK matcher', { events: ['${Token[TOKEN.12]}'] }, 'contains a CDK matcher or token'],
  ['a CDK list token', { events: ['#{Token[TOKEN.12]}'] }, 'contains a CDK matcher or token'],
  ['no event types', { events: undefined }, 'at least one event type'],
  ['event types for a queue', { from: 'billing' }, 'events must be omitted'],
  ['a maxReceiveCount of 0', { maxReceiveCount: 0 }, 'maxReceiveCount is 0'],
  ['a string instead of an array of event types', { events: 'A' as never }, 'events is "A", but must be an array'],
  ['a null event type', { events: [null as never] }, 'events is [null], but must include at least one event type'],
  ['a batchSize above 10', { batchSize: 11 }, 'batchSize is 11, but must be an integer from 1 to 10'],
] as const)('startLocalConsumer rejects a consumer with %s', async ([, invalidOptions, message]) => {
  const options = { name: 'a', from: 'bus', events: ['A'], handler: () => Promise.resolve() }
  await expect(startLocalConsumer({ ...options, ...invalidOptions })).rejects.toThrow(message)
})

describe('inbox pruning with retentionDays', () => {
  // A batch can work for 80% of its 2.5-second limit.
  const pruneTimers = holdTimers(2_000)

  test('adds three Data API calls per 100 events and only warns if it fails', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined)
    onTestFinished(() => warn.mockRestore())

    const createHandler = (retentionDays?: number) =>
      sqsHandler(createInbox({ consumer: 'pruned', database, retentionDays }), { A: () => Promise.resolve() })
    const countCalls = async (handler: ReturnType<typeof createHandler>, events: number) => {
      const getTotalCalls = async () => Object.values((await stack.state()).calls).reduce((sum, calls) => sum + calls)
      const before = await getTotalCalls()
      const batch = sqsEvent(Array.from({ length: events }, () => ({ eventType: 'A', payload: {} })))
      expect(await handler(batch, { getRemainingTimeInMillis: () => 600_000 })).toEqual({ batchItemFailures: [] })
      return (await getTotalCalls()) - before
    }

    const [plainHandler, pruningHandler] = [createHandler(), createHandler(30)]
    // The database's first use makes an extra call to detect the engine.
    await countCalls(createHandler(), 1)
    expect(await countCalls(pruningHandler, 1)).toBe((await countCalls(plainHandler, 1)) + 3)
    expect(await countCalls(pruningHandler, 100)).toBe((await countCalls(plainHandler, 1)) * 100 + 3)
    expect(() => createHandler(0)).toThrow('retentionDays must be an integer from 1 to 36500, not 0')

    const runBeforeDelete = (body: string) =>
      admin.query(`
        CREATE OR REPLACE FUNCTION hinder() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${body}; RETURN NULL; END $$;
        CREATE OR REPLACE TRIGGER hinder BEFORE DELETE ON outbox.inbox_events EXECUTE FUNCTION hinder()`)
    await runBeforeDelete("RAISE insufficient_privilege USING MESSAGE = 'permission denied for table inbox_events'")
    await countCalls(createHandler(30), 2)

    await runBeforeDelete('PERFORM pg_advisory_xact_lock(1)')
    await admin.query('SELECT pg_advisory_lock(1)')
    const blockedBatch = countCalls(createHandler(30), 2)
    await expect.poll(async () => (await admin.query('SELECT FROM pg_locks WHERE NOT granted')).rowCount).toBe(1)
    pruneTimers.expire()
    await blockedBatch
    await admin.query('SELECT pg_advisory_unlock(1)')

    expect(warn.mock.calls).toEqual([
      [expect.stringContaining('DELETE'), 'InboxPruneWarning'],
      [expect.stringMatching(/^the inbox was not pruned: it took too long\. .* vacuum /), 'InboxPruneWarning'],
    ])
  })
})
