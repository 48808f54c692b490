import { SQS } from '@aws-sdk/client-sqs'
import { afterAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { createDataApiDatabase, createInbox, createOutbox, sqsHandler } from '../../src/client/drivers/data-api.js'
import { startLocalConsumer } from '../../src/local/consumer/consumer.js'
import { blocksBelow, commandsBelow, fillInPlaceholders, splitCommandWords } from '../support/commands/manual-steps.js'
import { longTimeouts } from '../support/commands/relay-process.js'
import { sdkOptions } from '../support/local-stack/local-services.js'
import { startTestStack } from '../support/local-stack/test-stack.js'

// Each test resolves an incident using the runbook's commands and SQL.
const runbook = 'docs/operate/runbook.md'
type Values = Readonly<Record<string, string | undefined>>

const destinations = {
  bus: { type: 'eventbridge', create: {} },
  ordered: { type: 'sns', create: { order: 'fifo' } },
} as const
const config = { destinations, routes: [{ eventType: '*', to: ['bus', 'ordered'] }], relay: longTimeouts }
const { stack, connect } = await startTestStack({ relays: 0, config })
const [owner, database] = [await connect(), createDataApiDatabase()]
const sqs = new SQS(sdkOptions(stack.description.endpoint))
const log = vi.spyOn(console, 'error')

beforeEach(async () => {
  for (const [name, value] of Object.entries(stack.environment)) {
    vi.stubEnv(name, value)
  }
  log.mockReset().mockReturnValue()
  for (const QueueUrl of (await sqs.listQueues({})).QueueUrls ?? []) {
    await sqs.purgeQueue({ QueueUrl })
  }
})
afterAll(() => {
  vi.unstubAllEnvs()
  log.mockRestore()
})

const runRelay = async () => expect((await stack.invoke('relay')).error).toBeNull()

/** Writes and delivers events with the same key. Each name starts with the event type, as in `OrderPlaced 1`. */
async function publish(...names: string[]) {
  const events = names.map((name) => ({
    eventType: name.split(' ')[0]!,
    orderingKey: 'book',
    payload: { name },
  }))
  await database.transaction((tx) => createOutbox().write(tx, events))
  await runRelay()

  const { rows } = await owner.query<{ id: string; name: string }>(
    `SELECT id, payload::json ->> 'name' AS name FROM outbox.events`,
  )
  return names.map((name) => rows.findLast((row) => row.name === name)!.id)
}

async function consume(name: string, from: string, { maxReceiveCount = 100, fails = /^$/ } = {}) {
  const events = ['OrderPlaced', 'OrderCancelled']
  const effects: string[] = []
  const handle = ({ data }: { data: unknown }) => {
    const event = (data as { name: string }).name
    return fails.test(event) ? Promise.reject(new TypeError('a bug')) : Promise.resolve(effects.push(event))
  }

  const handler = sqsHandler(createInbox({ consumer: name, database }), { OrderPlaced: handle, OrderCancelled: handle })
  const consumer = await startLocalConsumer({ name, from, events, maxReceiveCount, handler })
  onTestFinished(() => consumer.stop())
  return { ...consumer, effects }
}

/** Runs an `aws sqs` command through the SDK, which uses the same operation and parameter names. */
function aws(operation: keyof SQS, command = '', values: Values = {}) {
  const toCamelCase = (name: string) => name.replaceAll(/-+(\w)/g, (_, letter: string) => letter.toUpperCase())
  const [start = '', ...flags] = fillInPlaceholders(command, values).split(/ (?=--)/)
  expect(toCamelCase(start)).toBe(`aws sqs ${operation}`)

  const input = flags.map(splitCommandWords).map(([flag = '', ...words]) => {
    return [
      toCamelCase(flag),
      flag.endsWith('-names') ? words : /^\d+$/.test(words[0]!) ? Number(words[0]) : words[0],
    ] as const
  })
  return (sqs[operation] as (input: object) => Promise<SqsResponse>)(Object.fromEntries(input))
}

interface SqsResponse {
  Messages: { Body: string; ReceiptHandle: string }[]
  queueUrls: string[]
  Attributes: Record<string, string>
  Results: { Status: string }[]
}

const findLogLines = (id = '') => log.mock.calls.map(([line]) => String(line)).filter((line) => line.includes(id))
const countMessages = async (QueueUrl: string) =>
  (await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['All'] })).Attributes?.ApproximateNumberOfMessages

test("a FIFO consumer resumes in order after the runbook's SQL skips an event that always fails", async () => {
  const [skipEventSql = ''] = blocksBelow(runbook, '### A message can never succeed', 'sql')
  const brokenConsumer = await consume('picks', 'ordered', { fails: /./ })
  const [firstId, poisonId] = await publish('OrderPlaced 6', 'OrderPlaced bad', 'OrderCancelled 6')
  await expect.poll(() => findLogLines(firstId)).not.toEqual([])
  await brokenConsumer.stop()
  await publish('OrderPlaced 7')

  const { effects, deadLetterQueueUrl } = await consume('picks', 'ordered', { fails: /bad/ })
  await expect.poll(() => findLogLines(poisonId)).toContainEqual(expect.stringContaining('was not handled'))
  expect(effects).toEqual(['OrderPlaced 6'])
  await owner.query(fillInPlaceholders(skipEventSql, { consumer: 'picks', 'event id': poisonId }))

  await expect.poll(() => effects).toEqual(['OrderPlaced 6', 'OrderCancelled 6', 'OrderPlaced 7'])
  expect(await countMessages(deadLetterQueueUrl)).toBe('0')
})

test.each([
  ['bus', (body: { detail: { id: string } }) => body.detail.id],
  ['ordered', (body: { id: string }) => body.id],
])(
  'the runbook\'s commands inspect and redrive the DLQ for a consumer of the destination named "%s"',
  async (from, getEventId) => {
    const [, peek, search, moveToSource, findQueue, describeQueue, describeDlq, move, listTasks] = commandsBelow(
      runbook,
      '## Dead letters',
    )
    const [receive, remove] = commandsBelow(runbook, '### A message can never succeed')
    const brokenConsumer = await consume(`mail-${from}`, from, { fails: /./, maxReceiveCount: 1 })
    const QueueUrl = brokenConsumer.deadLetterQueueUrl
    const values: Record<string, string | undefined> = { 'dead-letter queue URL': QueueUrl }

    const [id = ''] = await publish(`OrderPlaced ${from}`)
    await expect.poll(() => countMessages(QueueUrl)).toBe('1')
    await brokenConsumer.stop()

    const { Messages } = await aws('receiveMessage', peek, values)
    expect(getEventId(JSON.parse(Messages[0]!.Body) as never)).toBe(id)
    expect(search).toContain(`--filter-pattern '"<event id>"'`)
    expect(findLogLines(id)).toEqual([expect.stringContaining('was not handled')])

    // Add a message that the bus or topic failed to deliver and a message that isn't an event.
    const undelivered = Messages[0]!.Body.replaceAll(id, crypto.randomUUID()).replace(
      `OrderPlaced ${from}`,
      'undelivered',
    )
    for (const [index, MessageBody] of [undelivered, 'no event'].entries()) {
      const group = from === 'ordered' && { MessageGroupId: `key-${index}`, MessageDeduplicationId: `message-${index}` }
      await sqs.sendMessage({ QueueUrl, MessageBody, ...group })
    }

    for (const { Body, ReceiptHandle } of (await aws('receiveMessage', receive, values)).Messages) {
      if (Body === 'no event') {
        await aws('deleteMessage', remove, { ...values, 'receipt handle': ReceiptHandle })
      }
      // Skip the minute that the runbook tells the reader to wait.
      else {
        await sqs.changeMessageVisibility({ QueueUrl, ReceiptHandle, VisibilityTimeout: 0 })
      }
    }

    const { effects } = await consume(`mail-${from}`, from)
    values['queue URL'] = (await aws('listDeadLetterSourceQueues', findQueue, values)).queueUrls.join()
    values['queue ARN'] = (await aws('getQueueAttributes', describeQueue, values)).Attributes['QueueArn']
    values['dead-letter queue ARN'] = (await aws('getQueueAttributes', describeDlq, values)).Attributes['QueueArn']

    // The short form redrives the consumer's failure, but not the message that never reached its queue.
    await aws('startMessageMoveTask', moveToSource, values)
    await expect.poll(() => effects).toEqual([`OrderPlaced ${from}`])
    expect(await countMessages(QueueUrl)).toBe('1')

    await aws('startMessageMoveTask', move, values)

    expect((await aws('listMessageMoveTasks', listTasks, values)).Results).toMatchObject([{ Status: 'COMPLETED' }])
    expect((await aws('getQueueAttributes', describeDlq, values)).Attributes['ApproximateNumberOfMessages']).toBe('0')
    await expect.poll(() => effects.toSorted()).toEqual([`OrderPlaced ${from}`, 'undelivered'])
  },
)
