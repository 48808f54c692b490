import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { collidingKeys, unrelatedEvents, writeEvents } from '../../support/database/mysql-writers.js'
import { ids, startQueueRig, type Session } from '../../support/database/queue-rig.js'
import { drain, sqlStateOf, waitsForLock } from './sessions.js'

// Promises 3 and 18: writers wait for each other if they share a key, and only then.

const rig = await startQueueRig('key_locks')
const [first, second] = [await rig.openSession(), await rig.openSession()]
if (rig.engine === 'mysql') {
  await second.query('SET innodb_lock_wait_timeout = 5')
}

beforeEach(async () => {
  await rig.clear(['a'], [{ eventType: '*', to: 'a' }])
  // With these statistics the planner would prefer a table scan.
  await rig.query(rig.engine === 'postgres' ? 'VACUUM ANALYZE outbox.key_locks' : 'ANALYZE TABLE outbox.writer_locks')
})
afterEach(async () => {
  for (const session of [first, second]) {
    await session.query('ROLLBACK')
  }
})

describe.each(['READ UNCOMMITTED', 'READ COMMITTED', 'REPEATABLE READ', 'SERIALIZABLE'])('under %s', (level) => {
  /** Starts a transaction and takes its snapshot. */
  async function begin({ query }: Session): Promise<void> {
    const statements = ['BEGIN', `SET TRANSACTION ISOLATION LEVEL ${level}`]
    for (const sql of rig.engine === 'postgres' ? statements : [...statements].reverse()) {
      await query(sql)
    }
    await query('SELECT 1 FROM outbox.migrations LIMIT 1')
  }

  test("an uncommitted bulk insert doesn't block writers of other ordering keys", async () => {
    await begin(first)
    await writeEvents(first, [...unrelatedEvents('import'), { orderingKey: collidingKeys[0] }])
    expect(
      await sqlStateOf(writeEvents(second, [...unrelatedEvents('order'), { orderingKey: collidingKeys[1] }])),
    ).toBe('ok')
  })

  test('interleaved writers of different keys both commit', async () => {
    for (const session of [first, second]) {
      await begin(session)
    }
    const states: string[] = []
    for (const round of [1, 2, 3]) {
      states.push(await sqlStateOf(first.write('A', `first-${round}`)))
      states.push(await sqlStateOf(second.write('A', `second-${round}`)))
    }
    for (const session of [first, second]) {
      states.push(await sqlStateOf(session.query('COMMIT')))
    }

    expect(new Set(states)).toEqual(new Set(['ok']))
  })

  test('events from concurrent writers with the same key are queued in commit order', async () => {
    for (const session of [first, second]) {
      await begin(session)
    }

    const firstIds = await first.write('A', 'k')
    const waiting = second.write('A', 'k')
    await waitsForLock(rig, second)
    const secondIds = await first.write('A', 'k')

    await first.query('COMMIT')
    const thirdIds = await waiting
    await second.query('COMMIT')

    expect(ids(await drain(rig))).toEqual([...firstIds, ...secondIds, ...thirdIds])
  })
})

test.each(['NULL', 'a,b', '{"\\', ' a '])(
  'a transaction that has written the ordering key %j still locks the key "a" when writing it',
  async (key) => {
    await first.query('BEGIN')
    await first.write('A', key)
    await first.write('A', 'a')
    const waiting = sqlStateOf(second.write('A', 'a'))
    await waitsForLock(rig, second)
    await first.query('COMMIT')

    expect(await waiting).toBe('ok')
  },
)
