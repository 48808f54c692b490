import { randomUUID } from 'node:crypto'
import mysql from 'mysql2/promise'
import pg from 'pg'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import * as onMysql from '../../src/client/drivers/mysql2.js'
import * as onPg from '../../src/client/drivers/pg.js'
import type { SqlDatabase } from '../../src/core/ports/index.js'
import { executeOrPreview } from '../../src/operations/actions/execute.js'
import { blocksBelow, fillInPlaceholders } from '../support/commands/manual-steps.js'
import { installEmptyInbox } from '../support/database/pruning.js'
import { isMysql } from '../support/database/engine.js'
import { delivered, startQueueRig } from '../support/database/queue-rig.js'
import { buildCopySql, readCopySection } from '../support/procedures/event-types.js'

const [query = ''] = blocksBelow('docs/operate/replay.md', '### Find all events that a consumer missed', 'sql')
const [skipSql = ''] = blocksBelow('docs/operate/consumer-failures.md', '## Consumers with another inbox', 'sql')

const rig = await startQueueRig('repair')
const pool = isMysql
  ? mysql.createPool(rig.url)
  : new pg.Pool({ connectionString: rig.url }).on('error', () => undefined)
afterAll(() => pool.end())

const effect = () => Promise.resolve()
const handle = (consumer: string, id: string) =>
  pool instanceof pg.Pool
    ? onPg.createInbox({ consumer, database: pool }).handle(id, effect)
    : onMysql.createInbox({ consumer, database: pool }).handle(id, effect)

beforeAll(async () => {
  await rig.reset(['bus'], [{ eventType: '*', to: 'bus' }])
  await installEmptyInbox(rig.engine, rig)
})

test("the manual's query lists the relevant events missing from a consumer's inbox", async () => {
  const [handled, handledElsewhere, tooOld] = await rig.write('OrderPlaced', null, 3)
  const [missed] = await rig.write('OrderCancelled')
  await rig.write('InvoiceSent')
  await rig.query(`UPDATE outbox.events SET created_at = '2020-01-01' WHERE id = '${tooOld}'`)

  await handle('stock', handled!)
  await handle('billing', handledElsewhere!)

  const rows = await rig.query<{ id: string }>(fillInPlaceholders(query, { date: '2021-01-01' }))
  expect(rows.map(({ id }) => id).sort()).toEqual([handledElsewhere, missed].sort())
})

test('inserting an inbox record as shown in the manual makes one consumer skip an event', async () => {
  const [id = ''] = await rig.write('InvoiceSent')
  await rig.query(fillInPlaceholders(skipSql, { consumer: 'warehouse', 'event id': id }))
  expect([await handle('warehouse', id), await handle('stock', id)]).toMatchObject([
    { handled: false },
    { handled: true },
  ])
})

test("repeating the guide's copy makes the new consumer skip only the moved events that the old one handled", async () => {
  const [handled = '', unhandled = ''] = await rig.write('OrderPaid', null, 2)
  const [otherType = ''] = await rig.write('InvoiceSent')
  await handle('former', handled)
  await handle('former', otherType)
  await handle('bystander', unhandled)

  await rig.query(buildCopySql('OrderPaid'))
  await rig.query(buildCopySql('OrderPaid'))

  expect(await handle('successor', handled)).toMatchObject({ handled: false })
  expect(await handle('successor', unhandled)).toMatchObject({ handled: true })
  expect(await handle('successor', otherType)).toMatchObject({ handled: true })
})

test("a service can write the moved type before the guide's copy commits", async () => {
  const [id = ''] = await rig.write('OrderShipped')
  await handle('former', id)
  const session = pool instanceof pg.Pool ? await pool.connect() : await pool.getConnection()
  const run = (sql: string) => (session as { query(sql: string): Promise<unknown> }).query(sql)
  onTestFinished(async () => {
    await run('ROLLBACK')
    session.release()
  })

  if (rig.engine === 'mysql') {
    await run(/On MySQL, first run `(.*?)`/.exec(readCopySection())![1]!)
  }
  await run('BEGIN')
  await run(buildCopySql('OrderShipped'))

  expect(await rig.write('OrderShipped')).toHaveLength(1)
})

test('a replay without a destination filter reports that it resends events to a shared bus', async () => {
  await rig.query(`UPDATE outbox.destinations SET target = 'shop' WHERE name = 'bus'`)
  const ids = await rig.write('InvoiceSent')
  await rig.settle('bus', await rig.claim('bus'), delivered)
  const execution = { actor: 'ann', reason: 'test', maxRows: 1 }
  const report = await executeOrPreview(
    rig.executor as SqlDatabase,
    'outbox',
    { action: 'replay', filter: { ids } },
    execution,
  )

  expect(report).toMatchObject({ result: { events: 1 }, shared: ['bus'] })
})

test.each([
  { name: "the guide's key", firstHasKey: true, replayHasKey: true, copies: 1 },
  { name: 'no key', firstHasKey: false, replayHasKey: false, copies: 2 },
  { name: 'a key only in the replay', firstHasKey: false, replayHasKey: true, copies: 2 },
])('after --again, two consumers with $name have written $copies of each event', async (row) => {
  const [example = ''] = blocksBelow('docs/operate/replay.md', '## Handlers that write events', 'ts')
  const template = /idempotencyKey = `(.*)`/.exec(example)![1]!
  const id = randomUUID()

  async function invoice(consumer: string, hasKey: boolean, event: { id: string; replayid?: string }): Promise<void> {
    const events = ['book', 'pen'].map((item) => {
      const key = template.replace('billing', consumer).replace('${event.id}', id).replace('${item.id}', item)
      const idempotencyKey = hasKey ? key : undefined
      return { eventType: 'ItemInvoiced', aggregateId: id, orderingKey: consumer + item, payload: {}, idempotencyKey }
    })
    const result = await (pool instanceof pg.Pool
      ? onPg.createInbox({ consumer, database: pool }).handle(event, (tx) => onPg.createOutbox().write(tx, events))
      : onMysql
          .createInbox({ consumer, database: pool })
          .handle(event, (tx) => onMysql.createOutbox().write(tx, events)))
    expect(result.handled).toBe(true)
  }

  for (const consumer of ['billing', 'partner']) {
    await invoice(consumer, row.firstHasKey, { id })
    await invoice(consumer, row.replayHasKey, { id, replayid: randomUUID() })
  }

  const counts = await rig.query(
    `SELECT COUNT(*) AS n FROM outbox.events WHERE aggregate_id = '${id}' GROUP BY ordering_key`,
  )
  expect(counts.map(({ n }) => Number(n))).toEqual(Array(4).fill(row.copies))
})
