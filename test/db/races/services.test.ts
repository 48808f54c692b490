import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { ids, startQueueRig, type Session } from '../../support/database/queue-rig.js'
import { drain, sqlStateOf, waitsForLock } from './sessions.js'

const rig = await startQueueRig('services')
const [a, b, c, d] = (await Promise.all(Array.from({ length: 4 }, () => rig.openSession()))) as [
  Session,
  Session,
  Session,
  Session,
]

const routes = [{ eventType: '*', to: 'a' }]

beforeEach(() => rig.clear(['a'], routes))

test("a second writer of a key waits for the first one's commit, so events are delivered in commit order", async () => {
  await a.query('BEGIN')
  const first = await a.write('A', 'k')
  const waiting = b.write('A', 'k')
  await waitsForLock(rig, b)
  expect(await rig.claim('a')).toEqual([])

  // The waiting writer hasn't been assigned a sequence number yet.
  const second = await a.write('A', 'k')
  await a.query('COMMIT')
  const written = [...first, ...second, ...(await waiting)]
  expect(ids(await drain(rig))).toEqual(written)
})

test('an event that commits after later ones were delivered is delivered too', async () => {
  await a.query('BEGIN')
  const early = await a.write('A')
  const later = await b.write('A')
  expect(ids(await drain(rig))).toEqual(later)

  await a.query('COMMIT')
  expect(ids(await drain(rig))).toEqual(early)
})

test('a second writer of a key continues after the first one rolls back', async () => {
  await a.query('BEGIN')
  await a.write('A', 'k')
  const second = b.write('A', 'k')
  await waitsForLock(rig, b)
  await a.query('ROLLBACK')
  const written = await second

  expect(ids(await drain(rig))).toEqual(written)
})

test("a key's events are delivered in commit order after a writer rolls back to a savepoint", async () => {
  await a.query('BEGIN')
  await a.query('SAVEPOINT s')
  await a.write('A', 'k')
  await a.query('ROLLBACK TO s')

  const first = await a.write('A', 'k')
  const second = b.write('A', 'k')
  await waitsForLock(rig, b)
  await a.query('COMMIT')
  const written = [...first, ...(await second)]

  expect(ids(await drain(rig))).toEqual(written)
})

test('when two writers lock two keys in opposite order, one gets a deadlock error and the other commits', async () => {
  await a.query('BEGIN')
  await b.query('BEGIN')
  await a.write('A', 'k1')
  await b.write('A', 'k2')
  const finish = async (session: Session, call: Promise<unknown>) => {
    const sqlState = await sqlStateOf(call)
    await session.query(sqlState === 'ok' ? 'COMMIT' : 'ROLLBACK')
    return sqlState
  }

  expect((await Promise.all([finish(a, a.write('A', 'k2')), finish(b, b.write('A', 'k1'))])).sort()).toEqual([
    '40P01',
    'ok',
  ])
  expect(await drain(rig)).toHaveLength(2)
})

test.runIf(rig.engine === 'postgres')(
  'four concurrent inserts of the same 5,000 ordering keys in different orders do not deadlock',
  async () => {
    // On a busy machine, one of these statements can take longer than the 5 s that the next one would wait.
    await rig.query('ALTER FUNCTION outbox.enqueue SET lock_timeout = 0')
    onTestFinished(() => rig.reset(['a'], routes))
    const sql = (keys: string) =>
      `INSERT INTO outbox.events (event_type, payload, ordering_key) SELECT 'A', '1', 'k' || i FROM ${keys} i`

    await a.query('BEGIN')
    await a.query(sql('generate_series(1, 5000)'))
    const otherWrites = [b, c, d].map((session) => sqlStateOf(session.query(sql('generate_series(5000, 1, -1)'))))
    await waitsForLock(rig, b)
    await a.query('COMMIT')

    expect(await Promise.all(otherWrites)).toEqual(['ok', 'ok', 'ok'])
    expect(await rig.query('SELECT count(*)::int AS events FROM outbox.queue')).toEqual([{ events: 20_000 }])
  },
)

test('a writer times out after waiting 5 s for a key without blocking other keys', async () => {
  if (rig.engine === 'mysql') {
    await b.query('SET innodb_lock_wait_timeout = 5')
  }
  await a.query('BEGIN')
  await a.write('A', 'busy')
  const waiting = sqlStateOf(b.write('A', 'busy'))
  await waitsForLock(rig, b)

  expect(await sqlStateOf(c.write('A', 'other'))).toBe('ok')
  expect(await waiting).toBe('55P03')
  await a.query('ROLLBACK')
})
