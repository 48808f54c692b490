import { afterEach, beforeEach, expect, test } from 'vitest'
import { mysqlRoutines } from '../../../src/store/shared/generated.js'
import { drain, sqlStateOf } from '../races/sessions.js'
import { emptyOutbox, unrelatedEvents, writeEvents } from '../../support/database/mysql-writers.js'
import { cleanUpOnce, startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('cleanup')
await rig.reset(['a'], [{ eventType: '*', to: 'a' }])
const [service, cleaner, bystander] = [await rig.openSession(), await rig.openSession(), await rig.openSession()]
for (const session of [cleaner, bystander]) {
  await session.query('SET innodb_lock_wait_timeout = 1')
}

const readLockKeys = async (): Promise<string[]> =>
  (await rig.query<{ lock_key: string }>('SELECT DISTINCT lock_key FROM outbox.writer_locks ORDER BY 1')).map(
    (row) => row.lock_key,
  )
const cleanUp = (): Promise<number> => cleanUpOnce(cleaner.store, 60, 100)

beforeEach(async () => {
  await emptyOutbox(rig)
  await writeEvents(
    service,
    [1, 2, 3].map((n) => ({ orderingKey: `k${n}`, idempotencyKey: `ï${n}` })),
  )
  await drain(rig)
  await rig.query('UPDATE outbox.receipts SET at = at - INTERVAL 1 DAY')
})
afterEach(() => Promise.all([service.query('ROLLBACK'), cleaner.query('ROLLBACK')]))

test("cleanup deletes a key's writer_locks row along with the key's last event", async () => {
  await service.write('A', 'k2')
  expect(await cleanUp()).toBe(3)
  expect(await readLockKeys()).toEqual(['k2'])
})

test('cleanup deletes a writer_locks row only after the writer releases it', async () => {
  await service.query('BEGIN')
  await service.write('A', 'k1')
  expect(await cleanUp()).toBe(3)
  expect(await readLockKeys()).toEqual(['k1'])

  await service.query('ROLLBACK')
  await cleanUp()
  expect(await readLockKeys()).toEqual([])
})

test("cleanup doesn't block writers with gap locks if an event's writer_locks row is missing", async () => {
  await rig.query(`UPDATE outbox.events SET ordering_key = CONCAT('missing ', ordering_key)`)
  // This trigger holds the pruning transaction open for as long as the service has the named lock.
  await rig.query(`CREATE TRIGGER outbox.hold AFTER DELETE ON outbox.writer_locks FOR EACH ROW DO GET_LOCK('hold', 30)`)
  await service.query(`DO GET_LOCK('hold', 0)`)

  const cleaning = cleanUp()
  await expect
    .poll(() => rig.query(`SELECT 1 FROM information_schema.processlist WHERE state = 'User lock'`))
    .toHaveLength(1)
  const outcome = await sqlStateOf(writeEvents(bystander, unrelatedEvents('order')))

  await service.query(`DO RELEASE_LOCK('hold')`)
  await cleaning
  await rig.query('DROP TRIGGER outbox.hold')

  expect(outcome).toBe('ok')
})

test('cleanup deletes writer_locks rows left by an older release', async () => {
  await writeEvents(service, [{ orderingKey: 'kept', idempotencyKey: 'kept too' }])
  // The cleanup of 0.1.0 knows only these two tables.
  await rig.query('DELETE FROM outbox.events WHERE id IN (SELECT event_id FROM outbox.receipts)')
  await rig.query('DELETE FROM outbox.receipts')

  expect(await readLockKeys()).toHaveLength(8)
  expect(await cleanUp()).toBe(0)
  expect(await readLockKeys()).toEqual(['kept', 'kept too'])
})

test("repeating an idempotency key after cleanup deletes its writer_locks row doesn't block unrelated writers", async () => {
  // Until InnoDB has purged the deleted key, reusing it locks the gap to its neighbor.
  await writeEvents(service, [{ idempotencyKey: 'ï0' }])
  await cleaner.query(`CALL outbox.${mysqlRoutines.prune_locks}(60, 100, NULL)`)
  await service.query('BEGIN')
  await writeEvents(service, [{ idempotencyKey: 'ï2' }])

  expect(await sqlStateOf(writeEvents(bystander, unrelatedEvents('order')))).toBe('ok')
  expect(await cleanUp()).toBe(3)
})

test.each([
  [
    'events',
    `INSERT INTO outbox.events (id, event_type, payload) VALUES (CONCAT(REPEAT('f', 8), SUBSTRING(UUID(), 9)), 'A', '{}')`,
  ],
  // With a Debezium destination, services write receipts too.
  [
    'receipts',
    `INSERT INTO outbox.receipts (event_id, destination, at, outcome, attempts) VALUES (REPEAT('f', 36), 'a', NOW(), 'delivered', 1)`,
  ],
])(
  "cleanup doesn't block INSERTs into outbox.%s while removing the delivery records of a deleted event",
  async (_table, insert) => {
    // A nonexistent ID simulates an event that was pruned and then purged by InnoDB.
    await rig.query(
      `UPDATE outbox.receipts SET event_id = 'fffffffe-0000-7000-8000-000000000000' WHERE ordering_key = 'k1'`,
    )
    // Nothing is pruned inside a transaction, and an event is kept while its idempotency key has a lock row.
    await rig.query('DELETE FROM outbox.writer_locks')
    await cleaner.query('BEGIN')

    expect(await cleanUp()).toBe(3)
    expect(await sqlStateOf(bystander.query(insert))).toBe('ok')
    expect(await cleaner.query('SELECT 1 FROM outbox.receipts WHERE seq IS NOT NULL')).toEqual([])
  },
)

test('cleanup keeps an event until a transaction that repeats its idempotency key commits', async () => {
  await service.query('BEGIN')
  await writeEvents(service, [{ idempotencyKey: 'ï2' }])
  expect([await cleanUp(), await cleanUp()]).toEqual([2, 0])

  await service.query('COMMIT')
  expect(await cleanUp()).toBe(1)
  expect(await rig.query('SELECT id FROM outbox.events UNION ALL SELECT event_id FROM outbox.receipts')).toEqual([])
  expect(await readLockKeys()).toEqual([])
})
