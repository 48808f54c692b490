// Runs the consumers of a CDK app on the local stack, without repeating any of its routes or types.
import { Duration, Stack } from 'aws-cdk-lib'
import { EventBus } from 'aws-cdk-lib/aws-events'
import { Code, Function as LambdaFunction, Runtime } from 'aws-cdk-lib/aws-lambda'
import { Secret } from 'aws-cdk-lib/aws-secretsmanager'
import { afterAll, expect, test, vi } from 'vitest'
import { OutboxRelay } from '../../lib/index.js'
import { runCli } from '../../src/cli/main.js'
import { createDataApiDatabase, createInbox, createOutbox, sqsHandler } from '../../src/client/drivers/data-api.js'
import type { ReceivedEvent } from '../../src/core/model/received-event.js'
import { type LocalConsumer, startLocalConsumer } from '../../src/local/consumer/consumer.js'
import { fakeTerminal } from '../support/commands/fake-terminal.js'
import { createTmpdir } from '../support/commands/leftovers.js'
import { longTimeouts } from '../support/commands/relay-process.js'
import { engine } from '../support/database/engine.js'
import { createApp } from '../support/deployment/cdk-app.js'
import { startTestStack } from '../support/local-stack/test-stack.js'

const temporary = await createTmpdir()
afterAll(() => temporary.remove())

function createShop(): OutboxRelay {
  const scope = new Stack(createApp(temporary.directory), 'Shop')
  const clusterArn = 'arn:aws:rds:eu-central-1:111122223333:cluster:shop'
  const outbox = new OutboxRelay(scope, 'Outbox', {
    cluster: { clusterArn, secret: new Secret(scope, 'Master'), database: 'shop' },
    destinations: { bus: new EventBus(scope, 'Bus') },
  })

  const eventsByName = { stock: ['Placed', 'Canceled'], 'shop.billing': ['Placed'], 'shop.refunds': ['Refunded'] }
  for (const [name, events] of Object.entries(eventsByName)) {
    const handler = new LambdaFunction(scope, name, {
      runtime: Runtime.NODEJS_26_X,
      handler: 'index.handler',
      code: Code.fromInline('//'),
      timeout: Duration.seconds(30),
    })
    outbox.addConsumer(name, { handler, events, inbox: true })
  }
  return outbox
}

const { stack } = await startTestStack({
  engine,
  relays: 0,
  config: { ...createShop().localConfig, relay: longTimeouts },
})

type Consumer = 'stock' | 'shop.billing'
/** The labels of the events that each consumer has applied. A label is an ordering key followed by a digit. */
const applied: Record<Consumer, string[]> = { stock: [], 'shop.billing': [] }
/** The labels of the events that `stock` fails, and how often it has failed each. */
const failures = new Map<string, number>()

for (const [name, value] of Object.entries(stack.environment)) {
  vi.stubEnv(name, value)
}
const consumers = await Promise.all<LocalConsumer>([startConsumer('stock'), startConsumer('shop.billing')])
afterAll(async () => {
  await Promise.all(consumers.map((consumer) => consumer.stop()))
  vi.unstubAllEnvs()
})

function startConsumer(name: Consumer) {
  const apply = ({ data }: ReceivedEvent): Promise<unknown> => {
    const { label } = data as { label: string }
    if (name === 'stock' && failures.has(label)) {
      failures.set(label, failures.get(label)! + 1)
      return Promise.reject(new Error('the handler failed'))
    }
    return Promise.resolve(applied[name].push(label))
  }

  const inbox = createInbox({ consumer: name, database: createDataApiDatabase() })
  return startLocalConsumer({ name, from: name, handler: sqsHandler(inbox, { '*': apply }, () => undefined) })
}

/** Writes and delivers events, given as their types by label. */
async function publish(types: Record<string, string>): Promise<void> {
  const events = Object.entries(types).map(([label, eventType]) => ({
    eventType,
    orderingKey: label.slice(0, -1),
    payload: { label },
  }))
  await createDataApiDatabase().transaction((tx) => createOutbox().write(tx, events))
  await stack.invoke('relay')
}

const listApplied = (name: Consumer, key: string) => applied[name].filter((label) => label.startsWith(key))

test('each consumer gets its own types in order, and the bus still gets every event', async () => {
  await publish({ a1: 'Placed', a2: 'Paid', a3: 'Canceled', a4: 'Placed' })

  await expect.poll(() => listApplied('stock', 'a')).toEqual(['a1', 'a3', 'a4'])
  await expect.poll(() => listApplied('shop.billing', 'a')).toEqual(['a1', 'a4'])
  const { rows } = await createDataApiDatabase().execute({
    sql: `SELECT e.event_type FROM outbox.receipts r JOIN outbox.events e ON e.id = r.event_id
      WHERE e.ordering_key = 'a' AND r.destination = 'bus'`,
    repeatable: true,
  })
  expect(rows).toHaveLength(4)
})

test('a failing event blocks only its own key in its own consumer, which keeps its order', async () => {
  failures.set('b1', 0)

  await publish({ b1: 'Placed', b2: 'Placed', c1: 'Placed', c2: 'Placed' })

  await expect.poll(() => listApplied('stock', 'c')).toEqual(['c1', 'c2'])
  await expect.poll(() => listApplied('shop.billing', 'b')).toEqual(['b1', 'b2'])
  await expect.poll(() => failures.get('b1')).toBeGreaterThan(1)
  expect(listApplied('stock', 'b')).toEqual([])

  // Fix the handler.
  failures.delete('b1')
  await expect.poll(() => listApplied('stock', 'b')).toEqual(['b1', 'b2'])
})

test("a replay of a consumer's destination reruns only that consumer", async () => {
  await publish({ d1: 'Placed' })
  await expect.poll(() => listApplied('stock', 'd')).toEqual(['d1'])

  const terminal = fakeTerminal({ environment: stack.environment })
  const words = ['replay', '--destination', 'stock', '--key', 'd', '--from', '1h', '--again', '--reason', 'repair']
  expect(await runCli(words, terminal), terminal.errText()).toBe(0)
  // This event follows the replay in every queue, so it shows that nothing else is on its way.
  await publish({ d2: 'Placed' })

  await expect.poll(() => listApplied('stock', 'd')).toEqual(['d1', 'd1', 'd2'])
  await expect.poll(() => listApplied('shop.billing', 'd')).toEqual(['d1', 'd2'])
})

test("a handler whose inbox doesn't have the consumer's name fails, as it would on AWS", async () => {
  const effect = vi.fn(() => Promise.resolve())
  const errors: unknown[] = []
  const inbox = createInbox({ consumer: 'billing', database: createDataApiDatabase() })
  const handler = sqsHandler(inbox, { '*': effect }, (error) => void errors.push(error))
  consumers.push(await startLocalConsumer({ name: 'billing', from: 'shop.refunds', handler }))

  await publish({ e1: 'Refunded' })

  await expect
    .poll(() => String(errors[0]))
    .toContain('is the consumer "shop.refunds", but its inbox is named "billing"')
  expect(effect).not.toHaveBeenCalled()
})
