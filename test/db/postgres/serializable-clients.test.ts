import type pg from 'pg'
import { expect, test } from 'vitest'
import { createInbox, createOutbox } from '../../../src/client/drivers/pg.js'
import { inboxSql } from '../../../src/store/migrate/schema-sql.js'
import { startServiceDatabase } from '../../support/database/service-database.js'

const { db, database } = (await startServiceDatabase()).server
const user = `service_${database}`
const write = (tx: pg.Client, ...keys: string[]): Promise<readonly string[]> =>
  createOutbox().write(
    tx,
    keys.map((idempotencyKey) => ({ eventType: 'A', payload: {}, idempotencyKey })),
    { onDuplicate: 'skip' },
  )

async function begin(): Promise<pg.Client> {
  const client = await db.connect(user)
  await client.query('BEGIN ISOLATION LEVEL SERIALIZABLE')
  return client
}

test('SERIALIZABLE writers that repeat different idempotency keys both commit', async () => {
  const earlier = await begin()
  const [a, b] = await write(earlier, 'a', 'b')
  await earlier.query('COMMIT')

  const [first, second] = [await begin(), await begin()]
  expect(await write(first, 'a')).toEqual([a])
  expect(await write(second, 'b')).toEqual([b])
  expect(new Set(await write(first, 'c', 'c')).size).toBe(1)

  await write(second, 'd')
  expect(await db.query('SELECT id FROM outbox.events FOR UPDATE NOWAIT')).toHaveLength(2)

  await first.query('COMMIT')
  await second.query('COMMIT')
  expect(await db.query('SELECT event_id FROM outbox.queue')).toHaveLength(4)
})

test('find_event_id returns null for an unused idempotency key without leaving rows behind', async () => {
  const snapshot = () => db.query('SELECT id FROM outbox.events UNION ALL SELECT event_id FROM outbox.queue ORDER BY 1')
  const before = await snapshot()

  expect(await db.query(`SELECT outbox.find_event_id('unused') AS id`)).toEqual([{ id: null }])
  expect(await snapshot()).toEqual(before)
})

test('a SERIALIZABLE writer detects a duplicate idempotency key in an older schema without find_event_id', async ({
  onTestFinished,
}) => {
  await db.query('ALTER FUNCTION outbox.find_event_id RENAME TO hidden')
  onTestFinished(async () => {
    await db.query('ALTER FUNCTION outbox.hidden RENAME TO find_event_id')
  })
  const tx = await begin()

  expect(await write(tx, 'e')).toEqual(await write(tx, 'e'))
  await tx.query('ROLLBACK')
})

test('SERIALIZABLE consumers of different events both commit', async () => {
  await db.query(inboxSql({ schema: 'outbox' }))
  await db.query(`GRANT SELECT, INSERT ON outbox.inbox_events TO ${user}`)
  const inbox = createInbox({ consumer: 'stock', database: {} as pg.Pool })
  const transactions = [await begin(), await begin()]
  for (const tx of [...transactions, ...transactions]) {
    await inbox.once(tx, crypto.randomUUID(), () => Promise.resolve())
  }
  for (const tx of transactions) {
    await tx.query('COMMIT')
  }

  expect(await db.query('SELECT event_id FROM outbox.inbox_events')).toHaveLength(4)
})
