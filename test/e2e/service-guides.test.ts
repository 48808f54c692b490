// Follows the guides' advice about headers, database users and tests on the local stack.
import { AsyncLocalStorage } from 'node:async_hooks'
import { afterAll, afterEach, expect, test, vi } from 'vitest'
import {
  createDataApiDatabase,
  createInbox,
  createOutbox,
  createRdsDataClient,
  sqsHandler,
  type SqsHandler,
} from '../../src/client/drivers/data-api.js'
import { startLocalStack } from '../../src/local/index.js'
import { blocksBelow } from '../support/commands/manual-steps.js'
import { runExample } from '../support/manual/run-example.js'

const destinations = { standard: { type: 'sqs', create: {} }, raw: { type: 'sqs', create: {}, format: 'raw' } } as const
const routes = [{ eventType: 'OrderPlaced', to: ['standard', 'raw'] }]
const stack = await startLocalStack({ config: { destinations, routes }, port: 0, relays: 0 })
afterAll(() => stack.stop())

function connect(secretArn: string) {
  const { endpoint, region, resourceArn, database } = stack.description
  const client = createRdsDataClient({
    endpoint,
    region,
    credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
  })
  return createDataApiDatabase({ client, resourceArn, secretArn, database })
}

const owner = connect(stack.description.secretArn)
const database = connect(await stack.createUser({ role: 'shop_orders', inbox: true }))
await owner.execute({ sql: 'GRANT outbox_writer TO shop_orders', repeatable: true })

async function reset(): Promise<void> {
  await stack.invoke('relay')
  await Promise.all(Object.keys(destinations).map((name) => stack.receive(name)))
  await owner.execute({ sql: 'DELETE FROM outbox.events', repeatable: true })
}
afterEach(reset)

test.each([
  ['standard', 'acme'],
  ['raw', undefined],
])("in the defaultHeaders example, a %s destination's handler sees the tenant as %s", async (destination, tenant) => {
  const [example] = blocksBelow('docs/reference/writer.md', '### Add headers to every event', 'ts')
  const inbox = createInbox({ consumer: destination, database })
  const log = vi.fn()
  const order = { orderId: crypto.randomUUID(), sku: 'book', quantity: 2 }
  const scope = { AsyncLocalStorage, createOutbox, sqsHandler, database, inbox, order, console: { log } }

  const handler = (await runExample(example!, scope)) as SqsHandler
  await stack.invoke('relay')

  expect(await handler(await stack.receive(destination))).toEqual({ batchItemFailures: [] })
  expect(log.mock.calls).toEqual([[tenant]])
})

test('the documented fault runs a callback twice and commits it once', async () => {
  const [example] = blocksBelow('docs/guide/test-your-service.md', '### Force a rerun', 'ts')
  let runs = 0

  await runExample(example!, { stack })
  await database.transaction(
    (tx) => createOutbox().write(tx, [{ eventType: 'OrderPlaced', payload: { run: ++runs } }]),
    { maxAttempts: 3 },
  )
  await stack.invoke('relay')

  expect((await stack.receive('raw')).Records.map(({ body }) => body)).toEqual(['{"run":2}'])
})

test("the documented reset lets a test reuse an undelivered event's keys", async () => {
  const event = { eventType: 'OrderPlaced', orderingKey: 'order-42', idempotencyKey: 'OrderPlaced:42' }
  const write = (payload: object) => database.transaction((tx) => createOutbox().write(tx, [{ ...event, payload }]))
  await write({ test: 1 })

  await reset()
  await write({ test: 2 })
  await stack.invoke('relay')

  expect((await stack.receive('raw')).Records).toMatchObject([{ body: '{"test":2}' }])
})
