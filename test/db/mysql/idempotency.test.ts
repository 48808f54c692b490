import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { sqlStateOf, waitsForLock } from '../races/sessions.js'
import { emptyOutbox, unrelatedEvents, writeEvents } from '../../support/database/mysql-writers.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('idempotency')
await rig.reset(['a'], [{ eventType: '*', to: 'a' }])
const [a, b, bystander] = [await rig.openSession(), await rig.openSession(), await rig.openSession()]
await bystander.query('SET innodb_lock_wait_timeout = 1')

const payment = { idempotencyKey: 'payment-7' }
const plainInsert = `INSERT INTO outbox.events (event_type, payload, idempotency_key) VALUES ('A', '{}', 'payment-7')`
const writeUnrelated = (): Promise<string> =>
  sqlStateOf(writeEvents(bystander, [...unrelatedEvents('order'), { idempotencyKey: 'payment-8' }]))

beforeEach(() => emptyOutbox(rig))
afterEach(() => Promise.all([a.query('ROLLBACK'), b.query('ROLLBACK')]))

describe.each(['READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'])('under %s', (isolation) => {
  // The transaction takes its snapshot before the first event with the key is written.
  beforeEach(async () => {
    await a.query(`SET TRANSACTION ISOLATION LEVEL ${isolation}`)
    await a.query('BEGIN')
    await a.write('A')
  })

  test("writing a duplicate idempotency key returns the first event's ID without blocking other writers", async () => {
    const first = await writeEvents(b, [payment])
    expect(await writeEvents(a, [payment])).toEqual(first)
    expect(await writeUnrelated()).toBe('ok')
  })

  test('a plain INSERT of a duplicate idempotency key fails without blocking other writers', async () => {
    await b.query(plainInsert)
    expect(await sqlStateOf(a.query(plainInsert))).toBe('ER_DUP_ENTRY')
    expect(await writeUnrelated()).toBe('ok')
  })
})

test('a write waits for an open transaction with the same idempotency key without blocking other writers', async () => {
  await a.query('BEGIN')
  const first = await writeEvents(a, [payment])
  const repeat = writeEvents(b, [payment])
  await waitsForLock(rig, b)
  expect(await writeUnrelated()).toBe('ok')

  await a.query('COMMIT')
  expect(await repeat).toEqual(first)
})

test('only the first event is stored if two events in one write share an idempotency key', async () => {
  for (const keys of [
    ['k1', 'k2'],
    ['k2', 'k1'],
  ]) {
    const [id, repeatId] = await writeEvents(
      a,
      keys.map((orderingKey) => ({ orderingKey, idempotencyKey: keys.join() })),
    )
    expect(repeatId).toBe(id)
    expect(await rig.query('SELECT ordering_key FROM outbox.events WHERE id = $1', [id])).toEqual([
      { ordering_key: keys[0] },
    ])
  }
})

test('an idempotency key can be reused after its event is deleted', async () => {
  const [first] = await writeEvents(a, [payment])
  await rig.query('DELETE FROM outbox.events')
  const [second] = await writeEvents(a, [payment])

  expect(second).not.toBe(first)
  expect(await rig.query('SELECT id FROM outbox.events')).toEqual([{ id: second }])
})

test('a duplicate idempotency key is detected even if its writer_locks row is missing', async () => {
  const first = await writeEvents(a, [payment])
  await rig.query('DELETE FROM outbox.writer_locks')
  expect(await writeEvents(a, [payment])).toEqual(first)
})

test.each(['this', 'another'])(
  "a write returns the new event's ID if its idempotency key is deleted after its snapshot and reused by %s transaction",
  async (who) => {
    await writeEvents(b, [payment])
    await a.query('START TRANSACTION WITH CONSISTENT SNAPSHOT')
    for (const table of ['events', 'writer_locks']) {
      await rig.query(`DELETE FROM outbox.${table}`)
    }
    if (who === 'another') {
      await writeEvents(b, [payment])
    }
    const [id] = await writeEvents(a, [payment])
    await a.query('COMMIT')

    expect(await rig.query('SELECT id FROM outbox.events')).toEqual([{ id }])
    expect(await rig.query('SELECT event_id FROM outbox.queue')).toHaveLength(2)
  },
)

test("concurrent writes of a duplicate idempotency key don't deadlock", async () => {
  const c = await rig.openSession()
  const first = await writeEvents(a, [payment])

  await a.query('BEGIN')
  await writeEvents(a, [payment])
  const repeats = Promise.all([writeEvents(b, [payment]), writeEvents(c, [payment])])
  await waitsForLock(rig, b)
  await waitsForLock(rig, c)
  await a.query('COMMIT')

  expect(await repeats).toEqual([first, first])
})

test("an uncommitted write with optimizer_switch subquery_to_derived=on doesn't block other writers", async () => {
  const session = await rig.openSession()
  await session.query(`SET optimizer_switch = 'subquery_to_derived=on'`)
  await session.query('BEGIN')
  await writeEvents(session, [payment])

  expect(await writeUnrelated().finally(() => session.query('ROLLBACK'))).toBe('ok')
})
