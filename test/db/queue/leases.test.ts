import { randomUUID } from 'node:crypto'
import { beforeEach, expect, test } from 'vitest'
import { systemClock } from '../../../src/platform/system-clock.js'
import { retryAfter, delivered, failed, ids, startQueueRig, unsent } from '../../support/database/queue-rig.js'

// Promises 5 and 9: what happens to a relay's leased events if the relay crashes or settles late.

const rig = await startQueueRig('leases')
const { write, claim, settle, act, query, dialect } = rig

beforeEach(() =>
  rig.clear(
    ['a', 'b'],
    [
      { eventType: 'A*', to: 'a' },
      { eventType: 'B*', to: 'b' },
    ],
  ),
)

/** Simulates a relay that crashes after a claim. Its events become suspects and might be postponed. */
const claimAndCrash = async (destination = 'a') => {
  const events = await claim(destination, { leaseMs: 1, suspects: 'all' })
  await systemClock.sleep(5)
  await claim([], {})
  return events
}
const makeEventsDue = () => query(`UPDATE outbox.queue SET next_at = ${dialect.now} WHERE next_at IS NOT NULL`)

test('a claim retried with the same lease token returns the same events, up to its new maxRows', async () => {
  const all = await write('A1', null, 10)
  const token = randomUUID()

  expect(ids(await claim('a', { token }))).toEqual(all)
  expect(ids(await claim('a', { token }))).toEqual(all)
  expect(ids(await claim('a', { token, maxRows: 4 }))).toEqual(all.slice(0, 4))
  expect(ids(await claim('a'))).toEqual(all.slice(4))
})

test.each([
  ['delivered', delivered],
  ['scheduled for a retry', retryAfter(60_000)],
  ['failed', failed],
  ['not sent', unsent],
])('repeating a settlement of events that are %s succeeds without changing anything', async (_, outcome) => {
  await write('A1', null, 3)
  const claimedEvents = await claim('a')
  const readState = async () => [
    await query('SELECT * FROM outbox.queue ORDER BY seq'),
    await query('SELECT * FROM outbox.receipts ORDER BY at'),
  ]

  expect(await settle('a', claimedEvents, outcome)).toEqual([])

  const before = await readState()
  expect(await settle('a', claimedEvents, outcome)).toEqual([])
  expect(await readState()).toEqual(before)
})

test('settling an expired lease reports the lease as lost without affecting the relay that now holds its events', async () => {
  await write('A1', null, 2)
  const expiredClaim = await claimAndCrash()
  await claim('a') // Expires the lease.
  await makeEventsDue()
  const currentClaim = await claim('a', { suspects: 'all' })

  expect(ids(currentClaim)).toEqual(ids(expiredClaim))
  expect((await settle('a', expiredClaim, retryAfter(0))).sort()).toEqual(ids(expiredClaim).sort())
  expect(await claim('a', { suspects: 'all' })).toEqual([])
  expect(await settle('a', currentClaim, delivered)).toEqual([])
})

test('unsent events can be claimed again immediately without counting an attempt', async () => {
  const all = await write('A1', 'k', 2)
  await settle('a', await claim('a'), unsent)
  const claimedEvents = await claim('a')

  expect(ids(claimedEvents)).toEqual(all)
  expect(claimedEvents.map(({ attempts, countedAttempts, crashes }) => attempts + countedAttempts + crashes)).toEqual([
    0, 0,
  ])
})

test('repeated crashes shrink claims of suspected poison events to twenty events and then to one', async () => {
  const all = await write('A1', null, 50)

  const sizes: number[] = []
  for (let relay = 0; relay < 4; relay++) {
    sizes.push((await claimAndCrash()).length)
    await claim('a') // Expires the lease.
    await makeEventsDue()
  }
  expect(sizes).toEqual([50, 20, 1, 1])

  const [worst] = await query<{ event_id: string; crashes: number; failed_at: Date | null }>(
    'SELECT event_id, crashes, failed_at FROM outbox.queue ORDER BY crashes DESC LIMIT 1',
  )
  expect(worst).toEqual({ event_id: all[0], crashes: 4, failed_at: null })

  const others = await write('A2', null, 3)
  expect(ids(await claim('a'))).toEqual(others)
  expect(await act('discard', { ids: [all[0]] })).toBe(1)
})

test('suspected poison events back off from the third crash, doubling from one minute up to an hour', async () => {
  const all = await write('A1', null, 12)
  const startedMs = performance.now()
  await claim('a', { leaseMs: 1 })
  for (const [crashes, id] of all.entries()) {
    await query(`UPDATE outbox.queue SET crashes = ${crashes} WHERE event_id = '${id}'`)
  }

  await systemClock.sleep(5)
  await claim('a') // Expires the lease.
  const waits = await query<{ seconds: number }>(
    `SELECT ${dialect.secondsUntil('next_at')} AS seconds FROM outbox.queue ORDER BY seq`,
  )
  const elapsedSeconds = Math.round((performance.now() - startedMs) / 1000)

  for (const [index, seconds] of [0, 0, 60, 120, 240, 480, 960, 1920, 3600, 3600, 3600, 3600].entries()) {
    expect(waits[index]?.seconds).toBeLessThanOrEqual(seconds)
    expect(waits[index]?.seconds).toBeGreaterThanOrEqual(seconds - elapsedSeconds)
  }
})

test('suspected poison events are never claimed together with other events', async () => {
  const suspects = await write('A1', null, 2)
  await claimAndCrash()
  await claim('a') // Expires the lease.
  await makeEventsDue()
  const healthyIds = [...(await write('A2')), ...(await write('B1'))]

  expect(ids(await claim(['a', 'b'], { suspects: 'all' }))).toEqual(suspects)
  expect(ids(await claim(['a', 'b']))).toEqual(healthyIds)
})

test("a lease from before the database's restart expires without marking its events as suspected poison events", async () => {
  const all = await write('A1', null, 2)
  await claim('a')
  await query(`UPDATE outbox.leases SET taken_at = '2000-01-01', until = '2000-01-01'`)

  expect(await claim('a')).toMatchObject(all.map((id) => ({ id, crashes: 0 })))
})

test("a suspected poison event's crash count resets when a relay schedules a retry for it", async () => {
  await write('A1')
  await claimAndCrash()
  await claim('a')
  await makeEventsDue()
  const suspects = await claim('a', { suspects: 'all' })

  expect(suspects.map(({ crashes }) => crashes)).toEqual([1])

  await settle('a', suspects, retryAfter(0))
  expect((await claim('a')).map(({ crashes }) => crashes)).toEqual([0])
})
