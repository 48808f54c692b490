import { randomUUID } from 'node:crypto'
import { beforeEach, describe, expect, test } from 'vitest'
import type { Outcome } from '../../../src/core/model/outcome.js'
import { repairPage } from '../../../src/store/monitor/doctor.js'
import { setPaused } from '../../../src/store/actions/pause.js'
import {
  cleanUpOnce,
  retryAfter,
  delivered,
  failed,
  ids,
  startQueueRig,
  type Session,
} from '../../support/database/queue-rig.js'
import { drain, sqlStateOf, waitsForLock } from './sessions.js'

const rig = await startQueueRig('operators')
const [a, b, c] = [await rig.openSession(), await rig.openSession(), await rig.openSession()]
const { write, query } = rig

beforeEach(() =>
  rig.clear(
    ['a', 'b'],
    [
      { eventType: 'B', to: 'b' },
      { eventType: '*', to: 'a' },
    ],
  ),
)

const writeFailedEvents = async (count: number) => {
  const eventIds = await write('A', null, count)
  await rig.settle('a', await rig.claim('a'), failed)
  return eventIds
}
const replay = (session: Session, filter: object) => session.act('replay', filter)

describe('operator actions under concurrency', () => {
  test.each(['redrive', 'discard', 'release'])(
    "%s preserves order by waiting for a relay's uncommitted settlement at the same destination",
    async (action) => {
      const [first, ...laterIds] = await write('A', 'k', 3)
      const claimedEvents = await rig.claim('a')
      await rig.settle('a', claimedEvents.slice(0, 1), failed)
      await rig.settle('a', claimedEvents.slice(1), { kind: 'unsent' })

      const [other] = await write('A')
      const leasedEvents = await a.claim('a')
      expect(ids(leasedEvents)).toEqual([other])

      await a.query('BEGIN')
      await a.settle('a', leasedEvents, delivered)
      const acting = b.act(action, { status: 'failed' })
      await waitsForLock(rig, b)
      await a.query('COMMIT')

      expect(await acting).toBe(1)
      expect(ids(await drain(rig))).toEqual([...(action === 'redrive' ? [first] : []), ...laterIds])
    },
  )

  test('discard skips failed events that are redriven while it is waiting for a lock', async () => {
    const eventIds = await writeFailedEvents(3)
    await a.query('BEGIN')
    expect(await a.act('redrive', { ids: eventIds.slice(0, 2) })).toBe(2)

    const discarding = b.act('discard', { status: 'failed' })
    await waitsForLock(rig, b)
    await a.query('COMMIT')
    expect(await discarding).toBe(1)
    expect(ids(await drain(rig))).toEqual(eventIds.slice(0, 2))
  })

  /** Runs an action that chooses its events before `change` commits, and gets its locks afterwards. */
  const actAfter = async (change: () => Promise<unknown>, action: string, filter: object): Promise<number> => {
    await a.query('BEGIN')
    await change()
    const acting = b.act(action, filter)
    await waitsForLock(rig, b)
    await a.query('COMMIT')
    return acting
  }

  test.each(['acknowledge', 'release'])(
    "%s doesn't count an event that another operator handled concurrently",
    async (action) => {
      await write('A', 'k')
      await rig.settle('a', await rig.claim('a'), failed)

      expect(await actAfter(() => a.act(action, {}), action, {})).toBe(0)
      expect(await query('SELECT action FROM outbox.audit')).toEqual([{ action }])
    },
  )

  test.each([
    ['filter by error code', { errorCode: 'X' }, 0],
    ['filter by status', { status: 'pending' }, 0],
    ['filter by time', { untilMs: Date.now() - 3_600_000 }, 0],
    ['filter by event type', { eventType: 'A' }, 1],
  ])(
    'discard rechecks its %s if an event fails while the discard is waiting for a lock',
    async (_, filter, discarded) => {
      await write('A')
      await rig.settle('a', await rig.claim('a'), retryAfter(0))
      await query(`UPDATE outbox.queue SET due_at = due_at - ${rig.dialect.ms(86_400_000)}`)
      const failAgain = async () => a.settle('a', await a.claim('a'), { ...failed, errorCode: 'Y' } as Outcome)

      expect(await actAfter(failAgain, 'discard', filter)).toBe(discarded)
    },
  )

  test('send changes no events if the destination is paused while the send is waiting for a lock', async () => {
    await write('A', null, 1, { inMs: 60_000 })
    const pause = { action: 'pause', destination: 'a', actor: 'test', reason: 'test', request: randomUUID() } as const
    expect(await actAfter(() => setPaused(a.executor, 'outbox', pause), 'send', {})).toBe(0)
  })

  test("reroute doesn't count events that are concurrently discarded from an unconfigured destination", async () => {
    await write('A', null, 3, { destination: 'misspelled' })
    expect(await actAfter(() => a.act('discard', {}), 'reroute', { to: 'b' })).toBe(0)
  })

  test('discard skips events that a relay claims while the discard is waiting for a lock', async () => {
    const eventIds = await write('A', null, 3)
    await a.query('BEGIN')
    const leasedEvents = await a.claim('a', { maxRows: 2 })
    const discarding = b.act('discard', {})
    await waitsForLock(rig, b)
    await a.query('COMMIT')

    expect(await discarding).toBe(1)
    expect(await a.settle('a', leasedEvents, delivered)).toEqual([])
    expect(ids(leasedEvents)).toEqual(eventIds.slice(0, 2))
  })

  test("reroute skips a key if a relay claims the key's first event while the reroute is waiting for a lock", async () => {
    await write('A', 'k', 3)
    const other = await write('A', 'other')

    await a.query('BEGIN')
    await a.claim('a', { maxRows: 1 })
    const rerouting = b.act('reroute', { to: 'b' })
    await waitsForLock(rig, b)
    await a.query('COMMIT')

    expect(await rerouting).toBe(1)
    expect(ids(await drain(rig, 'b'))).toEqual(other)
  })

  test("reroute preserves order if a key's first event fails while the reroute is waiting for a lock", async () => {
    const eventIds = await write('A', 'k', 3)
    await a.query('BEGIN')
    await a.settle('a', await a.claim('a', { maxRows: 1 }), failed)

    const rerouting = b.act('reroute', { to: 'b' })
    await waitsForLock(rig, b)
    await a.query('COMMIT')
    await rerouting

    const first = await drain(rig, 'b')
    await b.act('reroute', { to: 'b' })

    expect(ids([...first, ...(await drain(rig, 'b'))])).toEqual(eventIds)
  })

  describe('a reroute without a destination filter', () => {
    beforeEach(() => rig.configure(['a', 'b', 'c'], [{ eventType: 'Both', to: ['a', 'b'] }]))

    test.each([
      ['another reroute', 'to a new source'],
      ['another reroute', 'to one of its sources'],
      ['a new route', 'to a new source'],
      ['a new route', 'to one of its sources'],
    ])(
      'preserves order if %s moves an event %s while the unfiltered reroute is waiting for a lock',
      async (mover, where) => {
        const origin = mover === 'a new route' ? {} : { destination: 'a' }
        const eventIds: string[] = []
        for (const type of ['Stays', 'Moved', 'Stays']) {
          eventIds.push(...(await write(type, 'k', 1, origin)))
        }
        await write('Moved', null, 1, origin)

        const unaffected = [
          eventIds[0],
          ...(await write('Stays', null, 1, origin)),
          ...(await write('Stays', 'other', 1, origin)),
        ]
        if (where === 'to one of its sources') {
          await write('Stays', null, 1, { destination: 'b' })
        }
        await rig.configure(['a', 'b', 'c'], [{ eventType: 'Moved', to: 'b' }])
        const move = () => (mover === 'a new route' ? a.claim('c') : a.act('reroute', { eventType: 'Moved', to: 'b' }))

        await actAfter(move, 'reroute', { to: 'c' })
        const first = ids(await drain(rig, 'c'))
        expect(first).toEqual(expect.arrayContaining(unaffected))
        await b.act('reroute', { to: 'c' })
        expect([...first, ...ids(await drain(rig, 'c'))].filter((id) => eventIds.includes(id))).toEqual(eventIds)
      },
    )

    test("moves a key's remaining events if the first is concurrently delivered to one destination", async () => {
      await write('Both', 'k', 2)
      const deliver = async () => a.settle('a', await a.claim('a', { maxRows: 1 }), delivered)
      expect(await actAfter(deliver, 'reroute', { to: 'c' })).toBe(3)
    })

    test('moves events that match the time filter at only one of their two destinations', async () => {
      await write('Both', 'k', 2)
      await query(`UPDATE outbox.queue SET due_at = due_at - ${rig.dialect.ms(86_400_000)} WHERE destination = 'a'`)
      expect(await rig.act('reroute', { untilMs: Date.now() - 3_600_000, to: 'c' })).toBe(2)
    })

    test("moves a key's pending events if its first event failed at one destination and reached another", async () => {
      await write('Both', 'k', 3)
      await rig.settle('a', await rig.claim('a', { maxRows: 1 }), failed)
      const deliver = async () => a.settle('b', await a.claim('b', { maxRows: 1 }), delivered)

      expect(await actAfter(deliver, 'reroute', { status: 'pending', to: 'c' })).toBe(4)
    })

    test("fills each batch even if maxRows splits one event's destinations across batches", async () => {
      await rig.configure(['a', 'b', 'c', 'd', 'e'], [{ eventType: 'All', to: ['a', 'b', 'd', 'e'] }])
      // The order of rows that share a seq can depend on the events' random ids.
      for (let round = 0; round < 8; round++) {
        await write('All', 'k', 6)
        for (let batch = 0; batch < 8; batch++) {
          expect(await rig.act('reroute', { to: 'c' }, { maxRows: 3 })).toBe(3)
        }
      }
    })
  })

  test('send does not wait for an uncommitted send at another destination', async () => {
    await write('A', null, 1, { inMs: 60_000 })
    await write('B', null, 1, { inMs: 60_000 })

    await a.query('BEGIN')

    expect(await a.act('send', { destination: 'a' })).toBe(1)
    expect(await b.act('send', { destination: 'b' })).toBe(1)
    await a.query('COMMIT')
  })

  test('two reroutes in opposite directions do not deadlock', async () => {
    for (let round = 0; round < 20; round++) {
      await write('A', null, 5)
      await write('B', null, 5)
      const actions = [
        a.act('reroute', { eventType: 'A', to: 'b' }),
        b.act('reroute', { eventType: 'B', to: 'a' }),
        c.act('send', {}),
      ]

      expect(await Promise.all(actions.map(sqlStateOf))).toEqual(['ok', 'ok', 'ok'])
    }
  })

  test('reroute does not deadlock with a claim that routes the same key to the same destination', async () => {
    await write('A')
    await write('B', 'k', 1, { destination: 'misspelled' })
    await rig.configure(['a', 'b'], [])
    await write('B', 'k')
    await rig.configure(['a', 'b'], [{ eventType: 'B', to: 'b' }])

    // On PostgreSQL, both delete this floor.
    if (rig.engine === 'postgres') {
      await query(`INSERT INTO outbox.key_floors VALUES ('b', 'k', 0)`)
    }
    await c.query('BEGIN')
    await c.query(`SELECT 1 FROM outbox.destinations WHERE name = 'a' FOR UPDATE`)
    const claiming = sqlStateOf(a.claim(['a', 'b']))
    await waitsForLock(rig, a)
    const rerouting = sqlStateOf(b.act('reroute', { destination: 'misspelled', to: 'b' }))

    // On MySQL, a claim acquires all its locks before routing events.
    await (rig.engine === 'postgres' ? waitsForLock(rig, b) : rerouting)
    await c.query('COMMIT')

    expect([await claiming, await rerouting]).toEqual(['ok', 'ok'])
  })
})

describe('replay and cleanup', () => {
  /** Creates 30 events delivered ten days ago. */
  const createOldDeliveries = async () => {
    await write('A', 'k', 30)
    const eventIds = ids(await drain(rig))
    await query(`UPDATE outbox.receipts SET at = at - ${rig.dialect.ms(864_000_000)}`)
    return eventIds
  }

  test("a replay preserves the order of a key's events that were delivered in the same batch", async () => {
    const eventIds = await createOldDeliveries()
    expect(await replay(a, { to: 'b' })).toBe(30)
    expect(ids(await drain(rig, 'b'))).toEqual(eventIds)
  })

  test("cleanup doesn't delete events selected by an uncommitted replay", async () => {
    await createOldDeliveries()
    await b.query('BEGIN')
    expect(await replay(b, {})).toBe(30)

    const cleaning = cleanUpOnce(a.store, 60, 100)
    // PostgreSQL skips the locked events, while MySQL waits for the replay.
    await (rig.engine === 'postgres' ? cleaning : waitsForLock(rig, a))
    await b.query('COMMIT')
    expect(await cleaning).toBe(0)
    expect((await drain(rig)).map(({ eventType }) => eventType)).toEqual(Array.from({ length: 30 }, () => 'A'))
  })

  test('a replay skips events deleted by a concurrent cleanup', async () => {
    await createOldDeliveries()
    await b.query('BEGIN')
    expect(await cleanUpOnce(b.store, 60, 100)).toBe(30)

    const replaying = replay(a, {})
    await waitsForLock(rig, a)
    await b.query('COMMIT')
    expect(await replaying).toBe(0)
    expect(await query('SELECT 1 FROM outbox.queue')).toEqual([])
  })

  test.each([
    ['COMMIT', 0],
    ['ROLLBACK', 30],
  ])("a second replay waits for the first one's %s and then queues %i events", async (end, expectedCount) => {
    await createOldDeliveries()
    await b.query('BEGIN')
    expect(await replay(b, {})).toBe(30)

    const second = replay(a, {})
    await waitsForLock(rig, a)
    await b.query(end)
    expect(await second).toBe(expectedCount)
    expect(await query('SELECT 1 FROM outbox.queue')).toHaveLength(30)
  })

  test("replays with different filters don't deadlock with each other or with cleanup", async () => {
    for (let round = 0; round < 5; round++) {
      const eventIds = await createOldDeliveries()
      const calls = [
        replay(a, { ids: [...eventIds].reverse() }),
        replay(b, { orderingKey: 'k' }),
        cleanUpOnce(c.store, 864_000, 10),
      ]

      expect(await Promise.all(calls.map(sqlStateOf))).toEqual(['ok', 'ok', 'ok'])
      await drain(rig)
    }
  })
})

test('the slower of two concurrent doctor --repair runs does not requeue the same lost events', async () => {
  await write('A', null, 2)
  await query('DELETE FROM outbox.queue') // Simulate events written without the trigger.
  const repair = (session: Session) =>
    repairPage(
      session.executor,
      'outbox',
      { after: null, scan: 100 },
      { actor: 'test', reason: 'test', request: randomUUID() },
    )

  await a.query('BEGIN')
  expect(await repair(a)).toEqual({ nextAfter: null, lost: 2 })

  const slow = repair(b)
  await waitsForLock(rig, b)
  await a.query('COMMIT')
  await drain(rig)

  expect(await slow).toEqual({ nextAfter: null, lost: 0 })
  expect(await drain(rig)).toEqual([])
})
