import { beforeEach, describe, expect, it } from 'vitest'
import type { ServiceResponse } from '../../../../src/local/shared/service.js'
import { relayRig, steppedClock } from '../../../support/relay/relay.js'
import { gate, ScriptedPublisher } from '../../../support/relay/scripted-publisher.js'

// A disconnected call may still arrive long after its retry.

const rig = await relayRig()
beforeEach(() => rig.reset())

const write = (count: number) =>
  rig.write(`SELECT 'Made', '{}', 'key-' || i % 7, NULL FROM generate_series(1, ${count}) i`)
/** Reads every row that a relay could change, including its version. */
const readRowVersions = () =>
  rig.api.db.query(
    `SELECT 'queue', event_id, xmin::text FROM outbox.queue UNION ALL SELECT 'receipt', event_id, xmin::text FROM outbox.receipts ORDER BY 1, 2`,
  )
const countLeasedEvents = async () =>
  (await rig.api.db.query('SELECT unnest(events) FROM outbox.leases WHERE until > now()')).length
const expectDeliveredOnce = async (events: number, ...queues: readonly ScriptedPublisher[]) => {
  const ids = queues.flatMap((queue) => queue.acceptedIds())
  expect(ids).toHaveLength(events)
  expect(new Set(ids).size).toBe(events)
  expect(await rig.status(`status = 'delivered' AND attempts = 1`)).toHaveLength(events)
  expect(queues.flatMap(({ order }) => order.violations)).toEqual([])
}

/** Delays the next call to this routine. The returned function releases the call and resolves to its row count. */
function holdBack(name: string): () => Promise<number> {
  let arrive = (): void => undefined
  let onResponse: (lateResponse: ServiceResponse) => void = () => undefined
  const until = new Promise<void>((resolve) => (arrive = resolve))
  const response = new Promise<ServiceResponse>((resolve) => (onResponse = resolve))
  rig.api.inject({ match: `.${name}(`, fault: { kind: 'late', until, arrived: onResponse } })
  return async () => {
    arrive()
    const { status, body } = await response

    expect(status).toBe(200)
    return (JSON.parse(body.toString()) as { records: readonly unknown[] }).records.length
  }
}

/** Runs a pass that times out while retrying a call to this routine. */
async function runPassUntilTimeout(name: string, queue: ScriptedPublisher): Promise<void> {
  let lateMs = 0
  const stepped = steppedClock()
  const clock = { ...stepped, nowMs: () => stepped.nowMs() + lateMs }
  const meanwhile = () => Promise.resolve((lateMs = 3_600_000))
  rig.api.inject({ match: `.${name}(`, fault: { kind: 'reset', meanwhile }, times: 1000 })

  await expect(rig.pass({ publishers: { queue }, clock })).rejects.toMatchObject({ kind: 'ambiguous' })
  rig.api.clearFaults()
}

describe('a claim request that reaches the database late', () => {
  it("returns the same events as its retry while they're in flight", async () => {
    const queue = new ScriptedPublisher()
    const { script, open } = gate()
    queue.script = script
    await write(40)
    const releaseCall = holdBack('claim')

    const pass = rig.pass({ publishers: { queue }, passMs: 60_000 })
    await expect.poll(() => queue.inFlight).toBeGreaterThan(0)
    expect(await releaseCall()).toBe(40)

    open()
    expect((await pass).totals).toMatchObject({ delivered: 40, leaseLost: 0 })
    await expectDeliveredOnce(40, queue)
  })

  it("doesn't lease new events after the events from its retry were delivered", async () => {
    const queue = new ScriptedPublisher()
    await write(40)
    const releaseCall = holdBack('claim')

    await rig.pass({ publishers: { queue } })
    await write(40)
    expect(await releaseCall()).toBe(0)

    await rig.pass({ publishers: { queue } })
    await expectDeliveredOnce(80, queue)
  })

  it('delays its events only until the lease expires if the relay has already timed out', async () => {
    const queue = new ScriptedPublisher()
    await write(40)
    const releaseCall = holdBack('claim')
    await runPassUntilTimeout('claim', queue)
    expect(await releaseCall()).toBe(40)

    await rig.pass({ publishers: { queue } })
    expect(queue.accepted).toEqual([])

    await rig.endLeases()
    await rig.drain({ publishers: { queue } })
    await expectDeliveredOnce(40, queue)
  })
})

describe('a settle request that reaches the database late', () => {
  it('changes nothing if its retry succeeded and later events with the same keys are in flight', async () => {
    const [queue, next] = [new ScriptedPublisher(), new ScriptedPublisher()]
    await write(40)
    const releaseCall = holdBack('settle')
    expect((await rig.pass({ publishers: { queue } })).totals).toMatchObject({ delivered: 40, leaseLost: 0 })

    const { script, open } = gate()
    next.script = script
    await write(40)
    const pass = rig.pass({ publishers: { queue: next }, passMs: 60_000 })
    await expect.poll(() => next.inFlight).toBeGreaterThan(0)
    const [before, leasedCount] = [await readRowVersions(), await countLeasedEvents()]
    await releaseCall()
    expect([await readRowVersions(), await countLeasedEvents()]).toEqual([before, leasedCount])

    open()
    expect((await pass).totals).toMatchObject({ delivered: 40, leaseLost: 0 })
    await expectDeliveredOnce(80, queue, next)
  })

  /** Runs a relay that gets no response to its settlement, so its deliveries aren't recorded. */
  const giveUp = async (queue: ScriptedPublisher) => {
    await write(40)
    const releaseCall = holdBack('settle')
    await runPassUntilTimeout('settle', queue)

    expect(await rig.status(`status = 'delivered'`)).toEqual([])
    return releaseCall
  }

  it('prevents its events from being resent if the relay has timed out but the lease is still valid', async () => {
    const queue = new ScriptedPublisher()
    const releaseCall = await giveUp(queue)
    const sentCount = queue.accepted.length
    await releaseCall()
    const recordedCount = (await rig.status(`status = 'delivered'`)).length
    expect(recordedCount).toBeGreaterThan(0)

    await rig.endLeases()
    await rig.drain({ publishers: { queue } })
    expect(queue.accepted).toHaveLength(40 + sentCount - recordedCount)
    expect(queue.order.violations).toEqual([])
  })

  it('changes nothing after another relay has resent its events', async () => {
    const queue = new ScriptedPublisher()
    const releaseCall = await giveUp(queue)
    const sentCount = queue.accepted.length
    await rig.endLeases()

    await rig.drain({ publishers: { queue } })
    const before = await readRowVersions()
    await releaseCall()

    expect(await readRowVersions()).toEqual(before)
    expect(queue.accepted).toHaveLength(40 + sentCount)
    expect(new Set(queue.acceptedIds()).size).toBe(40)
  })
})
