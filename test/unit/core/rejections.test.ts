import { describe, expect, it } from 'vitest'
import type { OutboundEvent } from '../../../src/core/model/event.js'
import { rejectingPauseMs } from '../../../src/core/model/retry-delays.js'
import { dispatcherRig as rig } from '../../support/dispatcher-rig.js'
import { acceptAll, fault, gate, perEntry, type Script } from '../../support/scripted-publisher.js'

// Promise 20: how a dispatcher tells a destination that rejects some events from one that is unavailable.

const times = (count: number, changes: Partial<OutboundEvent> = {}) => Array.from({ length: count }, () => changes)
const rejectsAll: Script = () => fault('Internal')
const unavailable: Script = () => ({ ...fault(), fault: 'busy' })
const acceptsOnly =
  (id: string): Script =>
  (events, request) =>
    (events[0]?.id === id ? acceptAll : rejectsAll)(events, request)
const refusal = { kind: 'refused', code: 'X', reason: 'x' } as const
const webhook = { maxEntries: 1 }

describe('the probes of a claim', () => {
  it('are each sent alone, and start a backoff of at most 10 s if all are rejected', async () => {
    const { dispatcher, claim, publisher, reported } = rig(rejectsAll)
    claim(times(10), { failures: 9 })
    await dispatcher.waitForRequests()
    expect(publisher.requests.map(({ length }) => length)).toEqual(times(10).map(() => 1))
    expect(reported().pause).toMatchObject({ failures: 9, rejecting: true, pauseMs: 7500 })
  })

  it.each(['1', '10'])('start no backoff if probe %s is accepted', async (id) => {
    const { dispatcher, claim, publisher, reported } = rig(acceptsOnly(id), webhook)
    claim(times(10), { failures: 1 })
    await dispatcher.waitForRequests()
    expect([publisher.requests.length, reported().pause]).toEqual([10, null])
  })

  it('end as soon as the destination is unavailable, which starts the long backoff', async () => {
    const { dispatcher, claim, publisher, reported } = rig(unavailable)
    claim(times(10), { failures: 9 })
    await dispatcher.waitForRequests()
    expect(publisher.requests).toHaveLength(4)
    expect(reported().pause).toEqual({
      failures: 9,
      pauseMs: 45_000,
      code: 'ServiceUnavailable',
      reason: expect.any(String) as string,
    })
  })

  it('are spaced out by maxPerSecond', async () => {
    const { dispatcher, claim, publisher, clock } = rig(rejectsAll, { pace: { maxPerSecond: 2 } })
    claim(times(10), { failures: 1 })
    const sent: number[] = []
    for (let step = 0; step < 4; step++) {
      await dispatcher.waitForRequests()
      sent.push(publisher.requests.length)
      clock.advance(250)
      dispatcher.checkDeadlines()
    }
    expect(sent).toEqual([1, 1, 2, 2])
  })

  it('stay single events under maxPerSecond after one is accepted', async () => {
    const { dispatcher, claim, publisher, clock } = rig(acceptAll, { pace: { maxPerSecond: 2 } })
    claim(times(10), { failures: 1 })
    await dispatcher.waitForRequests()
    clock.advance(500)
    dispatcher.checkDeadlines()
    await dispatcher.waitForRequests()
    expect(publisher.requests.map(({ length }) => length)).toEqual([1, 1])
  })

  it('begin with the newest of each type, since a slow destination does not get them all', async () => {
    const { dispatcher, claim, publisher } = rig(rejectsAll)
    claim([{}, { eventType: 'Other' }, {}, {}, {}], { failures: 1 })
    await dispatcher.waitForRequests()
    expect(publisher.requests.flat().map(({ id }) => id)).toEqual(['5', '2', '4', '3', '1'])
  })

  it('stay below 200 requests in the first minute, even with the shortest default backoff', () => {
    let rounds = 0
    for (let atMs = 0; ; rounds++) {
      atMs += rejectingPauseMs(rounds, { baseMs: 500, capMs: 60_000 }, { next: () => 0 })
      if (atMs > 60_000) break
    }
    const [beforeThePause, retries] = [15 + 8, 20 + 16]
    expect(beforeThePause + retries + 10 * rounds).toBeLessThanOrEqual(200)
  })
})

describe('events that are older than the last recovery', () => {
  const older = (count: number) => times(count, { othersAccepted: true })

  it('are all attempted at full speed, without a charge or a backoff', async () => {
    const { dispatcher, claim, publisher, reported } = rig(rejectsAll)
    claim(older(200))
    await dispatcher.waitForRequests()
    expect(publisher.requests).toHaveLength(20)
    const { outcomes, pause } = reported()
    expect([outcomes.filter((outcome) => outcome.endsWith('retry')).length, pause]).toEqual([200, null])
  })

  it('start a backoff if the destination is unavailable, but not for timeouts among the rejections', async () => {
    const down = rig(unavailable, webhook)
    const flaky = rig((events, request) => (request % 10 === 0 ? unavailable : rejectsAll)(events, request), webhook)
    for (const { claim, dispatcher } of [down, flaky]) {
      claim(older(200))
      await dispatcher.waitForRequests()
    }
    expect([down.publisher.requests.length, flaky.publisher.requests.length]).toEqual([4, 200])
    expect([down.reported().pause?.code, flaky.reported().pause]).toEqual(['ServiceUnavailable', null])
  })
})

describe('a destination that is known to reject only some events', () => {
  const returnsAll = perEntry(() => ({ ...refusal, fault: 'unclear', destinationUp: true }))

  it('gets no backoff for a few rejections in a row', async () => {
    const { dispatcher, claim, reported } = rig(acceptsOnly('2'), webhook)
    claim(times(12))
    await dispatcher.waitForRequests()
    expect(reported().pause).toBeNull()
  })

  it('gets a backoff for many rejections, and then only one event of a claim that was under way', async () => {
    const { dispatcher, claim, publisher, reported } = rig(returnsAll, webhook)
    claim(times(200))
    await dispatcher.waitForRequests()
    expect([publisher.requests.length, reported().pause?.rejecting]).toEqual([18, true])
    claim(times(200))
    await dispatcher.waitForRequests()
    expect(publisher.requests).toHaveLength(19)
  })

  it('gets no backoff for one rejection a second', async () => {
    const { dispatcher, claim, clock, reported } = rig(returnsAll, webhook)
    for (let second = 0; second < 30; second++) {
      claim(times(1))
      await dispatcher.waitForRequests()
      clock.advance(1000)
    }
    expect(reported().pause).toBeNull()
  })
})

describe('a retry', () => {
  const outcomesOf = async (script: Script, count: number) => {
    const { dispatcher, claim } = rig(script)
    claim(times(count))
    await dispatcher.waitForRequests()
    return dispatcher.flush()?.outcomes.map(([, outcome]) => outcome) ?? []
  }

  it.each([
    ['its request of its own failed', rejectsAll, 1, true],
    ['its entry was refused', perEntry(() => ({ ...refusal, fault: 'unclear' })), 2, true],
    ['a request that it shared failed', rejectsAll, 2, false],
    ['the destination was unavailable', unavailable, 1, false],
  ])('says whether the event itself was rejected, if %s', async (_, script, count, isRejected) => {
    expect((await outcomesOf(script, count)).map((outcome) => 'rejected' in outcome)).toEqual(times(count).map(() => isRejected))
  })

  it('comes after seconds if other subscribers get a copy each time', async () => {
    const nack = perEntry(() => ({ ...refusal, fault: 'busy', destinationUp: true, partlyDelivered: true }))
    expect(await outcomesOf(nack, 1)).toMatchObject([{ kind: 'retry', delayMs: 6000, charge: false }])
  })

  it('leaves half of the requests to first attempts until one succeeds', async () => {
    const { dispatcher, claim } = rig()
    const allowed = [dispatcher.claimLimits.maxRetries]
    claim(times(2, { attempts: 1 }))
    allowed.push(dispatcher.claimLimits.maxRetries)
    await dispatcher.waitForRequests()
    expect([...allowed, dispatcher.claimLimits.maxRetries]).toEqual([2, 0, 8])
  })

  it('counts against the next claim until its rejection is settled', async () => {
    const { dispatcher, claim } = rig(rejectsAll)
    claim(times(7, { attempts: 1 }))
    await dispatcher.waitForRequests()
    const before = dispatcher.claimLimits.maxRetries
    dispatcher.flush()
    expect([before, dispatcher.claimLimits.maxRetries]).toEqual([1, 2])
  })
})

describe("a destination's own pace", () => {
  it('sets its concurrency, and lengthens its lease by as much as its timeout', async () => {
    const { script, open } = gate()
    const { dispatcher, claim } = rig(script, { ...webhook, pace: { requestsInFlight: 2, requestTimeoutMs: 30_000 } })
    claim(times(10))
    expect([dispatcher.requests.size, dispatcher.claimLimits.extraLeaseMs]).toEqual([2, 29_000])
    open()
    await dispatcher.waitForRequests()
  })

  it('with maxPerSecond claims nothing that would wait for a request, and then go out in a burst', async () => {
    const { script, open } = gate()
    const { dispatcher, claim } = rig(script, { ...webhook, pace: { maxPerSecond: 20 } })
    expect(dispatcher.claimLimits).toMatchObject({ maxPerSecond: 20, headsOnly: true })
    claim(times(3))
    expect(dispatcher.hasCapacity).toBe(true)
    claim(times(1))
    expect(dispatcher.hasCapacity).toBe(false)
    open()
    await dispatcher.waitForRequests()
    expect([dispatcher.hasCapacity, dispatcher.shouldFlush]).toEqual([true, true])
  })
})
