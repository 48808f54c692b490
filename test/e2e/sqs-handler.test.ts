import {
  BatchProcessor,
  EventType,
  processPartialResponse,
  SqsFifoPartialProcessorAsync,
} from '@aws-lambda-powertools/batch'
import { SNSClient, SubscribeCommand } from '@aws-sdk/client-sns'
import { GetQueueAttributesCommand, SendMessageCommand } from '@aws-sdk/client-sqs'
import type { SQSBatchResponse, SQSEvent, SQSHandler, SQSRecord } from 'aws-lambda'
import pg from 'pg'
import { afterAll, beforeAll, beforeEach, describe, expect, expectTypeOf, it, onTestFinished, vi } from 'vitest'
import { z } from 'zod'
import {
  createInbox,
  createOutbox,
  defineEvent,
  sqsHandler,
  sqsRecordHandler,
  type EventHandler,
  type EventHandlerList,
  type EventHandlers,
  type Inbox,
  type NewEvent,
  type ReceivedEvent,
} from '../../src/client/drivers/pg.js'
import { startLocalStack, type LocalStack } from '../../src/local/stack.js'
import { sdkOptions } from '../support/local-stack/local-services.js'
import { outboxClients, type OutboxClients } from '../support/local-stack/outbox-clients.js'
import { invokeWithQueue } from '../support/destinations/queue-reader.js'
import { longTimeouts } from '../support/commands/relay-process.js'

const account = 'arn:aws:sns:us-east-1:111122223333'
const bus = 'arn:aws:events:us-east-1:111122223333:event-bus'
const queue = 'arn:aws:sqs:us-east-1:111122223333'
const raw = { format: 'raw' } as const
const destinations = {
  queue: { type: 'sqs', queueArn: `${queue}:queue` },
  'queue-raw': { type: 'sqs', queueArn: `${queue}:queue-raw`, ...raw },
  fifo: { type: 'sqs', queueArn: `${queue}:fifo.fifo` },
  topic: { type: 'sns', topicArn: `${account}:topic` },
  'topic-raw': { type: 'sns', topicArn: `${account}:topic-raw`, ...raw },
  bus: { type: 'eventbridge', eventBusArn: `${bus}/bus` },
  'bus-raw': { type: 'eventbridge', eventBusArn: `${bus}/bus-raw`, ...raw },
  // These queues receive the topics' messages wrapped in the SNS envelope.
  enveloped: { type: 'sqs', queueArn: `${queue}:enveloped` },
  'enveloped-raw': { type: 'sqs', queueArn: `${queue}:enveloped-raw` },
} as const

const reserved = defineEvent('Reserved', { schema: z.object({ sku: z.string() }) })

let stack: LocalStack
let clients: OutboxClients
let pool: pg.Pool
let inbox: Inbox<pg.ClientBase>
beforeAll(async () => {
  stack = await startLocalStack({ port: 0, relays: 0, config: { destinations, relay: longTimeouts } })
  clients = outboxClients(stack.description)
  pool = new pg.Pool({ connectionString: stack.description.databaseUrl })
  inbox = createInbox({ consumer: 'stock', database: pool })
  await pool.query('CREATE TABLE stock (sku text PRIMARY KEY, place serial)')

  const { endpoint, queues, topics } = stack.description
  const sns = new SNSClient(sdkOptions(endpoint))
  for (const [topic, subscriber] of [
    ['topic', 'enveloped'],
    ['topic-raw', 'enveloped-raw'],
  ] as const) {
    const attributes = new GetQueueAttributesCommand({ QueueUrl: queues[subscriber], AttributeNames: ['QueueArn'] })
    const Endpoint = (await clients.sqs.send(attributes)).Attributes!['QueueArn']
    await sns.send(new SubscribeCommand({ TopicArn: topics[topic], Protocol: 'sqs', Endpoint }))
  }
  sns.destroy()
})
afterAll(async () => {
  // The pool does not wait for its sockets to close, so the server's shutdown can still reach one.
  pool.on('error', () => undefined)
  await pool.end()
  clients.destroy()
  await stack.stop()
})
beforeEach(() => pool.query('TRUNCATE stock, outbox.inbox_events'))

/** Writes and delivers these events. */
async function deliver(...events: readonly NewEvent[]): Promise<readonly string[]> {
  const client = await pool.connect()
  await client.query('BEGIN')
  const ids = await createOutbox().write(client, events)
  await client.query('COMMIT')
  client.release()

  expect((await stack.invoke('relay')).error).toBeNull()
  return ids
}

const add = (sku: string, tx: pg.ClientBase) => tx.query('INSERT INTO stock (sku) VALUES ($1)', [sku])
const reserve = reserved.handler<pg.ClientBase>(({ data }, tx) => add(data.sku, tx))

/** Returns the SKUs in insertion order. */
const readStock = async () =>
  (await pool.query<{ sku: string }>('SELECT sku FROM stock ORDER BY place')).rows.map(({ sku }) => sku)

const invoke = (from: string, handler: Parameters<typeof invokeWithQueue>[2]) =>
  invokeWithQueue(clients.sqs, stack.description.queues[from]!, handler)
const send = (body: string) =>
  clients.sqs.send(new SendMessageCommand({ QueueUrl: stack.description.queues['queue'], MessageBody: body }))
const cloudEvent = (id: string, type: string, overrides: object = {}) =>
  JSON.stringify({ specversion: '1.0', id, type, data: { sku: id }, ...overrides })

it('sqsHandler handles a duplicated event once, whether it arrives through SQS, SNS or EventBridge', async () => {
  const destinationNames = ['queue', 'queue-raw', 'topic', 'topic-raw', 'bus', 'bus-raw']
  const ids = await deliver(...destinationNames.map((destination) => reserved({ sku: destination }, { destination })))
  const handler = sqsHandler(inbox, { Reserved: reserve })
  const queueNames = [
    'queue',
    'queue-raw',
    'topic-subscriber',
    'enveloped',
    'topic-raw-subscriber',
    'enveloped-raw',
    'bus-target',
    'bus-raw-target',
  ]

  for (const queueName of queueNames) {
    const records = await invoke(queueName, async (batch) => {
      expect(await handler(batch), queueName).toEqual({ batchItemFailures: [] })
      return handler(batch)
    })
    expect(records, queueName).toHaveLength(1)
  }

  expect(await readStock()).toEqual(destinationNames)
  const { rows } = await pool.query<{ event_id: string }>('SELECT event_id FROM outbox.inbox_events ORDER BY 1')
  expect(rows.map(({ event_id }) => event_id)).toEqual([...ids].sort())
})

it('sqsHandler handles an event again once per new replay ID', async () => {
  for (const replayid of [undefined, 'r1', 'r1', 'r2']) {
    await send(cloudEvent('e1', 'Reserved', { replayid }))
  }
  const replayIds: unknown[] = []

  await invoke('queue', sqsHandler(inbox, { Reserved: ({ replayid }) => Promise.resolve(replayIds.push(replayid)) }))
  expect(replayIds).toEqual([undefined, 'r1', 'r2'])
})

it('sqsHandler passes unregistered event types except OutboxCanary to the * handler, or skips them if it is null', async () => {
  const sendEvents = () =>
    Promise.all([
      send(cloudEvent('a', 'Reserved')),
      send(cloudEvent('b', 'toString')),
      send(cloudEvent('c', 'OutboxCanary')),
    ])

  await sendEvents()
  expect(await invoke('queue', sqsHandler(inbox, { Reserved: reserve, '*': null }))).toHaveLength(3)
  expect(await readStock()).toEqual(['a'])

  await sendEvents()
  await invoke('queue', sqsHandler(inbox, { Reserved: reserve, '*': ({ id, type }, tx) => add(`${id} ${type}`, tx) }))
  expect(await readStock()).toEqual(['a', 'b toString'])
  expect(await clients.waiting('queue')).toBe(0)
})

describe('an SQS message that a consumer fails to handle', () => {
  it('is redelivered without the successful messages and logged without its payload', async () => {
    const log = vi.spyOn(console, 'error').mockImplementation(() => undefined)
    onTestFinished(() => log.mockRestore())

    await pool.query("INSERT INTO stock (sku) VALUES ('secret')")
    await send(cloudEvent('secret', 'Reserved', { id: 'e1' }))
    await send('secret')
    await send(cloudEvent('b', 'Reserved'))

    const [first, second] = await invoke('queue', sqsHandler(inbox, { Reserved: reserve }))
    expect(await readStock()).toEqual(['secret', 'b'])

    const lines = log.mock.calls.map(([line]) => String(line))
    expect(lines).toEqual([
      expect.stringMatching(
        /^Event e1 \(Reserved\) was not handled and will be redelivered \(attempt 1\): error 23505 \(its message .*\)\n +at /,
      ),
      `Message ${second!.messageId} was not handled and will be redelivered (attempt 1): InvalidEventError: the message is not an outbox event: it has a body that is not valid JSON`,
    ])
    expect(lines.join()).not.toContain('secret')

    await pool.query('TRUNCATE stock')
    const failures: unknown[] = []
    const redeliveredRecords = await invoke(
      'queue',
      sqsHandler(inbox, { Reserved: reserve }, (_error, message) => failures.push(message)),
    )

    expect(redeliveredRecords.map(({ messageId }) => messageId)).toEqual([first!.messageId, second!.messageId])
    expect(await readStock()).toEqual(['secret'])
    expect(failures).toEqual([{ messageId: second!.messageId }])
    await clients.take('queue', 1)
  })

  /** Builds a batch as AWS would deliver it. The local queue returns one message per group at a time. */
  async function createFifoBatch(...skus: readonly string[]): Promise<SQSEvent> {
    await deliver(...skus.map((sku) => reserved({ sku }, { destination: 'fifo', orderingKey: sku.charAt(0) })))
    const Records: SQSRecord[] = []
    while (Records.length < skus.length) {
      Records.push(...(await invoke('fifo', () => Promise.resolve({ batchItemFailures: [] }))))
    }
    return { Records }
  }

  const selectFailedRecords = ({ Records }: SQSEvent, { batchItemFailures }: SQSBatchResponse): SQSEvent => ({
    Records: Records.filter(({ messageId }) =>
      batchItemFailures.some(({ itemIdentifier }) => itemIdentifier === messageId),
    ),
  })

  /** Fails for `a2` the first time. */
  const createFlakyHandler = () => {
    let shouldFail = true
    return reserved.handler<pg.ClientBase>(async ({ data }, tx) => {
      await add(data.sku, tx)
      if (data.sku !== 'a2' || !shouldFail) {
        return
      }
      shouldFail = false
      throw new Error('out of stock')
    })
  }

  it('blocks later messages only in its own FIFO group', async () => {
    const batch = await createFifoBatch('a1', 'b1', 'a2', 'b2', 'a3')
    const failures: unknown[] = []
    const handler = sqsHandler(inbox, { Reserved: createFlakyHandler() }, (error) => failures.push(error))

    const retryBatch = selectFailedRecords(batch, await handler(batch))
    expect(await readStock()).toEqual(['a1', 'b1', 'b2'])
    expect(failures).toEqual([new Error('out of stock')])

    expect(await handler(retryBatch)).toEqual({ batchItemFailures: [] })
    expect(await readStock()).toEqual(['a1', 'b1', 'b2', 'a2', 'a3'])
  })

  it('is also reported as failed by the Powertools batch processors', async () => {
    const log = vi.spyOn(console, 'error').mockImplementation(() => undefined)
    onTestFinished(() => log.mockRestore())
    const recordHandler = sqsRecordHandler(inbox, { Reserved: createFlakyHandler() })
    const fifo = new SqsFifoPartialProcessorAsync()
    const handler = (batch: SQSEvent) => processPartialResponse(batch, recordHandler, fifo, { skipGroupOnError: true })
    const batch = await createFifoBatch('a1', 'b1', 'a2', 'b2', 'a3')

    const retryBatch = selectFailedRecords(batch, await handler(batch))
    expect(await readStock()).toEqual(['a1', 'b1', 'b2'])
    expect(await handler(retryBatch)).toEqual({ batchItemFailures: [] })
    expect(await readStock()).toEqual(['a1', 'b1', 'b2', 'a2', 'a3'])

    await send('secret')
    await send(cloudEvent('c', 'Reserved'))
    await invoke('queue', (batch) => processPartialResponse(batch, recordHandler, new BatchProcessor(EventType.SQS)))
    expect(await readStock()).toContain('c')
    expect(await clients.take('queue', 1)).toEqual(['secret'])
    expect(log).toHaveBeenCalledTimes(2)
  })
})

const buildBatch = (...bodies: readonly string[]) => ({
  Records: bodies.map((body, index) => ({ messageId: `m${index}`, body, attributes: {}, messageAttributes: {} })),
})

describe('handler selection in sqsHandler', () => {
  const reservedV2 = defineEvent('Reserved', { version: 2, schema: z.object({ sku: z.string() }) })
  const addAs =
    (label: string): EventHandler<pg.ClientBase> =>
    ({ id }, tx) =>
      add(`${label} ${id}`, tx)
  const versions = [1, 2, 3].map((eventversion) => cloudEvent(`v${eventversion}`, 'Reserved', { eventversion }))

  async function collectFailures(
    handlers: EventHandlers<pg.ClientBase> | EventHandlerList<pg.ClientBase>,
    ...bodies: readonly string[]
  ): Promise<string[]> {
    const reasons: string[] = []
    const handler = sqsHandler(inbox, handlers, { onFailure: (error) => reasons.push(String(error)) })
    expect((await handler(buildBatch(...bodies))).batchItemFailures).toHaveLength(reasons.length)
    return reasons
  }

  it('fails a message whose handler is registered under a misspelled type', async () => {
    const reason: unknown = expect.stringContaining('the handler for Reserved is registered as "Reservd"')
    const bodies = [cloudEvent('a', 'Reserved'), cloudEvent('b', 'Other')]

    expect(await collectFailures({ Reservd: reserve, '*': null }, ...bodies)).toEqual([reason])
    expect(await collectFailures({ Reservd: reserve, '*': addAs('any') }, ...bodies)).toEqual([reason])
    expect(await collectFailures({ Reserved: reserve }, ...bodies, cloudEvent('c', 'Other'))).toEqual([
      expect.stringContaining('Other has no handler'),
    ])
    expect(await readStock()).toEqual(['any b', 'a'])
  })

  it('selects from a handler object by key, ignoring the type that the handler was defined for', async () => {
    expect(await collectFailures({ Reserved: reserve, Held: reserve }, cloudEvent('a', 'Held'))).toEqual([])
    expect(await collectFailures({ '*': reserve }, ...versions)).toEqual([])
    expect(await readStock()).toEqual(['a', 'v1', 'v2', 'v3'])
  })

  it('selects from a handler array by event version, failing a message whose version has no handler', async () => {
    const list = [reserve, reservedV2.handler(addAs('second')), { '*': addAs('any') }]
    expect(await collectFailures(list, ...versions, cloudEvent('a', 'Other'))).toEqual([
      'ConfigurationError: Reserved version 3 has no handler: add one using defineEvent (versions handled: 1, 2)',
    ])
    expect(await readStock()).toEqual(['v1', 'second v2', 'any a'])
  })

  it('accepts a message without a version only if its type has a single handler', async () => {
    const [second, body] = [reservedV2.handler(addAs('second')), cloudEvent('a', 'Reserved')]
    expect(await collectFailures([reserve, second], body)).toEqual([expect.stringContaining('has no version')])
    expect(await collectFailures([second], body)).toEqual([])
    expect(await readStock()).toEqual(['second a'])
  })

  it('rejects a handler array with a duplicate version or a handler without an event type', () => {
    expect(() => sqsHandler(inbox, [reserve, reserve])).toThrow('two entries for Reserved version 1')
    // @ts-expect-error a plain function does not know its event type
    expect(() => sqsHandler(inbox, [reserve, addAs('any')])).toThrow('handlers[1] (function) has no event type')
  })

  it('infers the TypeScript parameter types of the handlers in an array', async () => {
    const handler = sqsHandler(inbox, [
      reserved.handler(({ data }, tx) => {
        expectTypeOf(tx).toEqualTypeOf<pg.ClientBase>()
        return add(data.sku, tx)
      }),
      { '*': ({ id }, tx) => add(id, tx) },
    ])

    await handler(buildBatch(cloudEvent('a', 'Reserved')))
    expect(await readStock()).toEqual(['a'])
  })
})

it('throwOnFullBatchFailure throws only when every message of a batch fails', async () => {
  const onFailure = vi.fn()
  const handler = sqsHandler(inbox, [reserve], { throwOnFullBatchFailure: true, onFailure })

  await expect(handler(buildBatch('broken', 'broken'))).rejects.toMatchObject({ code: 'BatchFailed' })
  expect(onFailure).toHaveBeenCalledTimes(2)

  expect(await handler(buildBatch('broken', cloudEvent('a', 'Reserved')))).toEqual({
    batchItemFailures: [{ itemIdentifier: 'm0' }],
  })
  expect(await handler(buildBatch())).toEqual({ batchItemFailures: [] })
})

it('sqsHandler matches the SQSHandler type from @types/aws-lambda and infers the transaction type', () => {
  const handler = sqsHandler(inbox, {
    Reserved: reserved.handler((event, tx) => {
      expectTypeOf(event.data).toEqualTypeOf<{ sku: string }>()
      expectTypeOf(tx).toEqualTypeOf<pg.ClientBase>()
      return Promise.resolve()
    }),
    Moved: ({ data }: ReceivedEvent<{ to: string }>, tx) => {
      expectTypeOf(tx).toEqualTypeOf<pg.ClientBase>()
      return tx.query('SELECT $1', [data.to])
    },
    // @ts-expect-error a handler must return a promise so that it can be awaited
    Lost: () => undefined,
  })
  expectTypeOf(handler).toExtend<SQSHandler>()
})
