import { setTimeout as sleep } from 'node:timers/promises'
import { SQS } from '@aws-sdk/client-sqs'
import { Test, type TestingModule } from '@nestjs/testing'
import type { ReceivedEvent } from 'aurora-outbox-relay/sql'
import { AppModule } from './app.module'
import { RelayService } from './relay.service'
import { StockConsumer } from './stock.consumer'
import { INITIAL_STOCK, startShop, waitUntil, type Shop } from './support'

jest.setTimeout(120_000)

const BATCH = ['a1', 'a2', 'a3', 'a4', 'a5', 'b1', 'b2', 'b3', 'b4', 'b5']

let shop: Shop
let app: TestingModule

beforeEach(async () => {
  shop = await startShop()
  await new SQS().setQueueAttributes({ QueueUrl: process.env.QUEUE_URL_STOCK, Attributes: { VisibilityTimeout: '5' } })

  // Fill the queue before polling starts so that the first batch has ten messages. A name's letter is its ordering key.
  for (const name of BATCH) {
    const insert = "INSERT INTO outbox.events (event_type, ordering_key, payload) VALUES ('OrderPlaced', $1, $2)"
    await shop.owner.query(insert, [name[0], JSON.stringify({ sku: 'book', name })])
  }
  await shop.stack.invoke('relay')

  app = await Test.createTestingModule({ imports: [AppModule] })
    .overrideProvider(RelayService)
    .useValue({})
    .compile()
  app.useLogger(false)
})

afterEach(async () => {
  jest.restoreAllMocks()
  await app.close()
  await shop.stop()
})

/** Calls `before` ahead of each attempt to handle an event. Returns the names of the events handled so far. */
function recordHandled(before: (name: string) => unknown = () => undefined): string[] {
  const handled: string[] = []
  const consumer = app.get(StockConsumer)
  const { handle } = consumer
  jest.spyOn(consumer, 'handle').mockImplementation(async (event: ReceivedEvent) => {
    const { name } = event.data as { name: string }
    await before(name)
    await handle(event)
    handled.push(name)
  })
  return handled
}

describe('StockPoller', () => {
  it('keeps each key in order if one message in a FIFO batch of ten fails', async () => {
    const receive = jest.spyOn(SQS.prototype, 'receiveMessage')
    let hasFailed = false
    const handled = recordHandled((name) => {
      if (name === 'a2' && !hasFailed) {
        hasFailed = true
        throw new Error('fails once')
      }
    })

    await app.init()
    await waitUntil(() => new Set(handled).size === BATCH.length)

    expect((await receive.mock.results[0].value).Messages).toHaveLength(10)
    expect(handled.filter((name) => name.startsWith('a'))).toEqual(['a1', 'a2', 'a3', 'a4', 'a5'])
    // The other key doesn't wait for the retry.
    expect(handled.slice(0, handled.indexOf('a2')).filter((name) => name.startsWith('b'))).toEqual(BATCH.slice(5))
    expect(await shop.countAvailable()).toBe(INITIAL_STOCK - 10)
  })

  it('keeps polling after SQS returns an error', async () => {
    const fault = { kind: 'error', name: 'AccessDeniedException', status: 403 } as const
    shop.stack.faults.set({ rules: [{ service: 'sqs', operation: 'ReceiveMessage', times: 1, fault }] })
    const handled = recordHandled()

    await app.init()
    await waitUntil(() => handled.length === BATCH.length)

    expect(await shop.countAvailable()).toBe(INITIAL_STOCK - 10)
  })

  it("applies an event once if its message can't be deleted", async () => {
    const fault = { kind: 'error', name: 'AccessDeniedException', status: 403 } as const
    shop.stack.faults.set({ rules: [{ service: 'sqs', operation: 'DeleteMessage', times: 1, fault }] })
    const handled = recordHandled()

    await app.init()
    await waitUntil(() => new Set(handled).size === BATCH.length)

    expect(handled.filter((name) => name === handled[0]).length).toBeGreaterThan(1)
    expect(await shop.countAvailable()).toBe(INITIAL_STOCK - 10)
  })

  it('finishes its batch before the database connection closes', async () => {
    const handled = recordHandled(() => sleep(50))
    await app.init()
    await waitUntil(() => handled.length > 0)

    await app.close()

    expect(handled.toSorted()).toEqual(BATCH)
  })
})
