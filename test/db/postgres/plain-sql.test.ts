import { readFileSync } from 'node:fs'
import type pg from 'pg'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { count, outboxDatabase, captureSqlState, type Session } from '../../support/database/outbox-sql.js'

/** The first INSERT in the guide to plain SQL. */
const minimalInsert = /^INSERT INTO outbox\.events [^;]+;/m.exec(readFileSync('docs/guide/plain-sql.md', 'utf8'))![0]

const database = await outboxDatabase('plain_sql')
const user = `plain_${database.name}`
let owner: Session
/** A service's user, which only owns its tables and is a member of `outbox_writer`. */
let service: pg.Client

beforeAll(async () => {
  owner = await database.open()
  await database.query(`CREATE ROLE ${user} LOGIN`)
  await database.query(`GRANT outbox_writer TO ${user}`)
  await database.query(`CREATE SCHEMA shop AUTHORIZATION ${user}`)

  service = await database.connect(user)
  await service.query('CREATE TABLE shop.orders (id bigint PRIMARY KEY)')
  afterAll(async () => {
    await service.end()
    await database.query(`DROP OWNED BY ${user}`)
    await database.query(`DROP ROLE ${user}`)
  })
})
beforeEach(async () => {
  await database.query('TRUNCATE outbox.events, outbox.queue, shop.orders')
})

const countRows = async () => ({
  orders: await owner.one<number>('SELECT count(*) FROM shop.orders'),
  events: await count(owner, 'events'),
  queued: await count(owner, 'queue'),
})

describe('a service that writes plain SQL', () => {
  test('can run the minimal INSERT that the guides show', async () => {
    expect(readFileSync('docs/guide/run-as-a-process.md', 'utf8')).toContain(minimalInsert)

    await service.query(minimalInsert)
    const [row] = await database.query('SELECT * FROM outbox.events')
    expect(row).toMatchObject({
      event_type: 'OrderPlaced',
      payload: '{"orderId": "4952b04b-1d02-45ce-b3c3-68ea64b29005", "sku": "book", "quantity": 2}',
      event_version: 1,
      ordering_key: null,
    })
    expect(row?.['id']).toMatch(/^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/)
    expect(await countRows()).toMatchObject({ events: 1, queued: 1 })
  })

  test('can pass plain strings to every column, without casts', async () => {
    const id = '0197f3a2-0000-7000-8000-000000000000'
    await service.query(
      `INSERT INTO outbox.events (id, event_type, event_version, aggregate_type, aggregate_id, ordering_key, destination, headers, payload,
         idempotency_key, available_at) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)`,
      [id, 'A', 2, 'order', '42', 'k', 'queue', '{"tenant":"t1"}', '{"a": 1e2}', 'once', '2030-01-02T03:04:05Z'],
    )

    expect(await database.query('SELECT id, headers, payload, available_at FROM outbox.events')).toEqual([
      { id, headers: '{"tenant":"t1"}', payload: '{"a": 1e2}', available_at: new Date('2030-01-02T03:04:05Z') },
    ])
  })

  test("can skip a duplicate idempotency key and look up the original event's ID", async () => {
    const sql = `INSERT INTO outbox.events (event_type, payload, idempotency_key) VALUES ('A', '{}', $1) ON CONFLICT DO NOTHING RETURNING id`
    const first = await service.query<{ id: string }>(sql, ['payment-7'])
    expect(first.rows).toHaveLength(1)
    expect((await service.query(sql, ['payment-7'])).rows).toEqual([])

    const found = await service.query('SELECT id FROM outbox.events WHERE idempotency_key = $1', ['payment-7'])
    expect(found.rows).toEqual(first.rows)
    expect(await countRows()).toMatchObject({ events: 1, queued: 1 })
  })

  test('gets an error for a duplicate idempotency key without ON CONFLICT', async () => {
    const sql = `INSERT INTO outbox.events (event_type, payload, idempotency_key) VALUES ('A', '{}', 'payment-7')`
    await service.query(sql)
    await expect(service.query(sql)).rejects.toMatchObject({ code: '23505', constraint: 'events_idempotency_key' })
  })

  test.each(['COMMIT', 'ROLLBACK'] as const)(
    'keeps or discards its business row and events together on %s',
    async (end) => {
      await service.query('BEGIN')
      await service.query('INSERT INTO shop.orders (id) VALUES (42)')
      await service.query(minimalInsert)
      await service.query(
        `INSERT INTO outbox.events (event_type, payload, ordering_key) VALUES ('A', '1', 'k'), ('B', '2', 'k')`,
      )
      expect(await countRows()).toEqual({ orders: 0, events: 0, queued: 0 })

      await service.query(end)
      expect(await countRows()).toEqual(
        end === 'COMMIT' ? { orders: 1, events: 3, queued: 3 } : { orders: 0, events: 0, queued: 0 },
      )
    },
  )

  test('rolls back its business row when an event is rejected', async () => {
    await service.query('BEGIN')
    await service.query('INSERT INTO shop.orders (id) VALUES (42)')
    const twiceEncoded = JSON.stringify(JSON.stringify({ orderId: 42 }))
    const insert = service.query(`INSERT INTO outbox.events (event_type, payload) VALUES ('A', $1)`, [twiceEncoded])

    await expect(insert).rejects.toMatchObject({ code: '23514', constraint: 'payload_json_not_string' })
    // PostgreSQL turns the commit into a rollback.
    expect((await service.query('COMMIT')).command).toBe('ROLLBACK')
    expect(await countRows()).toEqual({ orders: 0, events: 0, queued: 0 })
  })

  test('can queue many events in one statement', async () => {
    await service.query(
      `INSERT INTO outbox.events (event_type, payload) SELECT 'Imported', json_build_object('n', n)::text FROM generate_series(1, 1000) n`,
    )
    expect(await countRows()).toMatchObject({ events: 1000, queued: 1000 })
  })
})

/** roles.test.ts covers table and function privileges. */
test.each([
  [
    'read a payload using RETURNING',
    `INSERT INTO outbox.events (event_type, payload) VALUES ('A', '1') RETURNING payload`,
  ],
  ['filter events by payload', `SELECT id FROM outbox.events WHERE payload LIKE '%another%'`],
  ['lock rows', 'SELECT id FROM outbox.events FOR UPDATE'],
  ['lock the table exclusively', 'DO $$ BEGIN LOCK TABLE outbox.events IN ACCESS EXCLUSIVE MODE; END $$'],
  ['disable the trigger', 'ALTER TABLE outbox.events DISABLE TRIGGER enqueue'],
  ['create a table in the schema', 'CREATE TABLE outbox.mine (id integer)'],
  ['switch to the outbox_relay role', 'SET ROLE outbox_relay'],
])("a user with only outbox_writer can't %s", async (_what, sql) => {
  expect(await captureSqlState(service.query(sql))).toBe('42501')
})

test('an INSERT by a user without outbox_writer fails with SQLSTATE 42501', async () => {
  await database.query(`REVOKE outbox_writer FROM ${user}`)
  try {
    expect(await captureSqlState(service.query(minimalInsert))).toBe('42501')
  } finally {
    await database.query(`GRANT outbox_writer TO ${user}`)
  }
})
