import { expect, it, onTestFinished } from 'vitest'
import { startLocalStack } from '../../src/local/stack.js'
import { queueRig } from '../support/database/queue-rig.js'

it('the Lambda functions pass events to Debezium and report ReplicationSlotDown through the Data API', async () => {
  const config = { destinations: { cdc: { type: 'debezium', topic: 'orders' } } } as const
  const stack = await startLocalStack({ port: 0, relays: 0, config })
  onTestFinished(() => stack.stop())
  const { query } = queueRig(stack.description.databaseUrl)
  const readHandedOverEvents = (): Promise<unknown[]> =>
    query(`SELECT 1 FROM outbox.status WHERE broker_message_id = 'handed to Debezium'`)

  // Each backslash is escaped twice on its way, so this is the largest request that the publisher sends.
  const largestPayload = JSON.stringify(['\\'.repeat(499_000)])
  await query(`INSERT INTO outbox.events (event_type, payload) VALUES ('Small', '{}'), ('Large', $1)`, [largestPayload])

  expect(await readHandedOverEvents()).toHaveLength(1)
  await expect.poll(() => stack.invoke('relay').then(readHandedOverEvents), { timeout: 120_000 }).toHaveLength(2)
  expect((await stack.invoke('monitor')).logs.join()).toContain('"ReplicationSlotDown":1')
})
