/**
 * Each migration is applied once, in this order. Never change one that was deployed: add another. The previous version of the
 * functions runs on the new schema during a deployment and after a rollback, so remove nothing that it needs.
 */
export const migrations: Record<string, string[]> = {
  '001-orders': [
    `CREATE TABLE orders (
      id        uuid        PRIMARY KEY,
      sku       text        NOT NULL,
      quantity  integer     NOT NULL,
      placed_at timestamptz NOT NULL DEFAULT now()
    )`,
    'CREATE ROLE shop_orders LOGIN',
    'GRANT SELECT, INSERT ON orders TO shop_orders',
    'GRANT outbox_writer TO shop_orders',
    "ALTER ROLE shop_orders SET statement_timeout = '5s'",
    // The Data API would keep the locks of a function that timed out for three minutes.
    "ALTER ROLE shop_orders SET idle_in_transaction_session_timeout = '30s'",
  ],
  '002-stock': [
    'CREATE TABLE stock (sku text PRIMARY KEY, available integer NOT NULL)',
    "INSERT INTO stock (sku, available) VALUES ('book', 100)",
    'CREATE ROLE shop_stock LOGIN',
    'GRANT SELECT, UPDATE (available) ON stock TO shop_stock',
    "ALTER ROLE shop_stock SET statement_timeout = '5s'",
    "ALTER ROLE shop_stock SET idle_in_transaction_session_timeout = '30s'",
  ],
  '003-inbox': [
    'CREATE SCHEMA IF NOT EXISTS outbox',
    `CREATE TABLE outbox.inbox_events (
      consumer   text        NOT NULL,
      event_id   text        NOT NULL,
      replay_id  text        NOT NULL DEFAULT '',
      handled_at timestamptz NOT NULL DEFAULT now(),
      PRIMARY KEY (consumer, event_id, replay_id)
    )`,
    'CREATE INDEX inbox_events_handled_at ON outbox.inbox_events (consumer, handled_at)',
    'GRANT USAGE ON SCHEMA outbox TO shop_stock',
    'GRANT SELECT, INSERT, DELETE ON outbox.inbox_events TO shop_stock',
  ],
}
