import { systemClock } from '../../platform/system-clock.js'
import type { PlainSql } from '../server/contract.js'

/** The shop and consumer tables. `received.order_id` isn't unique so that duplicates can be counted. */
const tables = `
  CREATE SCHEMA shop;
  CREATE TABLE shop.orders (id integer PRIMARY KEY, customer integer NOT NULL);
  CREATE TABLE shop.received (place integer PRIMARY KEY, order_id integer NOT NULL);
`
const writerCount = 4
const customersPerWriter = 50
/** Each writer's delay between orders, for a total of up to about 60 orders per second. */
const pauseMs = 60
/** How often to add an order that's rolled back along with its event. */
const rollBackEvery = 20

export interface Shop {
  /** When each order was committed (`performance.now()`), keyed by order ID. */
  readonly written: ReadonlyMap<number, number>
  /** Writes one order and its event; returns the SQL as it was sent. */
  placeOrder(): Promise<string>
  /** Starts placing orders concurrently. */
  open(): void
  /** Stops placing orders and waits for pending writes. Throws if a write failed. */
  close(): Promise<void>
}

/** A service that writes its events with plain SQL. */
export async function createShop(database: PlainSql): Promise<Shop> {
  await database.query(tables)

  const closeController = new AbortController()
  let selling: Promise<unknown> = Promise.resolve()
  const written = new Map<number, number>()
  let lastOrderId = 0

  const write = async (customer: number, end: 'COMMIT' | 'ROLLBACK'): Promise<string> => {
    const id = ++lastOrderId
    const sql = buildOrderSql(id, customer, end)
    await database.query(sql)
    if (end === 'COMMIT') {
      written.set(id, performance.now())
    }
    return sql
  }

  /** Writers don't share customers, so each customer's orders commit in ID order. */
  const sell = async (writer: number): Promise<void> => {
    const { signal } = closeController
    for (let count = 1; !signal.aborted; count++) {
      const customer = 1 + writer * customersPerWriter + Math.floor(Math.random() * customersPerWriter)
      if (count % rollBackEvery === 0) {
        await write(customer, 'ROLLBACK')
      }
      await write(customer, 'COMMIT')
      await systemClock.sleep(pauseMs, signal)
    }
  }

  return {
    written,
    placeOrder: () => write(1, 'COMMIT'),
    open() {
      selling = Promise.all(Array.from({ length: writerCount }, (_, writer) => sell(writer)))
      selling.catch(() => closeController.abort()) // close() rethrows the error.
    },
    async close() {
      closeController.abort()
      await selling
    },
  }
}

function buildOrderSql(id: number, customer: number, end: 'COMMIT' | 'ROLLBACK'): string {
  return [
    'BEGIN;',
    `INSERT INTO shop.orders (id, customer) VALUES (${id}, ${customer});`,
    'INSERT INTO outbox.events (event_type, ordering_key, payload)',
    `  VALUES ('OrderPlaced', 'customer-${customer}', '{"orderId": ${id}, "customer": ${customer}}');`,
    `${end};`,
  ].join('\n')
}
