// Runs the polling loop from docs/reference/inbox.md against the local stack's queues.
import { SQS, type ReceiveMessageCommandInput } from '@aws-sdk/client-sqs'
import pg from 'pg'
import { afterAll, describe, expect, test } from 'vitest'
import { createInbox, eventHandler, fromSqs, type ReceivedEvent } from '../../src/client/drivers/pg.js'
import { blocksBelow } from '../support/commands/manual-steps.js'
import { longTimeouts } from '../support/commands/relay-process.js'
import { sdkOptions } from '../support/local-stack/local-services.js'
import { startTestStack } from '../support/local-stack/test-stack.js'
import { runExample } from '../support/manual/run-example.js'

const [loop = ''] = blocksBelow('docs/guide/other-consumers.md', '## Poll a queue yourself', 'js')

/** A name's letter is its ordering key. */
const NAMES = ['a1', 'a2', 'a3', 'a4', 'a5', 'b1', 'b2', 'b3', 'b4', 'b5']

const destinations = {
  fifo: { type: 'sqs', create: { order: 'fifo', visibilityTimeoutSeconds: 3 }, format: 'raw' },
  standard: { type: 'sqs', create: { visibilityTimeoutSeconds: 3 } },
} as const
const config = { destinations, routes: [{ eventType: '*', to: 'fifo' }], relay: longTimeouts }
const { stack } = await startTestStack({ relays: 0, config })
const pool = new pg.Pool({ connectionString: stack.description.databaseUrl }).on('error', () => undefined)
afterAll(() => pool.end())

async function fillQueue(destination: string): Promise<void> {
  for (const name of NAMES) {
    await pool.query(
      "INSERT INTO outbox.events (event_type, destination, ordering_key, payload) VALUES ('OrderCreated', $1, $2, $3)",
      [destination, name[0], JSON.stringify({ name })],
    )
  }
  expect((await stack.invoke('relay')).error).toBeNull()
}

/** Runs the loop until it has applied every event, with one failure of a2. Returns the names in the order applied. */
async function poll(destination: string, batchSize: number): Promise<string[]> {
  const applied: string[] = []
  let hasFailed = false
  const reserveStock = ({ data }: ReceivedEvent<{ name: string }>) => {
    if (data.name === 'a2' && !hasFailed) {
      hasFailed = true
      throw new Error('fails once')
    }
    applied.push(data.name)
  }

  const sqs = new SQS(sdkOptions(stack.description.endpoint))
  class StoppingSqs {
    readonly deleteMessage = sqs.deleteMessage.bind(sqs)

    receiveMessage(request: ReceiveMessageCommandInput) {
      if (applied.length === NAMES.length) {
        throw new Error('all applied')
      }
      return sqs.receiveMessage({ ...request, MaxNumberOfMessages: batchSize, WaitTimeSeconds: 1 })
    }
  }

  const QueueUrl = stack.description.queues[destination]
  const console = { error: () => undefined }
  const scope = { SQS: StoppingSqs, createInbox, eventHandler, fromSqs, pool, reserveStock, QueueUrl, console }
  await expect(runExample(loop, scope)).rejects.toThrow('all applied')
  return applied
}

describe("the manual's polling loop, if one handler fails", () => {
  test.each([1, 3, 10])('keeps each key in order on a FIFO queue with batches of %i', async (batchSize) => {
    await fillQueue('fifo')

    const applied = await poll('fifo', batchSize)

    expect(applied.filter((name) => name.startsWith('a'))).toEqual(['a1', 'a2', 'a3', 'a4', 'a5'])
    expect(applied.filter((name) => name.startsWith('b'))).toEqual(['b1', 'b2', 'b3', 'b4', 'b5'])
  })

  test("doesn't delay the other messages on a standard queue", async () => {
    await fillQueue('standard')

    const applied = await poll('standard', 10)

    expect(applied.at(-1)).toBe('a2')
  })
})
