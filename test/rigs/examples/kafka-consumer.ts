import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import pg from 'pg'
import { withTools } from '../../../scripts/support/cleanup.js'
import { startLocalStack } from '../../../src/local/stack.js'
import { startKafka } from '../../support/destinations/kafka.js'

/** Runs a consumer of the `orders` topic until `signal` aborts. */
export type KafkaConsumer = (databaseUrl: URL, bootstrapServers: string, signal: AbortSignal) => Promise<void>

/**
 * Checks that a consumer counts an order once, although the relay delivers it to real Kafka twice.
 *
 * @param schema - creates the table `customers` and the user `shop`
 */
export async function checkKafkaConsumer(
  schema: readonly string[],
  customer: string,
  consume: KafkaConsumer,
): Promise<void> {
  await withTools('examples', async (tools) => {
    const kafka = await startKafka()
    tools.atEnd(() => kafka.stop())
    await kafka.createTopic('orders', { partitions: 1 })

    const topic = { type: 'kafka', bootstrapServers: kafka.bootstrapServers, topic: 'orders' } as const
    const config = { destinations: { first: topic, copy: topic }, routes: [{ eventType: '*', to: ['first', 'copy'] }] }
    const stack = await startLocalStack({ port: 0, relays: 0, config })
    tools.atEnd(() => stack.stop())

    const database = new pg.Pool({ connectionString: stack.description.databaseUrl })
    tools.atEnd(() => database.end())
    for (const sql of schema) {
      await database.query(sql)
    }

    // The last order shows that the consumer has read both copies of the first.
    for (const name of [customer, 'last']) {
      await database.query('INSERT INTO customers (name) VALUES ($1)', [name])
      await database.query(`INSERT INTO outbox.events (event_type, payload) VALUES ('OrderCreated', $1)`, [
        { customer: name },
      ])
      for (let pass = 0; (await database.query('SELECT FROM outbox.queue')).rowCount !== 0; pass++) {
        assert(pass < 100, 'the relay delivers to Kafka')
        await stack.invoke('relay')
      }
    }
    assert((await kafka.read('orders')).length >= 4, 'each event arrives twice')

    const countOrders = async (name: string): Promise<number | undefined> =>
      (await database.query<{ orders: number }>('SELECT orders FROM customers WHERE name = $1', [name])).rows[0]?.orders
    const url = Object.assign(new URL(stack.description.databaseUrl), { username: 'shop', password: 'any', search: '' })

    const stop = new AbortController()
    const ended = consume(url, kafka.bootstrapServers, stop.signal).then(() => assert.fail('the consumer has ended'))
    tools.atEnd(() => {
      stop.abort()
      return ended
    })

    do {
      await Promise.race([ended, sleep(500)])
    } while ((await countOrders('last')) === 0)
    assert.equal(await countOrders(customer), 1, 'a copy has no second effect')
  })
}
