import { afterEach, expect, test } from 'vitest'
import { add, emptyOutbox, outboxDatabase, countPagesRead } from '../../support/database/outbox-sql.js'

// MySQL counts neither pages nor the dead rows that a statement steps over, so these tests run only on PostgreSQL.

const database = await outboxDatabase('held_snapshot')
const [relay, holder] = [await database.open(), await database.open()]
await relay.query('ALTER TABLE outbox.queue SET (autovacuum_enabled = off)')

afterEach(async () => {
  await holder.query('ROLLBACK')
  await emptyOutbox(relay)
})

test('during a long-running transaction, a claim that spans fewer keys reads fewer pages', async () => {
  const keys = { key: `'key-' || i % 200` }
  const measureClaimPages = async (pending: number) => {
    await relay.query('DELETE FROM outbox.queue; DELETE FROM outbox.leases')
    await add(relay, pending, keys)
    return countPagesRead(
      relay,
      `SELECT * FROM outbox.claim(gen_random_uuid(), 'r', '{"q": {}}', 0, 200, 700000, 15000, 0)`,
    )
  }

  await measureClaimPages(1)
  await holder.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1')

  // This is too few dead rows for the queue to get floors.
  await add(relay, 4000, keys)
  const oneOfEachKey = await measureClaimPages(200)
  const runsOfFewKeys = await measureClaimPages(1000)

  expect(runsOfFewKeys).toBeLessThan(oneOfEachKey / 2)
})

test("during a long-running transaction, a claim doesn't rescan the dead rows for each event", async () => {
  const deadRows = 4000
  const measureClaimPages = async () => {
    await add(relay, 200)
    const pages = await countPagesRead(
      relay,
      `SELECT * FROM outbox.claim(gen_random_uuid(), 'r', '{"q": {}}', 9, 200, 700000, 30000, 0)`,
    )
    await relay.query('DELETE FROM outbox.queue')
    return pages
  }

  await measureClaimPages()
  const before = await measureClaimPages()
  await holder.query('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1')
  await add(relay, deadRows)
  await relay.query('DELETE FROM outbox.queue')

  // Vacuum can't remove these rows, but the statistics now describe an empty queue.
  await relay.query('VACUUM ANALYZE outbox.queue')

  // Each statement of the claim may step over them once. A join with a scan would do so for each of the 200 events.
  expect(await measureClaimPages()).toBeLessThan(2 * before + 5 * deadRows)
})
