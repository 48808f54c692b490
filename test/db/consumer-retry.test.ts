// Tests `outbox retry --consumer` against the local SQS. Each test plays the relay and the consumer.
import { randomUUID } from 'node:crypto'
import { SQS } from '@aws-sdk/client-sqs'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest'
import { writeConsumerDeclaration } from '../../src/store/monitor/consumer-store.js'
import { runOnDatabase } from '../support/commands/fake-terminal.js'
import { installEmptyInbox } from '../support/database/pruning.js'
import { delivered, startQueueRig } from '../support/database/queue-rig.js'
import { sdkOptions, startTestServices } from '../support/local-stack/local-services.js'

const rig = await startQueueRig('retry')
const services = await startTestServices()
const sqs = new SQS(sdkOptions(services.endpoint.url))

const DESTINATIONS = ['stock', 'topic', 'mail']
const ROUTES = [
  { eventType: 'Placed', to: 'stock' },
  { eventType: 'Published*', to: 'topic' },
  { eventType: 'Mailed', to: 'mail' },
]

beforeAll(async () => {
  await rig.reset(DESTINATIONS, ROUTES)
  await installEmptyInbox(rig.engine, rig)
})

beforeEach(async () => {
  vi.stubEnv('AWS_ENDPOINT_URL', services.endpoint.url)
  vi.stubEnv('AWS_REGION', 'us-east-1')
  vi.stubEnv('AWS_ACCESS_KEY_ID', 'ann')
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'any')
  services.faults.clear()

  await rig.clear(DESTINATIONS, ROUTES)
  await rig.query('DELETE FROM outbox.inbox_events')
  await writeConsumerDeclaration(rig.executor, 'outbox', null)
})

afterEach(() => {
  vi.unstubAllEnvs()
  vi.restoreAllMocks()
})
afterAll(() => services.stop())

async function createQueue(isFifo: boolean, deadLetterTargetArn?: string) {
  const QueueName = `${randomUUID()}${isFifo ? '.fifo' : ''}`
  const Attributes = {
    ...(isFifo && { FifoQueue: 'true' }),
    ...(deadLetterTargetArn && { RedrivePolicy: JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 3 }) }),
  }
  const { QueueUrl = '' } = await sqs.createQueue({ QueueName, Attributes })

  const count = async () => {
    const response = await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['All'] })
    return Number(response.Attributes?.ApproximateNumberOfMessages)
  }
  return { name: QueueName, url: QueueUrl, arn: `arn:aws:sqs:us-east-1:000000000000:${QueueName}`, count }
}

const setTarget = (name: string, target: string) =>
  rig.query('UPDATE outbox.destinations SET target = $1 WHERE name = $2', [target, name])

/** Writes and delivers an event, and returns its ID. */
async function publish(key: string | null, type = 'Placed'): Promise<string> {
  const [id = ''] = await rig.write(type, key)
  for (const destination of DESTINATIONS) {
    const claimed = await rig.claim(destination)
    if (claimed.length > 0) {
      await rig.settle(destination, claimed, delivered)
    }
  }
  return id
}

/** Creates a consumer's queues. Unless it's named `stock`, it's behind the topic. */
async function createConsumer({ name = 'stock', isFifo = true, types = [] as string[] } = {}) {
  const deadLetters = await createQueue(isFifo)
  const queue = await createQueue(isFifo, deadLetters.arn)
  await setTarget('stock', name === 'stock' ? queue.url : (await createQueue(true)).url)
  await setTarget('mail', (await createQueue(true)).url)
  await setTarget('topic', 'arn:aws:sns:us-east-1:000000000000:orders.fifo')
  if (types.length > 0) {
    const consumers = [{ name, types: types.map((eventType) => ({ eventType, sinceMs: 0 })) }]
    const declaration = { installation: null, afterSeconds: 7200, consumers, removed: [] }
    await writeConsumerDeclaration(rig.executor, 'outbox', declaration)
  }

  const addDeadLetter = (id: string = randomUUID()) => {
    const group = isFifo && { MessageGroupId: id, MessageDeduplicationId: randomUUID() }
    return sqs.sendMessage({ QueueUrl: deadLetters.url, MessageBody: id, ...group })
  }
  const recordFailure = (id: string, { gaveUp = false, replayId = '', queueArn = queue.arn, agoMs = 60_000 } = {}) => {
    const at = `${rig.dialect.now} - ${rig.dialect.ms(agoMs)}`
    return rig.query(
      `INSERT INTO outbox.consumer_failures
        (event_id, consumer, replay_id, attempts, first_at, last_at, gave_up, error_code, queue_arn)
      VALUES ('${id}', '${name}', '${replayId}', 3, ${at}, ${at}, ${gaveUp}, 'TypeError', '${queueArn}')`,
    )
  }
  const run = (command: string, ...flags: string[]) =>
    runOnDatabase(rig.url, [command, '--consumer', name, '--reason', 'fixed', ...flags])

  return {
    queue,
    deadLetters,
    addDeadLetter,
    recordFailure,
    giveUp: (id: string, replayId = '') =>
      Promise.all([recordFailure(id, { gaveUp: true, replayId }), addDeadLetter(id)]),
    handle: (id: string, replayId = '', agoMs = 0) =>
      rig.query(`INSERT INTO outbox.inbox_events (consumer, event_id, replay_id, handled_at)
        VALUES ('${name}', '${id}', '${replayId}', ${rig.dialect.now} - ${rig.dialect.ms(agoMs)})`),
    discard: async (id: string) => expect(await run('discard', '--id', id)).toMatchObject({ code: 0 }),
    retry: (...flags: string[]) => run('retry', ...flags),
  }
}

type Consumer = Awaited<ReturnType<typeof createConsumer>>

/** Creates the `stock` consumer with one dead letter. */
async function createBrokenConsumer(options?: Parameters<typeof createConsumer>[0]): Promise<Consumer> {
  const consumer = await createConsumer(options)
  await consumer.giveUp(await publish('a'))
  return consumer
}

async function readRetries(): Promise<unknown[]> {
  const sql = `SELECT reason, CONCAT(filter, '') AS details FROM outbox.audit WHERE action = 'consumer-retry'`
  const rows = await rig.query<{ reason: string; details: string }>(sql)
  return rows.map(({ reason, details }) => ({ reason, ...(JSON.parse(details) as object) }))
}

async function expectUnchanged({ queue }: Consumer): Promise<void> {
  expect(await queue.count()).toBe(0)
  expect(await readRetries()).toEqual([])
}

describe('a retry', () => {
  it('moves every dead letter, including one that never reached the handler, and is audited', async () => {
    const { queue, deadLetters, addDeadLetter, retry } = await createBrokenConsumer({ isFifo: false })
    await addDeadLetter()

    expect(await retry()).toEqual({
      code: 0,
      out: '2 dead letters moved to the queue of "stock"\n',
      err: `outbox: queue: ${queue.arn}\noutbox: dead-letter queue: ${deadLetters.arn}\n`,
    })

    expect(await queue.count()).toBe(2)
    expect(await deadLetters.count()).toBe(0)
    expect(await readRetries()).toEqual([
      { reason: 'fixed', consumer: 'stock', queueArn: queue.arn, deadLetters: 2, outOfOrder: false },
    ])
  })

  it('only counts the dead letters with --dry-run', async () => {
    const consumer = await createBrokenConsumer()

    const { code, out } = await consumer.retry('--dry-run', '--json')

    expect(code).toBe(0)
    expect(JSON.parse(out)).toMatchObject({
      dryRun: true,
      queueArn: consumer.queue.arn,
      deadLetters: 1,
      wasRunning: false,
      refusals: [],
    })
    await expectUnchanged(consumer)
  })

  it('exits with 3 if SQS is still retrying the only failure, even if later events wait behind it', async () => {
    const consumer = await createConsumer()
    await consumer.recordFailure(await publish('a'))
    await publish('a')

    const { code, err } = await consumer.retry()

    expect(code).toBe(3)
    expect(err).toContain('"stock" has no dead letters')
    await expectUnchanged(consumer)
  })

  it("mentions a dead letter that can't move because someone has received it", async () => {
    const { deadLetters, retry } = await createBrokenConsumer()
    await sqs.receiveMessage({ QueueUrl: deadLetters.url, VisibilityTimeout: 600 })

    expect(await retry()).toMatchObject({ code: 3, err: expect.stringContaining('1 dead letter is hidden') as string })
  })

  it.each([
    ['--type', 'Placed'],
    ['--limit', '1'],
  ])('rejects %s and advises discarding first', async (flag, value) => {
    const consumer = await createBrokenConsumer()

    const { code, err } = await consumer.retry(flag, value)

    expect(code).toBe(2)
    expect(err).toMatch(new RegExp(`${flag} cannot be used .* outbox discard --consumer stock`))
    await expectUnchanged(consumer)
  })

  it.each([['--out-of-order'], ['--queue', 'arn']])('rejects %s without --consumer', async (flag, ...values) => {
    const result = await runOnDatabase(rig.url, ['retry', '--all', '--reason', 'fixed', flag, ...values])

    expect(result).toMatchObject({ code: 2, err: `outbox: ${flag} requires --consumer\n` })
  })

  it('refuses a dead-letter queue that another queue shares, even with --out-of-order', async () => {
    const consumer = await createBrokenConsumer()
    const other = await createQueue(true, consumer.deadLetters.arn)

    const { code, err } = await consumer.retry('--out-of-order')

    expect(code).toBe(2)
    expect(err).toContain(`other queues use the same dead-letter queue (${other.name})`)
    await expectUnchanged(consumer)
  })
})

describe("a retry's queue", () => {
  it("is that of the latest failure, even a closed one, if no destination has the consumer's name", async () => {
    const { queue, addDeadLetter, recordFailure, handle, retry } = await createConsumer({
      name: 'audit',
      isFifo: false,
    })
    await recordFailure(randomUUID(), { queueArn: `${queue.arn}-replaced`, agoMs: 120_000 })
    const id = await publish(null, 'Published')
    await recordFailure(id)
    await handle(id)
    await addDeadLetter()

    expect((await retry()).code).toBe(0)
    expect(await queue.count()).toBe(1)
  })

  it('is the destination before the latest failure, and --queue before both', async () => {
    const { queue, recordFailure, retry } = await createConsumer()
    const other = await createConsumer({ isFifo: false })
    await setTarget('stock', queue.url)
    await recordFailure(await publish(null), { queueArn: other.queue.arn })
    await other.addDeadLetter()

    const { code, err } = await retry()
    expect(code).toBe(3)
    expect(err).toContain(`specify --queue ${other.queue.arn}`)

    expect((await retry('--queue', other.queue.arn)).code).toBe(0)
    expect(await other.queue.count()).toBe(1)
  })

  it('must be specified if the consumer was removed', async () => {
    const consumer = await createBrokenConsumer()
    await rig.query(`UPDATE outbox.destinations SET configured = FALSE WHERE name = 'stock'`)

    expect((await consumer.retry()).err).toContain('"stock" is no longer configured')
    await expectUnchanged(consumer)

    expect((await consumer.retry('--queue', consumer.queue.arn)).code).toBe(0)
  })

  it.each<[string, (consumer: Consumer) => string[], RegExp]>([
    ['unknown', () => [], /the queue of "audit" is unknown .* --queue/],
    ['a URL', ({ queue }) => ['--queue', queue.url], /must be the ARN of the consumer's queue/],
    ['the dead-letter queue', ({ deadLetters }) => ['--queue', deadLetters.arn], /has no dead-letter queue/],
  ])('is rejected if it is %s', async (_title, buildFlags, message) => {
    const consumer = await createConsumer({ name: 'audit' })

    const { code, err } = await consumer.retry(...buildFlags(consumer))

    expect(code).toBe(2)
    expect(err).toMatch(message)
  })

  it("is rejected with the known consumers if the consumer's name is mistyped", async () => {
    await createBrokenConsumer()

    const { code, err } = await runOnDatabase(rig.url, ['retry', '--consumer', 'stok', '--reason', 'fixed'])

    expect(code).toBe(2)
    expect(err).toContain('Did you mean "stock"? It must be one of stock')
  })
})

describe('on a FIFO queue, a retry', () => {
  type Scenario = readonly [string, Parameters<typeof createConsumer>[0], (consumer: Consumer) => Promise<unknown>]
  const OVERTAKEN = /later events with these keys have reached "\w+": a\. .*#fix-the-cause-and-retry/
  const behindTopic = { name: 'audit', types: ['Published'] }

  it.each<readonly [...Scenario, RegExp?]>([
    [
      'a later event was handled',
      {},
      async ({ giveUp, handle }) => {
        await giveUp(await publish('a'))
        await giveUp(await publish('b'))
        await handle(await publish('a'))
      },
    ],
    [
      'a later event is waiting in the queue',
      {},
      async ({ giveUp }) => {
        await giveUp(await publish('a'))
        await publish('a')
      },
    ],
    [
      'a later event is failing',
      {},
      async ({ giveUp, recordFailure }) => {
        await giveUp(await publish('a'))
        await recordFailure(await publish('a'))
      },
    ],
    [
      'an event between two dead letters was handled',
      {},
      async ({ giveUp, handle }) => {
        await giveUp(await publish('a'))
        await handle(await publish('a'))
        await giveUp(await publish('a'))
      },
    ],
    [
      'a later event was discarded, and then applied by a replay with --again',
      {},
      async ({ giveUp, discard, handle }) => {
        await giveUp(await publish('a'))
        const laterId = await publish('a')
        await discard(laterId)
        await handle(laterId, randomUUID())
      },
    ],
    [
      "the dead letter's last attempt crashed",
      {},
      async ({ recordFailure, addDeadLetter, handle }) => {
        await recordFailure(await publish('a'))
        await addDeadLetter()
        await handle(await publish('a'))
      },
    ],
    [
      'a later event came through the topic',
      behindTopic,
      async ({ giveUp }) => {
        await giveUp(await publish('a', 'Published'))
        await publish('a', 'Published')
      },
    ],
    [
      "the function couldn't start, and then handled a later event",
      { types: ['Placed'] },
      async ({ addDeadLetter, handle }) => {
        await addDeadLetter(await publish('a'))
        await handle(await publish('a'))
      },
    ],
    [
      'the failed event has left the outbox',
      {},
      ({ giveUp }) => giveUp(randomUUID()),
      /cannot be checked because they are no longer in the outbox/,
    ],
    [
      'an undeclared consumer recorded only some of its dead letters',
      {},
      async ({ giveUp, addDeadLetter }) => {
        await giveUp(await publish('a'))
        await addDeadLetter()
      },
      /has not recorded a failure for each/,
    ],
    [
      'the consumer has another inbox',
      {},
      ({ addDeadLetter }) => addDeadLetter(),
      /has not recorded a failure for each/,
    ],
  ])('requires --out-of-order if %s', async (_title, options, arrange, message = OVERTAKEN) => {
    const consumer = await createConsumer(options)
    await arrange(consumer)

    const { code, err } = await consumer.retry()
    expect(err).toMatch(message)
    expect(code).toBe(2)
    expect((await consumer.retry('--dry-run')).code).toBe(2)
    await expectUnchanged(consumer)

    expect((await consumer.retry('--out-of-order')).code).toBe(0)
    expect(await consumer.deadLetters.count()).toBe(0)
    expect(await readRetries()).toMatchObject([{ outOfOrder: true }])
  })

  it.each<Scenario>([
    [
      'only earlier events and other keys were handled',
      {},
      async ({ giveUp, handle }) => {
        await handle(await publish('a'))
        await giveUp(await publish('a'))
        await giveUp(await publish(null))
        await handle(await publish('b'))
        await handle(await publish(null))
      },
    ],
    [
      'the later event also gave up',
      {},
      async ({ giveUp }) => {
        await giveUp(await publish('a'))
        await giveUp(await publish('a'))
      },
    ],
    [
      'the later event was discarded',
      {},
      async ({ giveUp, discard }) => {
        await giveUp(await publish('a'))
        const laterId = await publish('a')
        await giveUp(laterId)
        await discard(laterId)
      },
    ],
    [
      'the overtaken event was discarded',
      {},
      async ({ giveUp, handle, discard }) => {
        const id = await publish('a')
        await giveUp(id)
        await handle(await publish('a'))
        await discard(id)
      },
    ],
    [
      'the later event is still in the outbox',
      {},
      async ({ giveUp }) => {
        await giveUp(await publish('a'))
        await rig.write('Placed', 'a')
      },
    ],
    [
      'the later event was scheduled',
      {},
      async ({ giveUp, handle }) => {
        await giveUp(await publish('a'))
        const [id = ''] = await rig.write('Placed', 'a', 1, { inMs: 60_000 })
        await rig.query(`UPDATE outbox.queue SET next_at = ${rig.dialect.now}, due_at = ${rig.dialect.now}`)
        expect(await rig.settle('stock', await rig.claim('stock'), delivered)).toEqual([])
        await handle(id)
      },
    ],
    [
      'the later events went to other destinations',
      {},
      async ({ giveUp }) => {
        await giveUp(await publish('a'))
        await publish('a', 'Mailed')
        await publish('a', 'Published')
      },
    ],
    [
      "the later event on the topic has a type that the consumer doesn't take",
      behindTopic,
      async ({ giveUp }) => {
        await giveUp(await publish('a', 'Published'))
        await publish('a', 'PublishedElsewhere')
      },
    ],
    [
      "the function couldn't start, and hasn't handled a later event",
      { types: ['Placed'] },
      async ({ addDeadLetter }) => {
        await addDeadLetter(await publish('a'))
        await addDeadLetter(await publish('a'))
      },
    ],
  ])('proceeds if %s', async (_title, options, arrange) => {
    const consumer = await createConsumer(options)
    await arrange(consumer)

    expect(await consumer.retry()).toMatchObject({ code: 0 })
    expect(await consumer.deadLetters.count()).toBe(0)
  })

  it('names ten keys if there are more', async () => {
    const { giveUp, retry } = await createConsumer()
    for (const key of 'abcdefghijk') {
      await giveUp(await publish(key))
      await publish(key)
    }

    expect((await retry()).err).toContain(': a, b, c, d, e, f, g, h, i, j and more. ')
  })
})

it("a retry on a standard queue doesn't check the order", async () => {
  const { handle, retry } = await createBrokenConsumer({ isFifo: false })
  await handle(await publish('a'))

  expect((await retry()).code).toBe(0)
})

describe('if a replay with --again gave up, a retry', () => {
  /** Another replay of the event succeeded at some time, and the failed one started a minute ago. */
  async function failReplay(otherReplayAgoMs: number) {
    const consumer = await createConsumer({ isFifo: false })
    const id = await publish(null)
    await consumer.handle(id, '', 600_000)
    await consumer.handle(id, randomUUID(), otherReplayAgoMs)
    await consumer.giveUp(id, randomUUID())
    return { consumer, id }
  }

  it('is refused after a later replay succeeded, until the failed one is discarded', async () => {
    const { consumer, id } = await failReplay(0)

    const { code, err } = await consumer.retry('--out-of-order')
    expect(code).toBe(2)
    expect(err).toContain(`a later one succeeded: ${id}. First discard`)
    await expectUnchanged(consumer)

    await consumer.discard(id)
    expect((await consumer.retry()).code).toBe(0)
  })

  it('proceeds if only an earlier replay succeeded', async () => {
    const { consumer } = await failReplay(120_000)

    expect((await consumer.retry()).code).toBe(0)
  })

  it.each<readonly [string, (consumer: Consumer, id: string) => Promise<unknown>]>([
    ['the original also gave up', ({ giveUp }, id) => giveUp(id)],
    ['the original is still failing', ({ recordFailure }, id) => recordFailure(id)],
    ['the original might be a dead letter without a failure', ({ addDeadLetter }, id) => addDeadLetter(id)],
    ['another replay also gave up', ({ handle, giveUp }, id) => Promise.all([handle(id), giveUp(id, randomUUID())])],
  ])('is refused if %s, until the event is discarded', async (_title, arrange) => {
    const consumer = await createConsumer({ isFifo: false })
    const id = await publish(null)
    await arrange(consumer, id)
    await consumer.giveUp(id, randomUUID())

    const { code, err } = await consumer.retry('--out-of-order')
    expect(code).toBe(2)
    expect(err).toMatch(new RegExp(`more than once .*: ${id}\\. First discard .* --again`))
    await expectUnchanged(consumer)

    await consumer.discard(id)
    expect((await consumer.retry()).code).toBe(0)
  })

  it.each<readonly [string, string, (consumer: Consumer, id: string) => Promise<unknown>]>([
    ['the original was lost', 'Placed', () => Promise.resolve()],
    ['the original went to another queue', 'Mailed', ({ addDeadLetter }) => addDeadLetter()],
    [
      'the original was handled after it gave up',
      'Placed',
      ({ giveUp, handle, addDeadLetter }, id) => Promise.all([giveUp(id), handle(id), addDeadLetter()]),
    ],
  ])('proceeds if %s', async (_title, type, arrange) => {
    const consumer = await createConsumer({ isFifo: false })
    const id = await publish(null, type)
    await arrange(consumer, id)
    await consumer.giveUp(id, randomUUID())

    expect(await consumer.retry()).toMatchObject({ code: 0 })
  })
})

// The local SQS finishes a task immediately, so these tests supply the task's other states.
describe("a retry's task", () => {
  const running = { Status: 'RUNNING', StartedTimestamp: 5, ApproximateNumberOfMessagesMoved: 0 }
  const earlier = { Status: 'COMPLETED', StartedTimestamp: 1, ApproximateNumberOfMessagesMoved: 99 }

  /** SQS returns each list once, in order. */
  function listTasksAs(...lists: object[][]): void {
    const list = vi.spyOn(SQS.prototype, 'listMessageMoveTasks')
    for (const Results of lists) {
      list.mockResolvedValueOnce({ Results } as never)
    }
  }

  it("is followed to its end, and isn't confused with an earlier one while SQS doesn't list it yet", async () => {
    const { retry } = await createBrokenConsumer()
    const halfway = { ...running, ApproximateNumberOfMessagesMoved: 4 }
    const completed = { ...running, Status: 'COMPLETED', ApproximateNumberOfMessagesMoved: 8 }
    listTasksAs([earlier], [earlier], [running, earlier], [running, earlier], [halfway, earlier], [completed, earlier])

    const { code, out, err } = await retry()

    expect(err).toContain('4 dead letters moved to the queue of "stock" so far')
    expect(out).toBe('8 dead letters moved to the queue of "stock"\n')
    expect(code).toBe(0)
  })

  it('is followed without another start or audit entry if it was already running', async () => {
    const consumer = await createBrokenConsumer()
    listTasksAs([running], [{ ...running, Status: 'COMPLETED', ApproximateNumberOfMessagesMoved: 3 }])

    expect(await consumer.retry()).toMatchObject({ code: 0, out: '3 dead letters moved to the queue of "stock"\n' })
    await expectUnchanged(consumer)
  })

  it("isn't followed if it moves the dead letters to another queue", async () => {
    const { queue, retry } = await createBrokenConsumer()
    listTasksAs([{ ...running, DestinationArn: `${queue.arn}-archive` }])

    expect(await retry()).toMatchObject({ code: 2, err: expect.stringContaining('to another queue') as string })
  })

  it('is found if the response that started it was lost', async () => {
    const { retry } = await createBrokenConsumer()
    services.faults.set({
      rules: [{ service: 'sqs', operation: 'StartMessageMoveTask', fault: { kind: 'drop-reply' } }],
    })

    expect(await retry()).toMatchObject({ code: 0, out: '1 dead letter moved to the queue of "stock"\n' })
  })

  it.each([
    ['FAILED', /failed after moving 2 dead letters: AccessDenied\. .*sqs:SendMessage.*aws sqs start-message-move-task/],
    ['CANCELLED', /was canceled after moving 2 dead letters/],
  ])('fails the command if it ends as %s', async (Status, message) => {
    const { retry } = await createBrokenConsumer()
    const ended = { ...running, Status, FailureReason: 'AccessDenied', ApproximateNumberOfMessagesMoved: 2 }
    listTasksAs([], [running], [ended])

    const { code, err } = await retry()

    expect(code).toBe(1)
    expect(err).toMatch(message)
  })

  it.each([
    'GetQueueAttributes',
    'GetQueueUrl',
    'ListDeadLetterSourceQueues',
    'ListMessageMoveTasks',
    'StartMessageMoveTask',
  ])('names the action and the AWS CLI command if %s is denied', async (operation) => {
    const { deadLetters, retry } = await createBrokenConsumer()
    const fault = { kind: 'error', name: 'AccessDenied', status: 403, message: 'not authorized' } as const
    services.faults.set({ rules: [{ service: 'sqs', operation, fault }] })

    const { code, err } = await retry()

    services.faults.clear()
    expect(code).toBe(1)
    expect(err).toMatch(new RegExp(`It requires sqs:${operation}.*grantRedrive.*aws sqs start-message-move-task`))
    expect(await deadLetters.count()).toBe(1)
  })
})
