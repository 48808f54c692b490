import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import {
  CreateEventBusCommand,
  DeleteEventBusCommand,
  DeleteRuleCommand,
  EventBridgeClient,
  ListRulesCommand,
  ListTargetsByRuleCommand,
  PutRuleCommand,
  PutTargetsCommand,
  RemoveTargetsCommand,
} from '@aws-sdk/client-eventbridge'
import { DeleteQueueCommand } from '@aws-sdk/client-sqs'
import { afterAll, describe, expect, it } from 'vitest'
import { READ_TIMEOUT_MS } from '../../src/destinations/shared/destination-check.js'
import { resolveBuiltFile } from '../../src/local/lambda/package-root.js'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'
import { handlerProcess } from '../support/local-stack/handler-process.js'
import { sdkOptions } from '../support/local-stack/local-services.js'
import { longTimeouts } from '../support/commands/relay-process.js'
import { startTestStack } from '../support/local-stack/test-stack.js'

const EventBusName = 'bus'

const { stack, clients } = await startTestStack({ relays: 0 })
const events = new EventBridgeClient(sdkOptions(stack.description.endpoint))
afterAll(() => events.destroy())

// Extend the check's timeout because a new process's first SDK call can exceed it on a busy machine.
const folder = createSuiteFolder()
const modulePath = path.join(folder, 'index.mjs')
await writeFile(
  modulePath,
  `const original = setTimeout
  globalThis.setTimeout = (fire, ms, ...rest) => original(fire, ms === ${READ_TIMEOUT_MS} ? 20_000 : ms, ...rest)
  export { handler } from ${JSON.stringify(pathToFileURL(resolveBuiltFile('lambdas', 'relay', 'index.mjs')))}`,
)

function createRelay() {
  const { endpoint, queues } = stack.description
  return handlerProcess({
    handler: 'relay',
    modulePath,
    endpoint,
    installation: 'local',
    destinations: {
      bus: { type: 'eventbridge', eventBusName: EventBusName },
      queue: { type: 'sqs', queueUrl: queues['queue']! },
    },
    settings: { profile: 'drain', ...longTimeouts },
  })
}

/** Invokes a new relay that hasn't checked its destinations yet. */
async function invokeNewRelay() {
  const relay = createRelay()
  const { error, logs } = await relay.invoke()
  await relay.stop()
  expect(error).toBeNull()
  return logs
}

describe('a relay whose bus does not exist', () => {
  const relay = createRelay()
  afterAll(() => relay.stop())

  async function removeBus(): Promise<void> {
    const { Rules = [] } = await events.send(new ListRulesCommand({ EventBusName }))
    for (const { Name: Rule } of Rules) {
      const { Targets = [] } = await events.send(new ListTargetsByRuleCommand({ EventBusName, Rule }))
      await events.send(new RemoveTargetsCommand({ EventBusName, Rule, Ids: Targets.map(({ Id }) => Id!) }))
      await events.send(new DeleteRuleCommand({ EventBusName, Name: Rule }))
    }
    await events.send(new DeleteEventBusCommand({ Name: EventBusName }))
  }

  async function createBus(): Promise<void> {
    await events.send(new CreateEventBusCommand({ Name: EventBusName }))
    await events.send(new PutRuleCommand({ EventBusName, Name: 'all', EventPattern: '{"source":[{"prefix":""}]}' }))
    const Targets = [{ Id: 'queue', Arn: 'arn:aws:sqs:us-east-1:000000000000:bus-target' }]
    await events.send(new PutTargetsCommand({ EventBusName, Rule: 'all', Targets }))
  }

  /** Invokes the relay and returns its metric and log entries for missing destinations. */
  async function invokeRelay() {
    const { error, logs } = await relay.invoke()
    expect(error).toBeNull()

    const lines = logs
      .filter((line) => line.startsWith('{'))
      .map((line) => JSON.parse(line) as Readonly<Record<string, unknown>>)
    const counted = lines.find((line) => 'DestinationsMissing' in line)?.['DestinationsMissing']
    return { counted: [counted].flat()[0], missing: lines.filter(({ logId }) => logId === 'destination-missing') }
  }

  const readStatus = async (eventType: string) => {
    // The queue's `attempts` column includes only counted attempts.
    const sql = `SELECT s.status, CAST(q.attempts AS text), s.last_error
      FROM outbox.status s LEFT JOIN outbox.queue q ON q.event_id = s.id WHERE s.event_type = :eventType`
    const { records } = await clients.execute(sql, { eventType })
    return records?.[0]?.map(({ stringValue }) => stringValue)
  }

  const countCalls = async (operation: string) => (await stack.state()).calls[operation] ?? 0

  it('logs the missing bus and keeps its events pending while delivering to other destinations', async () => {
    await removeBus()
    await clients.insert('Kept', '{"n":1}')
    await clients.insert('Flows', '{"n":2}', 'queue')

    const { counted, missing } = await invokeRelay()

    expect(counted).toBe(1)
    expect(missing).toMatchObject([
      {
        level: 'ERROR',
        message: 'A destination does not exist or belongs to another account',
        destination: 'bus',
        resource: 'bus',
        accountExpected: '000000000000',
      },
    ])
    expect(await countCalls('events.PutEvents')).toBe(0)
    expect(await clients.take('queue', 1)).toHaveLength(1)
    expect(await readStatus('Kept')).toEqual([
      'pending',
      '0',
      expect.stringContaining('bus does not exist (ResourceNotFound'),
    ])
  })

  it('calls DescribeEventBus on every run until the bus exists, then delivers the pending event', async () => {
    const countAttempts = async () => {
      const { records } = await clients.execute("SELECT attempts FROM outbox.status WHERE event_type = 'Kept'")
      return records![0]![0]!.longValue!
    }
    const initialChecks = await countCalls('events.DescribeEventBus')
    const initialAttempts = await countAttempts()
    expect(await invokeRelay()).toMatchObject({ counted: 1, missing: [{ destination: 'bus' }] })
    const checksWhileMissing = await countCalls('events.DescribeEventBus')
    // The relay checks at the start of the run, and again for each attempt.
    expect(checksWhileMissing).toBe(initialChecks + 1 + (await countAttempts()) - initialAttempts)

    await createBus()
    await expect
      .poll(
        async () => {
          expect(await invokeRelay()).toEqual({ counted: undefined, missing: [] })
          return readStatus('Kept')
        },
        { timeout: 90_000 },
      )
      .toEqual(['delivered', undefined, undefined])

    expect((await clients.take('bus-target', 1))[0]).toContain('"data":{"n":1}')
    expect(await countCalls('events.DescribeEventBus')).toBe(checksWhileMissing + 1)
  })
})

it('a relay that cannot describe its destinations logs them as unchecked and still delivers', async () => {
  const denied = { kind: 'error', name: 'AccessDeniedException', status: 400 } as const
  stack.faults.set({
    rules: [
      { service: 'events', operation: 'DescribeEventBus', fault: denied },
      { service: 'sqs', operation: 'GetQueueAttributes', fault: denied },
    ],
  })
  await clients.insert('Flows', '{"n":1}')
  await clients.insert('Flows', '{"n":2}', 'queue')

  const logs = await invokeNewRelay()
  stack.faults.clear()

  expect(logs.filter((line) => line.includes('"destination-unchecked"'))).toHaveLength(2)
  expect(logs.some((line) => line.includes('"DestinationsMissing"'))).toBe(false)
  expect(await clients.take('bus-target', 1)).toHaveLength(1)
  expect(await clients.take('queue', 1)).toHaveLength(1)
})

it('a relay logs destination-missing for a deleted queue before any event is sent to it', async () => {
  await clients.sqs.send(new DeleteQueueCommand({ QueueUrl: stack.description.queues['queue'] }))

  const logs = await invokeNewRelay()

  expect(logs.some((line) => line.includes('"DestinationsMissing":1'))).toBe(true)
  expect(logs.filter((line) => line.includes('"destination-missing"'))).toEqual([
    expect.stringContaining('"destination":"queue"'),
  ])
})
