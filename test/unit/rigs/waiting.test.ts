import { describe, expect, it } from 'vitest'
import type { EventResponse } from '../../rigs/chaos/responses.js'
import { planWaiting } from '../../rigs/chaos/waiting/plan.js'
import { judgeEvents, judgeWaiting, type WaitingRun, type WrittenEvent } from '../../rigs/chaos/waiting/verdict.js'

const HEALED_MS = 100_000

/** An event, with the times at which its destination accepted it. */
type Story = Partial<WrittenEvent> & { readonly id: string; readonly acceptedMs: readonly number[] }

/** Unless a story says otherwise, its event was committed at time 0, for the destination `healthy`. */
function runOf(stories: readonly Story[], more: Partial<WaitingRun> = {}): WaitingRun {
  const defaults = { destination: 'healthy', type: 'OrderCreated', key: null, isRejected: false, committedMs: 0 } as const
  const events = stories.map((story) => ({ ...defaults, ...story }))
  const responses = events.flatMap(({ id, destination, acceptedMs }) =>
    acceptedMs.map((atMs): EventResponse => ({
      eventId: id,
      destination,
      atMs,
      kind: 'accepted',
      code: null,
      besideAccepted: false,
    })),
  )
  return {
    ...{ leaseMs: 12_000, backoffMs: 1500, healedMs: HEALED_MS, kills: [{ atMs: 1000, probed: [] }], stuck: 0 },
    ...{ suspects: [], outages: [], stalls: [], downtimes: [], settled: [], deliveries: [], leasesLostMs: [], crashes: [] },
    ...more,
    events,
    responses: [...responses, ...(more.responses ?? [])].sort((a, b) => a.atMs - b.atMs),
  }
}

function lateIds(stories: readonly Story[], more: Partial<WaitingRun> = {}): string[] {
  return judgeEvents(runOf(stories, more)).late.map(({ id }) => id)
}

/** Two like events, of which one arrives at the limit and the other a millisecond later. */
function aroundLimit(limitMs: number, story: Partial<Story> = {}): Story[] {
  return [
    { ...story, id: 'late', acceptedMs: [limitMs + 1] },
    { ...story, id: 'in time', acceptedMs: [limitMs] },
  ]
}

function rejected(count: number, story: Partial<Story> = {}): Story[] {
  const common = { destination: 'rejecting', isRejected: true, acceptedMs: [HEALED_MS + 1], ...story } as const
  return Array.from({ length: count }, (_, index) => ({ ...common, id: `rejected ${story.committedMs} ${index}` }))
}

describe('the oracle for waiting', () => {
  it('allows two seconds at a healthy destination, whatever happens at the others', () => {
    const outages = [{ destination: 'throttling', fromMs: 0, toMs: 9000 }]
    const kills = [{ atMs: 1000, probed: ['throttling'] }]
    expect(lateIds([...rejected(100), ...aroundLimit(2000)], { outages, kills })).toEqual(['late'])
  })

  it('counts the wait of an event that never arrives until the faults end', () => {
    const stories = [
      { id: 'early', committedMs: HEALED_MS - 2001, acceptedMs: [] },
      { id: 'last', committedMs: HEALED_MS - 2000, acceptedMs: [HEALED_MS + 9000] },
    ]
    expect(lateIds(stories)).toEqual(['early'])
  })

  it('allows one backoff and the time to deliver the events ahead behind rejected ones', () => {
    const behind = (acceptedMs: number): Story[] => [
      ...rejected(100),
      { id: 'a', destination: 'rejecting', acceptedMs: [acceptedMs] },
    ]
    expect(lateIds(behind(4500))).toEqual([])
    expect(lateIds(behind(4501))).toEqual(['a'])
  })

  it('judges neither rejected events, nor those behind them in their key, nor those of the slow destination', () => {
    const stories: Story[] = [
      ...rejected(1, { key: 'k' }),
      { id: 'follower', destination: 'rejecting', key: 'k', acceptedMs: [HEALED_MS + 2] },
      { id: 'slow', destination: 'slow', acceptedMs: [50_000] },
    ]
    expect(judgeEvents(runOf(stories)).waits.judged).toBe(0)
  })

  it('counts from the last acceptance of the previous event of the key', () => {
    const stories = (acceptedMs: number): Story[] => [
      { id: 'head', key: 'k', acceptedMs: [100, 20_000] },
      { id: 'next', key: 'k', acceptedMs: [acceptedMs] },
    ]
    expect(lateIds(stories(22_000))).toEqual([])
    expect(lateIds(stories(22_001))).toEqual(['next'])
  })

  it('excuses an event that is buried among rejected ones of its type until an acceptable one follows', () => {
    const stories = (type: string, acceptedMs: number): Story[] => [
      { id: 'buried', destination: 'rejecting', acceptedMs: [acceptedMs] },
      ...rejected(5, { type, key: 'k' }),
      { id: 'blocked', destination: 'rejecting', key: 'k', committedMs: 10_000, acceptedMs: [] },
      { id: 'after', destination: 'rejecting', committedMs: 30_000, acceptedMs: [30_100] },
    ]
    expect(lateIds(stories('OrderCreated', 33_500))).toEqual([])
    expect(lateIds(stories('OrderCreated', 33_501))).toEqual(['buried'])
    expect(lateIds(stories('InvoiceImported', 3501))).toEqual(['buried'])
  })

  it('counts anew after an outage of its own destination, unless the event was late before it', () => {
    const stories = (acceptedMs: number): Story[] => [{ id: 'a', destination: 'throttling', acceptedMs: [acceptedMs] }]
    const outage = (fromMs: number): Partial<WaitingRun> => ({ outages: [{ destination: 'throttling', fromMs, toMs: 9000 }] })
    expect(lateIds(stories(12_500), outage(3500))).toEqual([])
    expect(lateIds(stories(12_501), outage(3500))).toEqual(['a'])
    expect(lateIds(stories(9001), outage(3501))).toEqual(['a'])
  })

  it('lets only the events of a dead relay wait for its lease', () => {
    const suspects = ['late', 'in time'].map((id) => ({ id, crashes: 1, seenMs: 13_000 }))
    const stories = [...aroundLimit(21_000), { id: 'not held', acceptedMs: [13_000] }]
    expect(lateIds(stories, { suspects })).toEqual(['late', 'not held'])
  })

  it('does not excuse a suspect when no relay had been killed', () => {
    const suspects = [{ id: 'a', crashes: 1, seenMs: 13_000 }]
    expect(lateIds([{ id: 'a', acceptedMs: [18_000] }], { suspects, kills: [{ atMs: 14_000, probed: [] }] })).toEqual(['a'])
  })

  it('lets a destination wait for the lease of a probe that a dead relay may have held', () => {
    const stories = (acceptedMs: number): Story[] => [{ id: 'a', destination: 'throttling', acceptedMs: [acceptedMs] }]
    const kills = [{ atMs: 1000, probed: ['throttling'] }]
    expect(lateIds(stories(17_500), { kills })).toEqual([])
    expect(lateIds(stories(17_501), { kills })).toEqual(['a'])
  })

  it('does not count the time in which the machine stalled or no relay ran', () => {
    const more = { stalls: [{ fromMs: 500, toMs: 3500 }], downtimes: [{ fromMs: 3000, toMs: 4500 }] }
    expect(lateIds(aroundLimit(6000), more)).toEqual(['late'])
  })
})

describe('the verdict on a run of the scenario waiting', () => {
  const good: Story[] = [
    { id: 'a', key: 'k', acceptedMs: [100, 300] },
    { id: 'b', key: 'k', acceptedMs: [200] },
  ]
  const charge = {
    id: 'a',
    destination: 'healthy',
    atMs: 150,
    failed: false,
    charged: 1,
    attempts: 1,
    claimedMs: 0,
    triedMs: null,
  }

  it('passes a good run, and counts its duplicates', () => {
    expect(judgeWaiting(runOf(good))).toMatchObject({ violations: [], figures: { committed: 2, judged: 2, duplicates: 1 } })
  })

  it.each<readonly [string, WaitingRun, string]>([
    ['waitedTooLong', runOf(aroundLimit(2000)), '1 waited too long at healthy: event late'],
    ['lost', runOf([...good, ...rejected(1, { acceptedMs: [] })]), 'at rejecting never arrived'],
    ['outOfOrder', runOf([...good, { id: 'c', key: 'k', acceptedMs: [150] }]), 'event c of key k at healthy arrived before'],
    ['wronglyCharged', runOf(good, { settled: [{ ...charge, code: 'Webhook429' }] }), 'was charged 1 for Webhook429'],
    ['leasesLost', runOf(good, { leasesLostMs: [20_000] }), 'a healthy relay lost a lease'],
    ['stuck', runOf(good, { stuck: 1 }), 'stuck: 1'],
  ])('reports %s', (figure, run, violation) => {
    expect(judgeWaiting(run)).toMatchObject({ figures: { [figure]: 1 }, violations: [expect.stringContaining(violation)] })
  })

  it('excuses a lease that was lost while the machine stalled', () => {
    const run = runOf(good, { leasesLostMs: [20_000], stalls: [{ fromMs: 17_000, toMs: 19_000 }] })
    expect(judgeWaiting(run)).toMatchObject({ violations: [], figures: { stalledPercent: 2 } })
  })

  it('fails a run that shows nothing', () => {
    expect(judgeWaiting(runOf([], { kills: [] })).violations).toEqual(['no wait was judged', 'no relay was killed'])
  })
})

describe('the plan of the scenario waiting', () => {
  const options = { seed: 7, seconds: 30, relays: 2 }

  it('follows from the seed', () => {
    expect(planWaiting(options)).toEqual(planWaiting(options))
    expect(planWaiting({ ...options, seed: 8 })).not.toEqual(planWaiting(options))
  })

  it.each([1, 2, 3])('has every kind of fault in 30 seconds with seed %i', (seed) => {
    const { writes, outages, kills } = planWaiting({ ...options, seed })
    const bursts = writes.flatMap(({ events }) => events.filter(({ isRejected }) => isRejected))
    expect(new Set(bursts.map(({ destination, type }) => `${destination} ${type}`)).size).toBe(4)
    expect(outages.length).toBeGreaterThan(1)
    expect(kills[0]).toMatchObject({ relay: 'all' })
  })
})
