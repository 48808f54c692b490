import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest'
import { stackEnvironment } from '../../src/cli/output/local-text.js'
import { ringEvent } from '../../src/core/model/invocation.js'
import { createDoorbell } from '../../src/client/doorbell/doorbell.js'
import { startLocalStack, type LocalStack } from '../../src/local/stack.js'
import { handlerProcess } from '../support/handler-process.js'
import { outboxClients, type OutboxClients } from '../support/outbox-clients.js'

describe('a service that rings after its commit', () => {
  let stack: LocalStack
  let clients: OutboxClients
  beforeAll(async () => {
    // no schedule starts a relay: the time between two ticks of profile drain, without end
    stack = await startLocalStack({ port: 0, relays: 0 })
    clients = outboxClients(stack.description)
  })
  afterEach(() => vi.unstubAllEnvs())
  afterAll(async () => {
    clients.destroy()
    await stack.stop()
  })

  it('has its event delivered between two ticks of the relay', async () => {
    for (const [name, value] of Object.entries(stackEnvironment(stack.description))) vi.stubEnv(name, value)
    await clients.insert('OrderCreated', '{"n":1}', 'queue')
    await createDoorbell().ring()
    expect((await clients.take('queue', 1))[0]).toContain('"data":{"n":1}')
  })

  it('wakes a relay that exits when nothing is due, even with the profile continuous', async () => {
    const { endpoint, queues } = stack.description
    const settings = { profile: 'continuous', passSeconds: 60 }
    const destinations = { queue: { type: 'sqs', queueUrl: queues['queue']! } } as const
    const relay = handlerProcess({ handler: 'relay', endpoint, installation: 'local', destinations, settings })
    const { error, durationMs } = await relay.invoke(ringEvent)
    await relay.stop()
    expect(error).toBeNull()
    expect(durationMs).toBeLessThan(30_000)
  })
})
