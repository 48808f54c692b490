import { join } from 'node:path'
import pg from 'pg'
import { afterAll, describe, expect, it } from 'vitest'
import type { LocalState } from '../../src/local/stack.js'
import { sumLocalBacklog } from '../support/local-stack/outbox-clients.js'
import { createSuiteFolder } from '../support/commands/temporary-folder.js'
import { discardLocalProcesses, startLocalProcess, type LocalProcess } from '../support/local-stack/local-process.js'
import { readQueue } from '../support/destinations/queue-reader.js'

const directory = createSuiteFolder()
const clients: pg.Client[] = []
afterAll(async () => {
  await Promise.all(clients.map((client) => client.end().catch(() => undefined)))
  await discardLocalProcesses()
})

/** Opens a plain SQL connection, like `psql "$databaseUrl"`, optionally as another user. */
async function connect({ description }: LocalProcess, user?: string): Promise<pg.Client> {
  const url = new URL(description.databaseUrl)
  if (user !== undefined) {
    url.username = user
  }

  const client = new pg.Client({ connectionString: url.href })
  // The server closes the connection when the stack stops.
  client.on('error', () => undefined)
  clients.push(client)
  await client.connect()
  return client
}

const fetchState = async ({ description }: LocalProcess): Promise<LocalState> =>
  (await (await fetch(`${description.endpoint}/_local/state`)).json()) as LocalState

describe('outbox local --data', () => {
  it('delivers only committed events after a restart', async () => {
    const data = join(directory, 'data')
    const first = await startLocalProcess('--relays', '0', '--data', data)

    const owner = await connect(first)
    await owner.query('CREATE ROLE shop LOGIN')
    await owner.query('GRANT outbox_writer TO shop')
    await owner.query('CREATE SCHEMA AUTHORIZATION shop')
    await owner.query('CREATE TABLE shop.orders (id bigint PRIMARY KEY)')
    await owner.query('ALTER TABLE shop.orders OWNER TO shop')

    const shop = await connect(first, 'shop')
    const ids: string[] = []
    for (let order = 1; order <= 3; order++) {
      await shop.query('BEGIN')
      await shop.query('INSERT INTO shop.orders (id) VALUES ($1)', [order])
      const { rows } = await shop.query<{ id: string }>(
        'INSERT INTO outbox.events (event_type, payload, ordering_key, destination) VALUES ($1, $2, $3, $4) RETURNING id',
        ['OrderCreated', JSON.stringify({ order }), 'customer-7', 'fifo'],
      )
      await shop.query('COMMIT')
      ids.push(rows[0]!.id)
    }
    await shop.query(`INSERT INTO outbox.events (event_type, payload) VALUES ('OrderCreated', '{"orderId": 42}')`)

    const uncommittedClient = await connect(first, 'shop')
    await uncommittedClient.query('BEGIN')
    await uncommittedClient.query('INSERT INTO shop.orders (id) VALUES (4)')
    await uncommittedClient.query(
      `INSERT INTO outbox.events (event_type, payload) VALUES ('OrderCreated', '{"order":4}')`,
    )

    expect(sumLocalBacklog(await fetchState(first))).toEqual({ due: 4, failed: 0 })
    expect(await first.end('SIGTERM')).toEqual({ code: 0, signal: null })

    const second = await startLocalProcess('--relays', '1', '--data', data)
    const deliveries = await readQueue(
      second.description.endpoint,
      second.description.queues['fifo']!,
      (messages) => messages.length === 3,
    )
    expect(deliveries).toEqual(
      ids.map((eventId, index) => ({ eventId, orderingKey: 'customer-7', data: { order: index + 1 } })),
    )
    // A received event might not be settled yet.
    await expect.poll(async () => sumLocalBacklog(await fetchState(second)).due).toBe(0)

    const reconnectedClient = await connect(second, 'shop')
    expect((await reconnectedClient.query('SELECT id FROM shop.orders ORDER BY id')).rows).toEqual([
      { id: '1' },
      { id: '2' },
      { id: '3' },
    ])
    await expect(reconnectedClient.query('SELECT payload FROM outbox.events')).rejects.toMatchObject({ code: '42501' })

    const reader = await connect(second)
    const { rows } = await reader.query(
      'SELECT destination, status, count(*) FROM outbox.status GROUP BY 1, 2 ORDER BY 1',
    )
    expect(rows).toEqual([
      { destination: 'bus', status: 'delivered', count: '1' },
      { destination: 'fifo', status: 'delivered', count: '3' },
    ])

    expect(await second.end('SIGTERM')).toEqual({ code: 0, signal: null })
    expect(await second.leftovers()).toEqual([])
  })
})
