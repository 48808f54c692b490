import { describe, expect, it } from 'vitest'
import { dispatcherRig as rig } from '../../support/dispatcher-rig.js'
import { acceptAll, accepted, fault, gate, perEntry } from '../../support/scripted-publisher.js'

const refuses = (...ids: readonly string[]) =>
  perEntry(({ id }) =>
    ids.includes(id) ? { kind: 'refused', fault: 'unclear', code: 'InternalError', reason: 'try again' } : undefined,
  )

describe('an event that is refused for an unclear reason (promise 6)', () => {
  it('is charged if the destination accepted another one meanwhile, whichever was answered first', async () => {
    for (const slow of ['1', '2']) {
      const { script, open } = gate()
      const { dispatcher, claim, reported } = rig((...sent) => (sent[0][0]?.id === slow ? script : refuses('1'))(...sent))
      claim([{ attempts: 1 }, { attempts: 1 }])
      await Promise.resolve()
      open(refuses('1'))
      await dispatcher.waitForRequests()
      expect(reported().outcomes).toEqual(['1 retry charged', '2 delivered'])
    }
  })

  it('is charged if the destination accepted another one between its last attempt and this one', async () => {
    const { dispatcher, claim, reported } = rig(refuses('1'))
    claim([{ attempts: 1, othersAccepted: true }])
    await dispatcher.waitForRequests()
    expect(reported().outcomes).toEqual(['1 retry charged'])
  })

  it('is charged nothing if the destination accepted others only before it was sent: that is how an outage begins', async () => {
    const { dispatcher, claim, clock, reported } = rig((events, request) => {
      if (request > 4) return fault()
      clock.advance(10)
      return acceptAll(events, request)
    })
    claim(Array.from({ length: 50 }, () => ({})))
    await dispatcher.waitForRequests()
    expect(reported().outcomes.filter((one) => !one.endsWith('delivered'))).toEqual(
      Array.from({ length: 10 }, (_, n) => `${41 + n} retry`),
    )
  })

  it('is charged nothing if there is nothing to compare it with, however often it was tried', async () => {
    const { dispatcher, claim, reported } = rig(refuses('1'))
    claim([{ attempts: 99, chargedAttempts: 2 }])
    await dispatcher.waitForRequests()
    expect(reported().outcomes).toEqual(['1 retry'])
  })

  it('fails with its last charged attempt; a throttled one never does', async () => {
    const { dispatcher, claim, reported } = rig(
      perEntry(({ id }) =>
        id === '3' ? undefined : { kind: 'refused', fault: id === '1' ? 'unclear' : 'busy', code: 'X', reason: 'x' },
      ),
    )
    claim([{ chargedAttempts: 2 }, { chargedAttempts: 2 }, {}])
    await dispatcher.waitForRequests()
    expect(reported().outcomes).toEqual(['1 failed charged', '2 retry', '3 delivered'])
  })

  it('has its verdict before its lease ends, though ever more events come that were refused before', async () => {
    const { dispatcher, claim, clock, reported } = rig(async (events) => {
      clock.advance(1000)
      if (clock.nowMs() < 20_000 && events[0]?.id !== 'more') claim([{ id: 'more', attempts: 1 }, { attempts: 1 }])
      return Promise.resolve(fault('TimeoutError'))
    })
    claim([{ attempts: 1 }], { sendMs: 5000 })
    let toldAtMs = Infinity
    const watch = dispatcher.context.answered
    for (let turn = 0; turn < 200 && toldAtMs === Infinity; turn++) {
      await watch.wait(0)
      if (reported().outcomes.includes('1 retry')) toldAtMs = clock.nowMs()
    }
    expect(toldAtMs).toBeLessThanOrEqual(7000)
    await dispatcher.waitForRequests()
  })
})

describe('a destination that accepts nothing', () => {
  it('gets one request at a time after the first failure, and is paused after the third; the rest is given back', async () => {
    const { dispatcher, claim, publisher, reported, telemetry } = rig(() => fault())
    claim(Array.from({ length: 100 }, () => ({})))
    await dispatcher.waitForRequests()
    expect(publisher.requests.length).toBeLessThanOrEqual(4) // those that were out already
    const { outcomes, pause } = reported()
    expect(outcomes.filter((one) => one.endsWith('unsent')).length).toBeGreaterThanOrEqual(60)
    expect(outcomes).toHaveLength(100)
    expect(pause).toMatchObject({ failures: 0, code: 'ServiceUnavailable' })
    expect(telemetry.logged('destination-fault').length).toBeGreaterThanOrEqual(3)
  })

  it('is paused anew as soon as the one event fails that tries it', async () => {
    const { dispatcher, claim, reported } = rig(() => fault())
    claim([{ attempts: 5 }], { failures: 4 })
    await dispatcher.waitForRequests()
    expect(reported().pause).toMatchObject({ failures: 4 })
  })

  it('is not paused for an event that was refused before, nor for one that can never be sent', async () => {
    const { dispatcher, claim, reported } = rig(
      perEntry(({ attempts }) => ({ kind: 'refused', fault: attempts > 0 ? 'unclear' : 'event', code: 'X', reason: 'x' })),
    )
    for (let round = 0; round < 5; round++) {
      claim([{ attempts: 1 }, {}])
      await dispatcher.waitForRequests()
    }
    expect(reported().pause).toBeNull()
  })

  it('is reported as paused though its events have no verdict yet when others are reported', async () => {
    const { script, open } = gate()
    const { dispatcher, claim, reported } = rig((events, request) => (request === 4 ? script(events, request) : fault()))
    claim(Array.from({ length: 40 }, () => ({})))
    while (dispatcher.hasCapacity) await Promise.resolve()
    expect(dispatcher.flush()).toBeNull()
    open(() => fault())
    await dispatcher.waitForRequests()
    expect(reported().pause).toMatchObject({ code: 'ServiceUnavailable' })
  })
})

describe('a dispatcher', () => {
  it('sends a key one after the other, each event when the one before is accepted', async () => {
    const { dispatcher, claim, publisher, reported } = rig(refuses('3'))
    claim(Array.from({ length: 5 }, () => ({ orderingKey: 'k' })))
    await dispatcher.waitForRequests()
    expect(publisher.requests.map((events) => events.map(({ id }) => id).join())).toEqual(['1', '2', '3'])
    expect(publisher.order.violations).toEqual([])
    expect(reported().outcomes).toEqual(['1 delivered', '2 delivered', '3 retry charged', '4 unsent', '5 unsent'])
  })

  it('releases events at their send deadline while the request ahead of them hangs', async () => {
    const { script, open } = gate()
    const { dispatcher, claim, clock, reported } = rig(script)
    claim([{ orderingKey: 'k' }, { orderingKey: 'k' }], { sendMs: 1000 })
    await new Promise((resolve) => setImmediate(resolve))
    clock.advance(1001)
    dispatcher.checkDeadlines()
    expect(dispatcher.flush()?.outcomes.map(([{ id }, { kind }]) => `${id} ${kind}`)).toEqual(['2 unsent'])
    open(acceptAll)
    await dispatcher.waitForRequests()
    expect(reported().outcomes).toEqual(['1 delivered'])
  })

  it('begins no request when the lease could end before its answer', async () => {
    const { dispatcher, claim, publisher, clock, reported } = rig((events) => {
      clock.advance(600)
      return { kind: 'answered', entries: events.map(accepted) }
    })
    claim(
      Array.from({ length: 5 }, () => ({ orderingKey: 'k' })),
      { sendMs: 1000 },
    )
    await dispatcher.waitForRequests()
    expect(publisher.requests).toHaveLength(2)
    expect(reported().outcomes).toEqual(['1 delivered', '2 delivered', '3 unsent', '4 unsent', '5 unsent'])
  })

  it('asks for a flush when an outcome is 200 ms old', async () => {
    const { dispatcher, claim, clock } = rig()
    claim([{}])
    await dispatcher.waitForRequests()
    expect(dispatcher.shouldFlush).toBe(false)
    clock.advance(200)
    expect(dispatcher.shouldFlush).toBe(true)
  })

  it('takes no more than two claims of events', async () => {
    const { script, open } = gate()
    const { dispatcher, claim } = rig(script)
    claim(Array.from({ length: 500 }, () => ({})))
    expect(dispatcher.hasCapacity).toBe(true)
    claim(Array.from({ length: 500 }, () => ({})))
    expect(dispatcher.hasCapacity).toBe(false)
    open()
    await dispatcher.waitForRequests()
  })
})
