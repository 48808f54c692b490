// Installs the trigger from docs/guide/require-an-event.md as a reader would.
import { readFileSync } from 'node:fs'
import type pg from 'pg'
import { schemaSql } from '../../../src/store/migrate/schema-sql.js'
import type { FreshDatabase } from './postgres.js'

export const REQUIRE_EVENT_SQL = readFileSync('examples/sql/require-event.sql', 'utf8')

export interface ShopUsers {
  readonly owner: string
  readonly service: string
}

/**
 * Creates an outbox and the shop's tables, without the trigger. Like Aurora's master user, their owner isn't a
 * superuser. The service has only `outbox_writer` and privileges on the shop's tables.
 */
export async function createShop(database: FreshDatabase): Promise<ShopUsers> {
  const owner = `owner_${database.name}`
  const service = `service_${database.name}`
  await database.query(`
    CREATE ROLE ${owner} LOGIN CREATEROLE;
    CREATE ROLE ${service} LOGIN;
    ALTER DATABASE ${database.name} OWNER TO ${owner}`)

  const client = await database.connect(owner)
  await client.query(schemaSql({ schema: 'outbox' }))
  await client.query(`
    CREATE TABLE orders (id text PRIMARY KEY, status text NOT NULL DEFAULT 'new', note text);
    CREATE TABLE order_lines (order_id text REFERENCES orders ON DELETE CASCADE, status text);
    GRANT SELECT, INSERT, UPDATE, DELETE ON orders, order_lines TO ${service}`)
  await database.query(`GRANT outbox_writer TO ${service}`)
  return { owner, service }
}

/** Runs SQL in one transaction, as a migration tool does. */
export async function runMigration(client: pg.Client, sql: string): Promise<void> {
  await client.query('BEGIN')
  try {
    await client.query(sql)
    await client.query('COMMIT')
  } catch (error) {
    await client.query('ROLLBACK')
    throw error
  }
}
