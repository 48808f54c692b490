import { beforeEach, describe, expect, test } from 'vitest'
import type { ClaimedEvent } from '../../../src/core/model/event.js'
import type { Outcome } from '../../../src/core/model/outcome.js'
import type { Pause } from '../../../src/core/ports/index.js'
import { retryAfter, delivered, failed, ids, startQueueRig, unsent } from '../../support/queue-rig.js'

// Promise 20: what claims and settlements do so that an acceptable event does not wait behind rejected ones.

const rig = await startQueueRig('rejections')
const { write, claim, settle, act, query, dialect } = rig

beforeEach(() => rig.clear(['a'], [{ eventType: '*', to: 'a' }]))

const rejected = (delayMs = 0): Outcome => ({ kind: 'retry', delayMs, charge: false, rejected: true, errorCode: 'X', error: 'x' })
const unavailable = (failures = 0): Pause => ({ failures, pauseMs: 0, code: 'X', reason: 'x' })
const rejecting = (failures = 0): Pause => ({ ...unavailable(failures), rejecting: true })
const failures = async () => (await query<{ failures: number }>(`SELECT failures FROM outbox.destinations WHERE name = 'a'`))[0]
const withId = (events: readonly ClaimedEvent[], id: string | undefined) => events.filter((event) => event.id === id)

/** Leaves the destination at the end of a pause, with all its events as they were. */
async function pause(report: Pause): Promise<void> {
  await settle('a', await claim('a', { maxRows: 1 }), unsent, report)
}

describe('the probes of a rejecting destination', () => {
  test('are ten events of different keys, while other relays wait for all their outcomes', async () => {
    for (let key = 0; key < 30; key++) await write('Bad', `key-${key}`, 2)
    await pause(rejecting())
    await settle('a', await claim('a'), rejected(), rejecting(1))
    const probes = await claim('a')
    expect(probes).toHaveLength(10)
    expect(new Set(probes.map(({ orderingKey }) => orderingKey)).size).toBe(10)
    expect(probes.filter(({ attempts }) => attempts === 0)).toHaveLength(9)
    await settle('a', probes.slice(1), rejected())
    expect(await claim('a')).toEqual([])
    await settle('a', probes.slice(0, 1), rejected())
    expect(await claim('a')).toHaveLength(10)
  })

  test('include the oldest event, one of another type, and the two newest that are the heads of their keys', async () => {
    const [oldest] = await write('Bad', 'hot')
    await write('Bad', null, 300)
    const [otherType] = await write('Good')
    await write('Bad', null, 300)
    const newest = [...(await write('Bad', 'one')), ...(await write('Bad', 'two'))]
    await write('Bad', 'hot', 300)
    await pause(rejecting())
    expect(ids(await claim('a'))).toEqual(expect.arrayContaining([oldest, otherType, ...newest]))
  })

  test('reach every event, nine untried ones at a time', async () => {
    const all = await write('Bad', null, 45)
    await pause(rejecting())
    const reached = new Set<string>()
    for (let round = 1; round <= 5; round++) {
      const probes = await claim('a')
      for (const { id } of probes) reached.add(id)
      await settle('a', probes, rejected(), rejecting(round))
    }
    expect([...reached].sort()).toEqual([...all].sort())
  })

  test('are a single event again once the destination is unavailable', async () => {
    await write('Bad', null, 30)
    await pause(rejecting())
    await settle('a', await claim('a'), unsent, unavailable(1))
    expect(await claim('a')).toHaveLength(1)
  })
})

describe('after a destination has accepted a probe', () => {
  test('its older untried events are marked for a first attempt, and younger ones are not', async () => {
    await write('Bad', null, 30)
    await pause(unavailable())
    await settle('a', await claim('a'), delivered)
    await query(`UPDATE outbox.queue SET next_at = next_at - ${dialect.ms(2000)}`)
    await query(`UPDATE outbox.destinations SET recovered_at = recovered_at - ${dialect.ms(1000)} WHERE name = 'a'`)
    const [rerouted] = await write('Bad')
    await query(`UPDATE outbox.queue SET due_at = due_at - ${dialect.ms(60_000)} WHERE event_id = '${rerouted}'`)
    expect((await claim('a')).map(({ othersAccepted }) => othersAccepted)).toEqual([...Array<boolean>(29).fill(true), false])
  })

  test('earlier rejections at another relay start no backoff', async () => {
    await write('Bad', null, 30)
    const stale = await claim('a', { maxRows: 3 })
    await query(`UPDATE outbox.leases SET taken_at = taken_at - ${dialect.ms(1000)}`)
    await pause(unavailable())
    await settle('a', await claim('a'), delivered)
    await settle('a', stale, rejected(60_000), rejecting())
    expect(await failures()).toEqual({ failures: 0 })
  })

  test('the older events are attempted even if younger ones start a new backoff, unless it is unavailable', async () => {
    await write('Bad', null, 31)
    await pause(unavailable())
    await settle('a', await claim('a'), delivered)
    await pause(unavailable())
    const probe = await claim('a')
    expect(probe).toHaveLength(1)
    await settle('a', probe, unsent, rejecting(1))
    expect(await claim('a')).toHaveLength(30)
  })
})

test.each([
  ['rejections', true, rejecting(), null],
  ['rejections, by a relay that has met them too', false, rejecting(), rejecting(1)],
  ['an outage', false, unavailable(), null],
])('a delivery other than a probe, during a backoff for %s, marks the older events: %s', async (_, isMarked, first, second) => {
  await write('Bad', null, 30)
  const early = await claim('a', { maxRows: 1 })
  await pause(first)
  await settle('a', early, delivered, second)
  expect((await claim('a')).map(({ othersAccepted }) => othersAccepted)).toEqual(Array<boolean>(29).fill(isMarked))
})

describe('the retries of rejected events', () => {
  test('leave the rest of a claim to untried events, however many are due before those', async () => {
    await write('Bad', null, 100)
    await settle('a', await claim('a'), rejected())
    await write('Good')
    await settle('a', await claim('a', { limits: { maxRetries: 0 } }), delivered)
    await write('Good', null, 20)
    const taken = await claim('a', { maxRows: 10, limits: { maxRetries: 3 } })
    expect(taken.map(({ eventType }) => eventType)).toEqual([...Array<string>(3).fill('Bad'), ...Array<string>(7).fill('Good')])
  })

  test('bring only a few events of their keys, however many wait there', async () => {
    await write('Bad', 'hot', 101)
    await settle('a', await claim('a', { maxRows: 1 }), rejected())
    expect(await claim('a')).toHaveLength(5)
  })

  test('do not include an event until its second failure, if the first may not have been about it', async () => {
    await write('Good')
    await settle('a', await claim('a'), retryAfter(0))
    const second = await claim('a', { limits: { maxRetries: 0 } })
    expect(second).toHaveLength(1)
    await settle('a', second, retryAfter(0))
    expect(await claim('a', { limits: { maxRetries: 0 } })).toEqual([])
  })

  test('are limited to ten in ten seconds while nothing is accepted; new events go on, and a delivery ends the limit', async () => {
    await write('Bad', null, 50)
    await settle('a', await claim('a'), rejected())
    const retried = await claim('a')
    expect(retried).toHaveLength(10)
    await settle('a', retried, rejected())
    const [paused] = await query<{ seconds: number }>(
      `SELECT ${dialect.secondsUntil('retries_paused_until')} AS seconds FROM outbox.destinations WHERE name = 'a'`,
    )
    expect(paused?.seconds).toBeLessThanOrEqual(10)
    await query(`UPDATE outbox.destinations SET retries_paused_until = retries_paused_until + ${dialect.ms(60_000)}`)
    expect(await claim('a')).toEqual([])

    const good = await write('Good')
    const taken = await claim('a')
    expect(ids(taken)).toEqual(good)
    await settle('a', taken, delivered)
    expect(await claim('a')).toHaveLength(50)
  })

  test('do not end the wait of an idle claim while they back off', async () => {
    await write('Bad', null, 30)
    await settle('a', await claim('a'), rejected())
    await query(`UPDATE outbox.destinations SET retries_paused_until = ${dialect.now} + ${dialect.ms(60_000)}`)
    const startedMs = performance.now()
    expect(await claim('a', { waitMs: 300 })).toEqual([])
    expect(performance.now() - startedMs).toBeGreaterThan(290)
  })
})

describe("an operator's send", () => {
  test.each([
    ['rejects what it gets', rejecting(), 20],
    ['is unavailable', unavailable(), 1],
  ])('makes its events the probes of a destination that %s', async (_, report, count) => {
    const sent = (await write('Bad', null, 100)).slice(40, 60)
    await pause({ ...report, pauseMs: 60_000 })
    await act('send', { ids: sent })
    expect(ids(await claim('a')).filter((id) => sent.includes(id))).toHaveLength(count)
  })

  test('leaves room among the probes for a new event', async () => {
    const sent = await write('Bad', null, 30)
    await pause({ ...rejecting(), pauseMs: 60_000 })
    await act('send', { ids: sent })
    const [good] = await write('Good')
    expect(ids(await claim('a', { maxRows: 10 }))).toContain(good)
  })

  test('takes effect once while the retries back off', async () => {
    const [, , sent] = await write('Bad', null, 30)
    await settle('a', await claim('a'), rejected())
    await query(`UPDATE outbox.destinations SET retries_paused_until = ${dialect.now} + ${dialect.ms(60_000)}`)
    await act('send', { ids: [sent] })
    const taken = await claim('a')
    expect(ids(taken)).toEqual([sent])
    await settle('a', taken, rejected())
    expect(await claim('a')).toEqual([])
  })
})

test('a redriven event is untried again', async () => {
  const all = await write('Bad')
  await settle('a', await claim('a'), rejected())
  await settle('a', await claim('a'), failed)
  await act('redrive', { ids: all })
  expect(ids(await claim('a', { limits: { maxRetries: 0 } }))).toEqual(all)
})

test('a destination stays down while an event waits for its retry, but not with only failed and scheduled events', async () => {
  const [waiting, invalid] = await write('Bad', null, 2)
  await write('Later', null, 1, { inMs: 60_000 })
  const taken = await claim('a')
  await settle('a', withId(taken, invalid), failed)
  await settle('a', withId(taken, waiting), rejected(60_000), unavailable())
  await claim('a')
  expect(await failures()).toEqual({ failures: 1 })
  await act('discard', { ids: [waiting] })
  await claim('a')
  expect(await failures()).toEqual({ failures: 0 })
})
