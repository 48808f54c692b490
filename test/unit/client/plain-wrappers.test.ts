import { expect, test } from 'vitest'
import { createInbox, createOutbox as forPrisma } from '../../../src/client/drivers/prisma.js'
import { createOutbox } from '../../../src/client/drivers/sql.js'

test.each([[undefined], [[]], [{ rows: [] }]])(
  'outbox.write accepts a custom transaction object whose query method returns %o',
  async (result) => {
    const sent: string[] = []
    const query = (sql: string) => {
      sent.push(sql)
      return Promise.resolve(result)
    }

    await createOutbox().write({ query }, [{ eventType: 'OrderCreated', payload: { orderId: 42 } }])

    expect(sent.at(-1)).toMatch(/events/)
  },
)

test('the inbox accepts a Prisma client that is a function, such as a deep mock', async () => {
  const database = Object.assign(() => undefined, { $transaction: () => Promise.reject(new Error('it has begun')) })
  const handling = createInbox({ consumer: 'stock', database }).handle({ id: 'event-1' }, () => Promise.resolve())

  await expect(handling).rejects.toThrow('it has begun')
})

test('outbox.write rejects a Prisma client passed as the transaction, even if it is a Proxy around a function', async () => {
  const client = { $connect: () => undefined, $queryRaw: () => Promise.reject(new Error('a statement was sent')) }
  const lazy = new Proxy(() => undefined, { get: (_, name): unknown => Reflect.get(client, name) })

  await expect(forPrisma().write(lazy as never, [{ eventType: 'A', payload: {} }])).rejects.toThrow('pass the tx from')
})
