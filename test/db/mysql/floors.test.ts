import { randomUUID } from 'node:crypto'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { routine } from '../../../src/store/mysql/sql-name.js'
import { delivered, ids, startQueueRig, type Session } from '../../support/database/queue-rig.js'

// While an old snapshot retains dead index records, searches start at floors. Every session here has a frozen clock, so
// a floor expires only when a test advances it.

const rig = await startQueueRig('mysql_floors')
const [relay, other] = [await rig.openSession(), await rig.openSession()]
const { write, claim, settle, act, query } = relay

const START_SECONDS = 1_900_000_000
const routes = [{ eventType: 'A', to: 'a' }]

const setClock = (session: Session, seconds: number): Promise<unknown> =>
  session.query(`SET timestamp = ${START_SECONDS + seconds}`)

/** Sets a floor on the `a` queue as if it had many dead records. */
const setFloor = (): Promise<unknown> =>
  query(`UPDATE outbox.destinations
    SET floor_next_at = UTC_TIMESTAMP(3) - INTERVAL 1 SECOND, floors_set_at = UTC_TIMESTAMP(3), floor_period = UUID()
    WHERE name = 'a'`)

const countKeyFloors = async (): Promise<number> => (await query('SELECT 1 FROM outbox.key_floors')).length

async function deliver(expected: readonly string[]): Promise<void> {
  const events = await claim('a')
  expect(ids(events)).toEqual(expected)
  await settle('a', events, delivered)
}

/**
 * Returns a delivered event's ID. Replaying it locks the next queue_event record, which must not belong to a writer.
 */
async function deliverForReplay(): Promise<string> {
  const written = await write('A', 'k')
  await write('A', null, 1, { destination: 'b' })
  await deliver(written)
  return written[0]!
}

beforeEach(async () => {
  await rig.clear(['a', 'b'], routes)
  for (const session of [relay, other]) {
    await setClock(session, 0)
  }
})
afterEach(() => other.query('ROLLBACK'))

describe('when an event commits with a due time before the cached position where claims start scanning the queue', () => {
  let lateIds: string[]
  beforeEach(async () => {
    await setFloor()
    await setClock(other, -60)
    lateIds = await other.write('A', 'k')

    expect(await claim('a')).toEqual([])
  })

  test('the event is claimed when the position expires after three seconds', async () => {
    await setClock(relay, 3)
    expect(ids(await claim('a'))).toEqual(lateIds)
  })

  test('the event is claimed immediately if the clock is set back', async () => {
    await setClock(relay, -15)
    expect(ids(await claim('a'))).toEqual(lateIds)
  })

  test('the event is found by the last claim of a relay run', async () => {
    expect(ids(await claim('a', { suspects: 'all' }))).toEqual(lateIds)
  })

  test('a waiting relay wakes up once the position expires', async () => {
    await setClock(relay, 3)
    // The wait's deadline never comes on this clock, so it polls until it is interrupted.
    const waiting = query(`CALL ${routine('outbox', 'wait')}('["a"]', 1000)`).then(() => 'ended')
    const killTimer = setTimeout(() => void rig.query(`KILL QUERY ${relay.backend}`), 20_000)

    expect(await waiting.catch(() => 'interrupted')).toBe('ended')
    clearTimeout(killTimer)
  })

  test('the event is still delivered before a later event with the same ordering key', async () => {
    const later = await write('A', 'k')
    expect(await claim('a')).toEqual([])
    await setClock(relay, 3)
    await deliver([...lateIds, ...later])
  })
})

test('events older than the cached scan position are claimed as soon as the event blocking their ordering key is delivered', async () => {
  const written = await write('A', 'k', 3)
  const head = await claim('a', { maxRows: 1 })

  expect(await claim('a')).toEqual([])
  await setClock(relay, 10)
  await setFloor()
  await settle('a', head, delivered)
  await deliver(written.slice(1))
})

describe('when scans for an ordering key start at a cached position', () => {
  beforeEach(setFloor)

  test('an older event that an operator reroutes to the destination still blocks later events', async () => {
    const [first] = await write('A', 'k', 1, { destination: 'b' })
    await deliver(await write('A', 'k'))
    expect(await countKeyFloors()).toBe(1)

    await write('A', 'k')
    expect(await act('reroute', { destination: 'b', to: 'a' })).toBe(1)

    await query(`UPDATE outbox.queue SET next_at = next_at + INTERVAL 1 MINUTE WHERE event_id = '${first}'`)
    expect(await claim('a')).toEqual([])
  })

  test('an older unrouted event blocks later events once a route matches it', async () => {
    await setClock(other, -60)
    await other.write('Unrouted', 'k')
    await deliver(await write('A', 'k'))

    // Unlike a deployment, this doesn't write to the audit log. The event is moved below the queue's floor, where scans
    // can't see it.
    await query(`UPDATE outbox.routes SET event_type = '%'`)
    await query(`UPDATE outbox.queue SET next_at = due_at WHERE destination = ''`)
    await write('A', 'k')

    expect(await claim('a')).toEqual([])
    expect(await query(`SELECT 1 FROM outbox.queue WHERE destination = 'a'`)).toHaveLength(2)
  })

  test('a replayed event blocks later events even if the replay commits after a newer delivery and audit entry', async () => {
    const first = await deliverForReplay()

    await other.query('BEGIN')
    await replay(other, first)
    await query(`INSERT INTO outbox.audit (actor, action, reason, filter, request, events)
      VALUES ('test', 'pause', 'test', '{}', UUID(), 0)`)
    await deliver(await write('A', 'k'))
    await other.query('COMMIT')

    await query(`UPDATE outbox.queue SET next_at = next_at + INTERVAL 1 MINUTE WHERE event_id = '${first}'`)
    await write('A', 'k')

    expect(await claim('a')).toEqual([])
  })

  test('an event blocks later events even if it commits after a replay with the same key was delivered', async () => {
    const replayed = await deliverForReplay()
    await other.query('BEGIN')
    const [first] = await other.write('A', 'k')

    // Two receipts of one event need different times.
    await setClock(relay, 0.5)
    await replay(relay, replayed)
    await deliver([replayed])
    await other.query('COMMIT')
    await query(`UPDATE outbox.queue SET next_at = next_at + INTERVAL 1 MINUTE WHERE event_id = '${first}'`)
    await write('A', 'k')

    expect(await claim('a')).toEqual([])
  })

  test('an outdated cached position is ignored so that an older event with the key still blocks later events', async () => {
    const [first] = await write('A', 'k', 1, { destination: 'b' })
    await deliver(await write('A', 'k'))

    // A restore that sets seq back also leaves an event below the key's floor without an entry in the audit log.
    await query(
      `UPDATE outbox.queue SET destination = 'a', next_at = next_at + INTERVAL 1 MINUTE WHERE event_id = '${first}'`,
    )
    await setFloor()
    await write('A', 'k')

    expect(await claim('a')).toEqual([])
  })
})

test('delivery reads under 2.5 times the usual InnoDB pages while a snapshot retains 100,000 deleted queue rows', async () => {
  const series = (count: number): string =>
    `JSON_TABLE(CONCAT('[0', REPEAT(',0', ${count - 1}), ']'), '$[*]' COLUMNS (i FOR ORDINALITY)) numbers`
  const readPageCounter = async (): Promise<number> =>
    Number((await query(`SHOW GLOBAL STATUS LIKE 'Innodb_buffer_pool_read_requests'`))[0]?.['Value'])
  const measureDeliveryPages = async (): Promise<number> => {
    await query(
      `INSERT INTO outbox.events (event_type, ordering_key, payload) SELECT 'A', LPAD(i, 100, 'k'), '{}' FROM ${series(2)}`,
    )
    const before = await readPageCounter()
    const events = await claim('a')

    expect(events).toHaveLength(2)
    await settle('a', events, delivered)
    return (await readPageCounter()) - before
  }

  // The counter belongs to the whole server, so the snapshot is held from the start: it keeps the purge from adding to
  // it.
  await other.query('START TRANSACTION WITH CONSISTENT SNAPSHOT')
  // The server's background work, such as updating statistics, can still add to a single measurement.
  const measureFewestPages = async (): Promise<number> =>
    Math.min(
      await measureDeliveryPages(),
      await measureDeliveryPages(),
      await measureDeliveryPages(),
      await measureDeliveryPages(),
    )
  const baselinePages = await measureFewestPages()

  await query(`INSERT INTO outbox.queue (event_id, destination, next_at, due_at, ordering_key, skips, bytes)
    SELECT LPAD(i, 36, '0'), 'a', UTC_TIMESTAMP(), UTC_TIMESTAMP(), LPAD(1 + i % 2, 100, 'k'), FALSE, 300
    FROM ${series(100_000)}`)
  await query('DELETE FROM outbox.queue')
  await setClock(relay, 10)
  expect(await measureFewestPages()).toBeLessThan(2.5 * baselinePages)

  // Key floors survive a renewal, but not a pause long enough for a database restore.
  const readFloorPeriod = async (seconds: number): Promise<unknown> => {
    await setClock(relay, seconds)
    await claim('a')
    return (await query(`SELECT floor_period FROM outbox.destinations WHERE name = 'a'`))[0]?.['floor_period']
  }

  const period = await readFloorPeriod(10)

  expect(await readFloorPeriod(14)).toBe(period)
  expect(await readFloorPeriod(60)).not.toBe(period)
  await other.query('ROLLBACK')
  await query('TRUNCATE outbox.queue')
})

function replay(session: Session, id: string): Promise<unknown> {
  const events = JSON.stringify([{ id, destination: 'a' }])
  return session.query(
    `SELECT ${routine('outbox', 'replay')}('${events}', UUID(), FALSE, '{}', 'test', 'test', '${randomUUID()}')`,
  )
}
