import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { sqlStateOf, waitsForLock } from '../races/sessions.js'
import { collidingKeys, emptyOutbox, unrelatedEvents, writeEvents } from '../../support/database/mysql-writers.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('writer')
await rig.reset(['a'], [{ eventType: '*', to: 'a' }])
const [a, b, bystander] = [await rig.openSession(), await rig.openSession(), await rig.openSession()]
await bystander.query('SET innodb_lock_wait_timeout = 1')

beforeEach(() => emptyOutbox(rig))
afterEach(async () => {
  for (const session of [a, b]) {
    await session.query('ROLLBACK')
    await session.query('SET innodb_lock_wait_timeout = DEFAULT')
  }
})

test("rolling a write back to a savepoint doesn't block other keys under READ COMMITTED", async () => {
  await a.query('SET TRANSACTION ISOLATION LEVEL READ COMMITTED')
  await a.query('BEGIN')
  await a.write('A')
  await a.query('SAVEPOINT s')
  await writeEvents(a, [{ orderingKey: 'undone', idempotencyKey: 'undone' }])
  await a.query('ROLLBACK TO s')

  expect(await sqlStateOf(writeEvents(bystander, unrelatedEvents('order')))).toBe('ok')
})

test.each([
  ['ordinary keys', ['k1', 'k2']],
  ['keys whose hashes collide', collidingKeys],
])('the writer locks %s in a consistent order regardless of input order', async (_, keys) => {
  const events = keys.map((orderingKey) => ({ orderingKey }))
  await writeEvents(a, events)
  await writeEvents(a, [...events].reverse())
  const order = await rig.query('SELECT ordering_key FROM outbox.queue ORDER BY seq')

  expect(order).toHaveLength(4)
  expect(order.slice(2)).toEqual(order.slice(0, 2))
})

test('two writers with the same keys in opposite order do not deadlock', async () => {
  const events = Array.from({ length: 40 }, (_, n) => ({ orderingKey: `k${n}` }))
  for (let round = 0; round < 20; round++) {
    const writes = [writeEvents(a, events), writeEvents(b, [...events].reverse())]
    expect(await Promise.all(writes.map(sqlStateOf))).toEqual(['ok', 'ok'])
  }
})

describe("the session's innodb_lock_wait_timeout", () => {
  const readTimeout = async (): Promise<unknown> =>
    (await a.query('SELECT @@innodb_lock_wait_timeout AS seconds'))[0]?.['seconds']

  test.each([2, 5, 17])('is still %i after writing an event', async (seconds) => {
    await a.query(`SET innodb_lock_wait_timeout = ${seconds}`)
    await a.write('A', 'k')
    expect(await readTimeout()).toBe(seconds)
  })

  test('is unchanged after a deadlock', async () => {
    await a.query('SET innodb_lock_wait_timeout = 17')
    await a.query('BEGIN')
    await b.query('BEGIN')
    await a.write('A', 'k1')
    await b.write('A', 'k2', 50) // InnoDB rolls back the smaller transaction.

    const survivor = sqlStateOf(b.write('A', 'k1'))
    await waitsForLock(rig, b)

    expect([await sqlStateOf(a.write('A', 'k2')), await survivor]).toEqual(['40P01', 'ok'])
    expect(await readTimeout()).toBe(17)
  })
})
