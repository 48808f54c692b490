import { SQS } from '@aws-sdk/client-sqs'
import { afterAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { runCli } from '../../src/cli/main.js'
import { createDataApiDatabase, createInbox, createOutbox, sqsHandler } from '../../src/client/drivers/data-api.js'
import { startLocalConsumer } from '../../src/local/consumer/consumer.js'
import { fakeTerminal } from '../support/commands/fake-terminal.js'
import { commandsBelow, fillInPlaceholders, splitCommandWords } from '../support/commands/manual-steps.js'
import { longTimeouts } from '../support/commands/relay-process.js'
import { sdkOptions } from '../support/local-stack/local-services.js'
import { startTestStack } from '../support/local-stack/test-stack.js'

// Each test resolves an incident using the manual's commands.
const page = 'docs/operate/consumer-failures.md'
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
}

async function outbox(command = '', values: Values = {}) {
  const terminal = fakeTerminal({ environment: stack.environment })
  const code = await runCli(splitCommandWords(fillInPlaceholders(command, values)).slice(1), terminal)
  return { code, text: terminal.outText() + terminal.errText() }
}

const countMessages = async (QueueUrl: string) =>
  (await sqs.getQueueAttributes({ QueueUrl, AttributeNames: ['All'] })).Attributes?.ApproximateNumberOfMessages

test('a discard lets a FIFO consumer resume in order, and a reopen lets it apply the event after all', async () => {
  const [discard, reopen] = commandsBelow(page, '## Discard an event')
  const brokenConsumer = await consume('picks', 'ordered', { fails: /bad/ })
  const [, poisonId] = await publish('OrderPlaced 6', 'OrderPlaced bad', 'OrderCancelled 6')
  const values = { consumer: 'picks', 'event id': poisonId }
  await expect.poll(async () => (await outbox('outbox status')).text).toMatch(/^picks +1 failing.*\n +1 +TypeError/m)

  // An attempt may be running.
  await expect.poll(async () => (await outbox(discard, values)).code).toBe(0)
  await expect.poll(() => brokenConsumer.effects).toEqual(['OrderPlaced 6', 'OrderCancelled 6'])
  expect(await countMessages(brokenConsumer.deadLetterQueueUrl)).toBe('0')
  await brokenConsumer.stop()

  const { effects } = await consume('picks', 'ordered')
  const [replay] = /outbox replay .*/.exec((await outbox(reopen, values)).text)!
  expect(await outbox(replay, { 'bus or ordered': 'ordered', reason: 'reopened' })).toMatchObject({ code: 0 })
  await runRelay()
  await expect.poll(() => effects).toEqual(['OrderPlaced bad'])
})

test('a replay applies an overtaken dead letter and the later events in order, and a retry repeats none', async () => {
  const [list, replay] = commandsBelow(page, "## Apply a key's events again")
  const [, , retry] = commandsBelow(page, '## Fix the cause and retry')
  const names = ['OrderPlaced overtaken', 'OrderPlaced 7', 'OrderCancelled 7']
  const brokenConsumer = await consume('packs', 'ordered', { fails: /overtaken/, maxReceiveCount: 1 })

  // Publish the later events separately so that they don't use up their only attempt in the failing batch.
  const ids = await publish(names[0]!)
  await expect.poll(() => countMessages(brokenConsumer.deadLetterQueueUrl)).toBe('1')
  ids.push(...(await publish(...names.slice(1))))
  await expect.poll(() => brokenConsumer.effects).toEqual(names.slice(1))
  await brokenConsumer.stop()
  expect((await outbox(list, { consumer: 'packs', key: 'book' })).text).toMatch(new RegExp(`${ids[0]}.*packs: gave up`))

  // This consumer subscribes to its destination, so the two have different names.
  expect(await outbox(replay, { consumer: 'ordered', 'event ids': ids.join(' ') })).toMatchObject({ code: 0 })
  await runRelay()
  const { effects, deadLetterQueueUrl } = await consume('packs', 'ordered')
  await expect.poll(() => effects).toEqual(names)

  await expect.poll(() => outbox(retry, { consumer: 'packs' })).toMatchObject({ code: 0 })
  await expect.poll(() => countMessages(deadLetterQueueUrl)).toBe('0')
  await publish('OrderPlaced 8')
  await expect.poll(() => effects).toEqual([...names, 'OrderPlaced 8'])
})

test.each(['bus', 'ordered'])("the manual's commands explain and empty the DLQ of a subscriber of %s", async (from) => {
  const [list, show, retry] = commandsBelow(page, '## Fix the cause and retry')
  const [receive, remove] = commandsBelow(page, '## Messages without an event')
  const consumer = `mail-${from}`
  const brokenConsumer = await consume(consumer, from, { fails: /./, maxReceiveCount: 1 })
  const QueueUrl = brokenConsumer.deadLetterQueueUrl

  const [id = ''] = await publish(`OrderPlaced ${from}`)
  await expect.poll(() => countMessages(QueueUrl)).toBe('1')
  await brokenConsumer.stop()

  const values = { consumer, 'error code': 'TypeError', 'event id': id, 'dead-letter queue URL': QueueUrl }
  expect((await outbox(list, values)).text).toMatch(new RegExp(`${id}.*${consumer}: gave up`))
  expect((await outbox(show, values)).text).toContain('TypeError: a bug')

  const group = from === 'ordered' && { MessageGroupId: 'other', MessageDeduplicationId: 'other' }
  await sqs.sendMessage({ QueueUrl, MessageBody: 'no event', ...group })
  for (const { Body, ReceiptHandle } of (await aws('receiveMessage', receive, values)).Messages) {
    if (Body === 'no event') {
      await aws('deleteMessage', remove, { ...values, 'receipt handle': ReceiptHandle })
    } else {
      // Skip the minute for which the other messages are hidden.
      await sqs.changeMessageVisibility({ QueueUrl, ReceiptHandle, VisibilityTimeout: 0 })
    }
  }

  const { effects } = await consume(consumer, from)
  expect(await outbox(retry, values)).toMatchObject({
    code: 0,
    text: expect.stringContaining('1 dead letter moved') as string,
  })

  await expect.poll(() => effects).toEqual([`OrderPlaced ${from}`])
  expect(await countMessages(QueueUrl)).toBe('0')
})
