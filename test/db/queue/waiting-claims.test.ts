import { beforeEach, expect, test } from 'vitest'
import {
  cleanUpOnce,
  delivered,
  failed,
  ids,
  startQueueRig,
  type QueueCalls,
} from '../../support/database/queue-rig.js'

// A claim waits in the database while nothing is due.

const rig = await startQueueRig('waiting')
const { write, claim, settle, query, configure, act, dialect } = rig
const routes = [
  { eventType: 'A', to: 'a' },
  { eventType: 'B', to: 'b' },
]
const waitMs = 40_000

beforeEach(() => rig.clear(['a', 'b'], routes))

/** Returns the call's result and asserts that it arrived well before a claim's wait would time out. */
async function expectPromptResult<Result>(call: Promise<Result>): Promise<Result> {
  const startedAtMs = performance.now()
  const result = await call
  expect(performance.now() - startedAtMs).toBeLessThan(waitMs / 2)
  return result
}

/** Starts a claim for each list of destinations and resolves when all the claims are waiting. */
async function startWaitingClaims(...destinations: readonly (readonly string[])[]) {
  const claims = destinations.map((names) => claim(names, { waitMs }))
  await expect.poll(() => query(dialect.waiting), { interval: 5 }).toHaveLength(claims.length)
  return {
    claimed: (): ReturnType<QueueCalls['claim']> => expectPromptResult(Promise.all(claims).then((all) => all.flat())),
  }
}

test('an event committed while two claims are waiting is returned promptly by only one of them', async () => {
  const { claimed } = await startWaitingClaims(['a', 'b'], ['a', 'b'])
  const [event] = await write('A')

  expect(ids(await claimed())).toEqual([event])
})

test('a waiting claim returns a scheduled event when it becomes due', async () => {
  const later = await write('A', null, 1, { inMs: 300 })

  expect(ids(await expectPromptResult(claim('a', { waitMs })))).toEqual(later)
})

test('a waiting claim returns an unrouted event as soon as a matching route is deployed', async () => {
  const [unroutedId] = await write('Lost')
  expect(await claim('b')).toEqual([]) // The event has no route yet.

  const { claimed } = await startWaitingClaims(['b'])
  await configure(['a', 'b'], [...routes, { eventType: 'Lost', to: 'b' }])
  expect(ids(await claimed())).toEqual([unroutedId])
})

test('a claim does not wait if other relays hold all due events', async () => {
  await write('A')
  await claim('a')

  expect(await expectPromptResult(claim('a', { waitMs }))).toEqual([])
})

test('a claim returns without waiting if it has taken a lock to process unrouted events', async () => {
  await write('Lost')
  expect(await expectPromptResult(claim('a', { waitMs }))).toEqual([])
})

test('an idle claim returns when its wait times out', async () => {
  const startedAtMs = performance.now()

  expect(await expectPromptResult(claim('a', { waitMs: 300 }))).toEqual([])
  expect(performance.now() - startedAtMs).toBeGreaterThan(295)
})

test('a waiting claim blocks no settlement, action, cleanup, deployment or vacuum', async () => {
  await write('A', null, 3)
  const leasedEvents = await claim('a')
  const { claimed } = await startWaitingClaims(['b'])

  await settle('a', leasedEvents.slice(0, 2), delivered)
  await settle('a', leasedEvents.slice(2), failed)
  expect(await act('discard', {})).toBe(1)
  expect(await cleanUpOnce(rig.store, 0, 10)).toBe(3)

  await configure(['a', 'b'], routes)
  await query(rig.engine === 'postgres' ? 'VACUUM outbox.queue' : 'ANALYZE TABLE outbox.queue')
  const [event] = await write('B')
  expect(ids(await claimed())).toEqual([event])
})
