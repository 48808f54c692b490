import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { startLocalStack, type LocalStack } from '../../src/local/stack.js'
import { outboxClients, type OutboxClients } from '../support/outbox-clients.js'
import { patient } from '../support/relay-process.js'

describe("a route's onFailure, from the configuration to the queue", () => {
  let stack: LocalStack
  let clients: OutboxClients
  beforeAll(async () => {
    const config = {
      destinations: { orders: { type: 'sqs', create: {} }, mail: { type: 'sqs', create: {} } },
      routes: [
        { eventType: 'Mail*', to: 'mail', onFailure: 'skip' },
        { eventType: '*', to: 'orders' },
      ],
      relay: patient,
    } as const
    stack = await startLocalStack({ port: 0, relays: 0, config })
    clients = outboxClients(stack.description)
    // both queues refuse an entry with this in it, for good
    const fault = { kind: 'entry-error', code: 'InvalidMessageContents', senderFault: true } as const
    stack.faults.set({ seed: 1, rules: [{ service: 'sqs', match: 'refused', fault }] })
  })
  afterEach(async () => {
    await clients.execute('TRUNCATE outbox.events, outbox.queue, outbox.receipts')
  })
  afterAll(async () => {
    clients.destroy()
    await stack.stop()
  })

  const write = (type: string, ...payloads: readonly string[]) =>
    clients.execute(
      `INSERT INTO outbox.events (event_type, ordering_key, payload) SELECT :type, 'k', json_array_elements_text(CAST(:payloads AS json))`,
      { type, payloads: JSON.stringify(payloads.map((payload) => JSON.stringify({ n: payload }))) },
    )
  const relay = async () => expect((await stack.invoke('relay')).error).toBeNull()
  const take = async (queue: string, count: number) =>
    (await clients.take(queue, count)).map((body) => (JSON.parse(body) as { data: { n: string } }).data.n)

  it('block, the default: a failed event blocks its key at that destination only, until an operator acts', async () => {
    await write('OrderPaid', 'refused', '1', '2')
    await write('MailWritten', '3')
    await relay()
    expect(await take('mail', 1)).toEqual(['3'])
    expect(await clients.waiting('orders')).toBe(0)
    await clients.execute(
      `SELECT outbox.act('release', '{"orderingKey":"k"}', 10, 'ann', 'the first may be missing', gen_random_uuid())`,
    )
    await relay()
    expect(await take('orders', 2)).toEqual(['1', '2'])
  })

  it('skip: the key goes on in order as soon as the failure is settled', async () => {
    await write('MailWritten', '1', 'refused', '3')
    await relay()
    expect(await take('mail', 2)).toEqual(['1', '3'])
  })
})
