// Runs the compiled service in a separate process because NestJS ends the process after its shutdown hooks.
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { SQS } from '@aws-sdk/client-sqs'
import { DataSource } from 'typeorm'
import { Order } from './entities'
import { Inbox1767225600000 } from './migrations/inbox'
import { OrdersService } from './orders.service'
import { INITIAL_STOCK, startShop, waitUntil, type Shop } from './support'

jest.setTimeout(180_000)

const ORDER_COUNT = 40

let shop: Shop
let service: ChildProcess | undefined
let serviceUrl: string
/** Counts what the relay sends because a FIFO queue would hide duplicates. */
let sentCount = 0

beforeAll(async () => {
  shop = await startShop({
    inbox: 'off',
    onExchange: ({ call }) => (sentCount += JSON.parse(call.request.body.toString()).Entries.length),
  })
  // A receive that the shutdown aborts can still hide messages, so shorten their wait.
  await new SQS().setQueueAttributes({ QueueUrl: process.env.QUEUE_URL_STOCK, Attributes: { VisibilityTimeout: '5' } })

  const url = new URL(shop.stack.environment.DATABASE_URL)
  const migrator = await new DataSource({ type: 'postgres', url: url.href, migrations: [Inbox1767225600000] }).initialize()
  await migrator.runMigrations()
  await migrator.destroy()

  await shop.owner.query("CREATE USER shop PASSWORD 'shop'; GRANT SELECT, INSERT, UPDATE ON orders, stock TO shop")
  await shop.owner.query(readFileSync('sql/grants.sql', 'utf8'))
  url.username = 'shop'
  url.password = 'shop'
  serviceUrl = url.href
})

afterAll(async () => {
  service?.kill('SIGKILL')
  await shop.stop()
})

function startService(environment: Record<string, string> = {}): ChildProcess {
  const env = { ...process.env, DATABASE_URL: serviceUrl, ...environment }
  service = spawn(process.execPath, ['dist/main.js'], { env, stdio: 'ignore' })
  return service
}

async function stopService(child: ChildProcess): Promise<unknown> {
  child.kill('SIGTERM')
  const [, signal] = await once(child, 'exit')
  return signal
}

describe("the service, with the guide's migration and grants", () => {
  it('sends each event once if it gets SIGTERM during a request', async () => {
    const dataSource = await new DataSource({ type: 'postgres', url: serviceUrl, entities: [Order] }).initialize()
    for (let count = 0; count < ORDER_COUNT; count++) {
      await new OrdersService(dataSource).place('book')
    }
    await dataSource.destroy()

    // Stop the service while SQS delays its response. The delayed request takes effect even if its sender is gone.
    const fault = { kind: 'latency', ms: 2000 } as const
    shop.stack.faults.set({ rules: [{ service: 'sqs', operation: 'SendMessageBatch', fault }] })
    const first = startService()
    await waitUntil(() => shop.stack.faults.get().rules[0].hits > 0)
    expect(await stopService(first)).toBe('SIGTERM')
    await waitUntil(() => sentCount > 0)
    expect(await shop.countRows('outbox.queue')).toBe(ORDER_COUNT - sentCount)

    // The next process delivers the rest.
    shop.stack.faults.clear()
    const second = startService()
    await waitUntil(async () => (await shop.countRows('outbox.queue')) === 0)
    await waitUntil(async () => (await shop.countRows('outbox.inbox_events')) === ORDER_COUNT)
    await stopService(second)

    expect(sentCount).toBe(ORDER_COUNT)
    expect(await shop.countAvailable()).toBe(INITIAL_STOCK - ORDER_COUNT)
  })

  it("exits if the relay can't start", async () => {
    const [code] = await once(startService({ RELAY_CONFIG: 'missing.json' }), 'exit')

    expect(code).toBe(1)
  })
})
