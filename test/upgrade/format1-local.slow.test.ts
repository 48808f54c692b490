import path from 'node:path'
import pg from 'pg'
import { afterAll, expect, test } from 'vitest'
import { startLocalStack } from '../../src/local/stack.js'
import { createTestFolder } from '../support/commands/temporary-folder.js'
import { discardLocalProcesses, startLocalProcess } from '../support/local-stack/local-process.js'
import { outOfOrder, readQueue } from '../support/destinations/queue-reader.js'
import { importReleased } from './format1-rig.js'

afterAll(discardLocalProcesses)

async function query(url: string, sql: string): Promise<unknown[]> {
  const client = new pg.Client(url)
  await client.connect()
  try {
    return (await client.query<object>(sql)).rows
  } finally {
    await client.end()
  }
}

test("outbox local --data delivers a legacy outbox's pending events and a later insert in order", async () => {
  const folder = createTestFolder()
  const dataDirectory = path.join(folder, 'data')

  const insert = (
    from: number,
    to: number,
  ): string => `INSERT INTO outbox (event_type, ordering_key, destination, payload)
    SELECT 'OrderCreated', 'k', 'fifo', json_build_object('key', 1, 'n', n) FROM generate_series(${from}, ${to}) n
    RETURNING id AS "eventId"`
  const released = await importReleased<{ startLocalStack: typeof startLocalStack }>('6b76a10', 'local/stack.js')
  const old = await released.startLocalStack({ port: 0, relays: 0, dataDirectory, log: () => undefined })
  const written = await query(old.description.databaseUrl, insert(0, 19)).finally(() => old.stop())

  const environment = { OUTBOX_UNDECIDED_BUSES: '["bus"]' }
  await expect(startLocalStack({ port: 0, relays: 0, dataDirectory, environment })).rejects.toThrow('bus.create.naming')

  const local = await startLocalProcess('--data', dataDirectory)
  try {
    const { databaseUrl, endpoint, queues } = local.description
    written.push(...(await query(databaseUrl, insert(20, 20))))
    const deliveries = await readQueue(endpoint, queues['fifo']!, ({ length }) => length >= 21)
    expect(deliveries).toMatchObject(written)
    expect(outOfOrder(deliveries)).toEqual([])
  } finally {
    await local.end('SIGTERM')
  }
})
