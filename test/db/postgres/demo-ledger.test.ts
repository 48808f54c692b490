import { afterAll, expect, it } from 'vitest'
import { listViolatedGuarantees, formatLedger, readLedger } from '../../../src/local/demo/ledger.js'
import { createShop } from '../../../src/local/demo/shop.js'
import { openPostgres } from '../../../src/local/postgres/client.js'
import { schemaSql } from '../../../src/store/migrate/schema-sql.js'
import { freshDatabase } from '../../support/database/postgres.js'

const fresh = await freshDatabase('demo')
const database = await openPostgres(() => fresh.url(), fresh.name)
await fresh.query(schemaSql({ schema: 'outbox' }))
await createShop(database)
afterAll(() => database.close())

const write = (id: number, customer: number) =>
  fresh.query('INSERT INTO shop.orders (id, customer) VALUES ($1, $2)', [id, customer])
const deliver = () =>
  fresh.query(
    "INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts) VALUES (gen_random_uuid(), 'orders', now(), 'delivered', 1)",
  )
let position = 0
const receive = (id: number) =>
  fresh.query('INSERT INTO shop.received (place, order_id) VALUES ($1, $2)', [++position, id])
const read = async () => {
  const tally = await readLedger(database)
  return { tally, broken: listViolatedGuarantees(tally), text: formatLedger(tally) }
}

it("the demo's report detects undelivered, lost, out-of-order and rolled-back orders", async () => {
  expect((await read()).broken).toEqual(['no orders were written'])

  // Order 3 belongs to another customer. Order 1 arrives twice, which is allowed and doesn't count as out of order.
  for (const [id, customer] of [
    [1, 7],
    [2, 7],
    [3, 8],
  ] as const) {
    await write(id, customer)
  }
  for (const id of [3, 1, 2, 1]) {
    await receive(id)
  }
  for (let count = 1; count <= 3; count++) {
    await deliver()
  }
  const good = await read()

  expect(good.tally).toEqual({
    written: 3,
    delivered: 3,
    received: 3,
    lost: 0,
    outOfOrder: 0,
    rolledBack: 0,
    duplicates: 1,
    failed: 0,
  })
  expect(good.broken).toEqual([])
  expect(good.text).toMatch(/^ {2}written +3 .*\n {2}delivered +3 .*\n {2}received +3 /)
  expect(good.text).toMatch(/\nNothing was lost, and each customer's orders were received in order\.$/)

  await write(4, 7)
  expect((await read()).broken).toEqual(['4 events were written, but 3 were delivered', '1 orders were never received'])

  await deliver()
  const lost = await read()
  expect(lost.broken).toEqual(['1 orders were never received'])
  expect(lost.text).toMatch(/\nSomething went wrong: 1 orders were never received\.$/)

  await write(5, 7)
  await deliver()
  await receive(5)
  await receive(4)
  expect((await read()).broken).toEqual(['1 orders were received after a later order from the same customer'])

  await receive(6)
  expect((await read()).broken).toContain('1 orders were received even though they were rolled back')
})
