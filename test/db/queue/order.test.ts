import { beforeEach, expect, test } from 'vitest'
import type { SqlDatabase } from '../../../src/core/ports/index.js'
import { queueLostEvents } from '../../../src/operations/actions/lost-events.js'
import { retryAfter, delivered, failed, ids, startQueueRig, unsent } from '../../support/database/queue-rig.js'

// Promises 3 and 7: each destination receives a key's events in order, with the exceptions shown here.

const rig = await startQueueRig('order')
const { write, claim, settle, query, dialect } = rig
const letMinutePass = () =>
  query(`UPDATE outbox.queue SET next_at = next_at - ${dialect.ms(60_000)}, due_at = due_at - ${dialect.ms(60_000)}`)

beforeEach(() =>
  rig.clear(
    ['a', 'b'],
    [
      { eventType: 'Both', to: ['a', 'b'] },
      { eventType: 'A*', to: 'a' },
    ],
  ),
)

test('an event in flight to one destination does not block its ordering key at another destination', async () => {
  const [id] = await write('Both', 'k')
  const atA = await claim('a')
  expect(ids(atA)).toEqual([id])
  expect(ids(await claim('b'))).toEqual([id])

  await settle('a', atA, delivered)
  const [next] = await write('Both', 'k')
  expect(ids(await claim('a'))).toEqual([next])
  expect(await claim('b')).toEqual([])
})

test("a key's events beyond the first 100 cannot be claimed until those 100 are delivered", async () => {
  const all = await write('A1', 'k', 105)
  const first = await claim('a')
  expect(ids(first)).toEqual(all.slice(0, 100))

  const [other] = await write('A2')
  expect(ids(await claim('a'))).toEqual([other])

  await settle('a', first, delivered)
  expect(ids(await claim('a'))).toEqual(all.slice(100))
})

test('a claim divides maxRows evenly among ordering keys', async () => {
  const [k1, k2] = [await write('A1', 'k1', 12), await write('A1', 'k2', 12)]
  expect(ids(await claim('a', { maxRows: 14 }))).toEqual([...k1.slice(0, 7), ...k2.slice(0, 7)])
})

test('an event awaiting a retry blocks later events with the same key until the retry is due', async () => {
  const all = await write('A1', 'k', 3)
  const claimedEvents = await claim('a')
  await settle('a', claimedEvents.slice(0, 1), retryAfter(60_000))
  await settle('a', claimedEvents.slice(1), unsent)

  expect(await claim('a')).toEqual([])

  await letMinutePass()
  await expect.poll(async () => ids(await claim('a'))).toEqual(all)
})

test.each([
  { state: 'in flight', outcome: undefined },
  { state: 'awaiting a retry', outcome: retryAfter(60_000) },
  { state: 'failed', outcome: failed },
])("a key's only due event is not claimed while an earlier event is $state", async ({ outcome }) => {
  await write('A1', 'k')
  const earlier = await claim('a')
  if (outcome !== undefined) {
    await settle('a', earlier, outcome)
  }

  const before = await write('A1', 'before')
  await write('A1', 'k')
  const after = await write('A1', 'after')

  expect(ids(await claim('a'))).toEqual([...before, ...after])
})

test("a key's only queued event does not overtake an earlier event that awaits routing", async () => {
  // A claim routes 5,000 events at a time, so the first claim doesn't reach the earlier event.
  await write('NeverRouted', 'other', 5000)
  const earlier = await write('Late', 'k')
  await rig.configure(['a', 'b'], [{ eventType: 'Late', to: 'a' }])
  const later = await write('Late', 'k')

  expect(await claim('a')).toEqual([])
  expect(ids(await claim('a'))).toEqual([...earlier, ...later])
})

test('a claim skips past all the events of a blocked key', async () => {
  await write('A1', 'k', 150)
  const claimedEvents = await claim('a', { maxRows: 1 })
  await settle('a', claimedEvents, failed)
  const [other] = await write('A1')

  expect(ids(await claim('a', { maxRows: 1 }))).toEqual([other])
})

test('an event with an ordering key is due immediately and stays in order if scheduled up to one second ahead', async () => {
  const written = [...(await write('A1', 'k', 1, { inMs: 1000 })), ...(await write('A1', 'k'))]
  const first = await claim('a', { maxRows: 1 })
  expect(ids(first)).toEqual(written.slice(0, 1))
  expect(await claim('a')).toEqual([])

  await query('DELETE FROM outbox.queue')
  await query(`UPDATE outbox.events SET available_at = ${dialect.now} + ${dialect.ms(1000)}`)
  await queueLostEvents(rig.executor as SqlDatabase, 'outbox', { actor: 'test', reason: 'test' })
  const isDue = `due_at <= ${dialect.now} AND ordering_key = 'k'`
  expect(await query(`SELECT 1 FROM outbox.queue WHERE ${isDue}`)).toHaveLength(2)
})

test('an event without an ordering key is not due before available_at, even if that is one second away', async () => {
  await write('A1', null, 1, { inMs: 1000 })

  expect(
    await query('SELECT 1 FROM outbox.queue JOIN outbox.events ON id = event_id WHERE due_at >= available_at'),
  ).toHaveLength(1)
})

test('a scheduled event does not block later events with the same key', async () => {
  await write('A1', 'k', 1, { inMs: 60_000 })
  const [later] = await write('A1', 'k')
  expect(ids(await claim('a'))).toEqual([later])

  await letMinutePass()
  await expect.poll(async () => (await claim('a')).length).toBe(1)
})
