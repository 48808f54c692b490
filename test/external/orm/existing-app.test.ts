// Runs the code in docs/guide/existing-app.md. Roles are shared by a server's databases, so this uses its own servers.
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { PrismaPg } from '@prisma/adapter-pg'
import { afterAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { createInbox, createOutbox, sqsHandler } from '../../../src/client/drivers/prisma.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { usingDatabase } from '../../../src/db/using-database.js'
import { systemClock as clock } from '../../../src/platform/system-clock.js'
import { startPostgres } from '../../../src/local/postgres/server.js'
import { recordTransaction, sqsEvent } from '../../../src/local/testing.js'
import { migrate } from '../../../src/store/migrate/migrator.js'
import { inboxSql } from '../../../src/store/migrate/schema-sql.js'
import { blocksBelow } from '../../support/commands/manual-steps.js'
import { freshDatabase, type FreshDatabase } from '../../support/database/postgres.js'
import { runExample } from '../../support/manual/run-example.js'
import { PrismaClient } from './generated/shop/client.js'

const GUIDE = fileURLToPath(new URL('../../../docs/guide/existing-app.md', import.meta.url))
const TESTING_GUIDE = fileURLToPath(new URL('../../../docs/guide/test-your-service.md', import.meta.url))
const [writerGrants = ''] = blocksBelow(GUIDE, '## Create roles in your migrations', 'sql')
const [inboxGrants = ''] = blocksBelow(GUIDE, '## Add the inbox', 'sql')
const [writerCode = '', consumerCode = ''] = blocksBelow(GUIDE, '## Write and consume events', 'ts')
const [, mockTest = ''] = blocksBelow(TESTING_GUIDE, '## Unit tests without a database', 'ts')

const APP_TABLES = `
  CREATE TABLE orders (id integer PRIMARY KEY, sku text NOT NULL);
  CREATE TABLE stock (sku text PRIMARY KEY, reserved integer NOT NULL);
  CREATE TABLE holds (id integer PRIMARY KEY, sku text NOT NULL);
  INSERT INTO stock VALUES ('book', 0), ('pen', 0);
  GRANT SELECT, INSERT ON orders TO shop_orders;
  GRANT SELECT, UPDATE ON stock TO shop_stock;
  GRANT SELECT, INSERT ON holds TO shop_stock;`

async function applyMigration(database: FreshDatabase): Promise<void> {
  const master = await database.connect('master')
  await master.query(APP_TABLES)
  await master.query(writerGrants + inboxSql({ schema: 'outbox' }) + inboxGrants)
}

async function installOutbox(database: FreshDatabase): Promise<void> {
  const options = { schema: 'outbox', clock, deadline: deadlineAfter(clock, 60_000) }
  await usingDatabase({ kind: 'direct', url: database.url('master') }, (master) => migrate(master, options))
}

async function connect(url: string, options: object = {}): Promise<PrismaClient> {
  const prisma = new PrismaClient({ adapter: new PrismaPg({ connectionString: url }), ...options })
  onTestFinished(() => prisma.$disconnect())
  return prisma
}

async function loadWriter(prisma: unknown) {
  const placeOrder = await runExample(writerCode.replace('export ', 'return '), { createOutbox, prisma })
  return placeOrder as (order: object) => Promise<void>
}

describe.each([
  ['before', [applyMigration, installOutbox]],
  ['after', [installOutbox, applyMigration]],
])("if the guide's migration runs %s the outbox's", async (_, steps) => {
  const server = await startPostgres()
  afterAll(() => server.stop())
  const shadow = await freshDatabase('shadow', server.url())
  // As on Aurora, the master user isn't a superuser.
  await shadow.query(`CREATE USER master CREATEROLE; CREATE USER shop_orders; CREATE USER shop_stock;
    ALTER DATABASE ${shadow.name} OWNER TO master`)
  const database = await freshDatabase('shop', server.url(), 'OWNER master')
  for (const step of steps) {
    await step(database)
  }

  test('restricted users can write an event and consume it once', async () => {
    const placeOrder = await loadWriter(await connect(database.url('shop_orders')))
    const prisma = await connect(database.url('shop_stock'))
    const handler = (await runExample(consumerCode, { createInbox, sqsHandler, prisma })) as ReturnType<
      typeof sqsHandler
    >

    await placeOrder({ id: 42, sku: 'book' })
    const events = await database.query<{ eventType: string; payload: object }>(
      'SELECT event_type AS "eventType", CAST(payload AS json) AS payload FROM outbox.events',
    )
    const batch = sqsEvent(events)

    expect(await handler(batch)).toEqual({ batchItemFailures: [] })
    expect(await handler(batch)).toEqual({ batchItemFailures: [] })
    expect(await prisma.stock.findMany({ where: { sku: 'book' } })).toEqual([{ sku: 'book', reserved: 1 }])
  })

  test('it also applies to a second, empty database', async () => {
    await applyMigration(shadow)

    const consumer = await shadow.connect('shop_stock')
    expect(await consumer.query('SELECT FROM outbox.inbox_events')).toMatchObject({ rowCount: 0 })
  })

  test("a nested write that waits for a lock beyond Prisma's transaction timeout is applied once", async () => {
    const prisma = await connect(database.url('shop_stock'), { transactionOptions: { timeout: 200 } })
    const inbox = createInbox({ consumer: 'slow', database: prisma })
    const data = { reserved: { increment: 1 }, holds: { create: { id: 1 } } }
    const deliver = () => inbox.handle('nested', (tx) => tx.stock.update({ where: { sku: 'pen' }, data }))
    const rival = await database.connect('master')
    await rival.query('BEGIN; SELECT FROM stock FOR UPDATE')

    const [first] = await Promise.all([deliver(), sleep(1_000).then(() => rival.query('ROLLBACK'))])
    const second = await deliver()

    expect(first.handled).toBe(true)
    expect(second.handled).toBe(false)
    expect(await prisma.stock.findUnique({ where: { sku: 'pen' }, include: { holds: true } })).toEqual({
      sku: 'pen',
      reserved: 1,
      holds: [{ id: 1, sku: 'pen' }],
    })
  })
})

test('a mocked client works only in recordTransaction, which the error names', async () => {
  const prisma = { $transaction: vi.fn() }
  const placeOrder = await loadWriter(prisma)

  await runExample(mockTest, { expect, vi, recordTransaction, prisma, placeOrder })

  await expect(placeOrder({ id: 43, sku: 'pen' })).rejects.toThrow('use recordTransaction')
})
