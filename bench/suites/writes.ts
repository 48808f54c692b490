// Measures a service's small transactions: one business row and one event with an ordering key, from eight connections.
import { randomUUID } from 'node:crypto'
import { createConnection } from 'mysql2/promise'
import * as mysqlDriver from '../../src/client/drivers/mysql2.js'
import * as pgDriver from '../../src/client/drivers/pg.js'
import type { Outbox, OutboxOptions } from '../../src/client/writer/outbox.js'
import type { EngineName } from '../../src/store/shared/engine-name.js'
import { connectPostgres, engineTitles, importReleased, PAYLOAD, RELEASE, startOutboxes } from '../support/outboxes.js'
import { interleave, ratePerSecond, type Result, type Suite, type SuiteContext } from '../support/suite.js'

const CLIENTS = 8
const TARGETS = { postgres: 0.7, mysql: 0.6 } as const

/** The table of the usual articles, with the index that its relay polls. */
const plainOutbox = {
  postgres: `CREATE TABLE plain_outbox (
      id uuid PRIMARY KEY, aggregate_id text, event_type text NOT NULL, payload jsonb NOT NULL,
      created_at timestamptz NOT NULL DEFAULT now(), sent_at timestamptz
    );
    CREATE INDEX ON plain_outbox (created_at) WHERE sent_at IS NULL`,
  mysql: `CREATE TABLE plain_outbox (
      id CHAR(36) PRIMARY KEY, aggregate_id VARCHAR(255), event_type VARCHAR(255) NOT NULL, payload JSON NOT NULL,
      created_at DATETIME(3) NOT NULL DEFAULT NOW(3), sent_at DATETIME(3), KEY (sent_at, created_at)
    )`,
} as const

interface Client {
  query(sql: string, values?: string[]): Promise<unknown>
}

interface Driver {
  createOutbox(options: OutboxOptions): Outbox<Client>
}

export const suite: Suite = async (context) => [...(await measure('postgres', context)), ...(await measure('mysql', context))]

async function measure(engine: EngineName, context: SuiteContext): Promise<readonly Result[]> {
  const { url, query } = await startOutboxes(engine, context)
  await query('CREATE TABLE orders (id bigint PRIMARY KEY, customer varchar(255) NOT NULL)')
  await query(plainOutbox[engine])
  const connect = (): Promise<Client & { end(): Promise<void> }> =>
    engine === 'mysql' ? createConnection(url) : connectPostgres(url)
  const clients = await Promise.all(Array.from({ length: CLIENTS }, connect))
  context.atEnd(() => Promise.all(clients.map((client) => client.end())))

  const insert = (client: Client, into: string, values: string[]): Promise<unknown> =>
    client.query(`INSERT INTO ${into} VALUES (${values.map((_, n) => (engine === 'mysql' ? '?' : `$${n + 1}`)).join()})`, values)
  let orders = 0
  const transactions = (writeEvent: (client: Client, key: string) => Promise<unknown>) => (): Promise<number> => {
    const count = context.size(8000)
    const last = orders + count
    const work = async (client: Client): Promise<void> => {
      while (orders < last) {
        const id = ++orders
        await client.query('BEGIN')
        await insert(client, 'orders', [String(id), 'customer'])
        await writeEvent(client, `order-${id}`)
        await client.query('COMMIT')
      }
    }
    return ratePerSecond(count, () => Promise.all(clients.map(work)))
  }
  const withInsert = (schema: string): (() => Promise<number>) =>
    transactions((client, key) =>
      insert(client, `${schema}.events (event_type, ordering_key, payload)`, ['OrderCreated', key, JSON.stringify(PAYLOAD)]),
    )
  const withWriter = (driver: Driver, schema: string): (() => Promise<number>) => {
    const outbox = driver.createOutbox({ schema })
    return transactions((client, orderingKey) =>
      outbox.write(client, [{ eventType: 'OrderCreated', orderingKey, payload: PAYLOAD }]),
    )
  }

  const rates = await interleave(context, {
    plain: transactions((client, key) =>
      insert(client, 'plain_outbox (id, event_type, aggregate_id, payload)', [
        randomUUID(),
        'OrderCreated',
        key,
        JSON.stringify(PAYLOAD),
      ]),
    ),
    insert: withInsert('outbox'),
    releasedInsert: withInsert('released'),
    writer: withWriter(engine === 'mysql' ? mysqlDriver : pgDriver, 'outbox'),
    released: withWriter(await importReleased<Driver>(`src/drivers/${engine === 'mysql' ? 'mysql2' : 'pg'}.ts`), 'released'),
  })
  const common = { unit: 'transactions/s', baseline: { name: 'a plain outbox table', value: rates.plain } }
  const title = engineTitles[engine]
  return [
    { ...common, measure: `${title}, a service that calls write()`, value: rates.writer, target: { atLeast: TARGETS[engine] } },
    { ...common, measure: `${title}, a service that uses INSERT`, value: rates.insert },
    { ...common, measure: `${title}, write() of ${RELEASE.name}`, value: rates.released },
    { ...common, measure: `${title}, INSERT of ${RELEASE.name}`, value: rates.releasedInsert },
  ]
}
