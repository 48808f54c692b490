import { setTimeout as pause } from 'node:timers/promises'
import { beforeEach, expect, it } from 'vitest'
import type { OutboxStore } from '../../../src/core/ports/index.js'
import { relayRig } from '../../support/relay/relay.js'
import { gate, ScriptedPublisher } from '../../support/relay/scripted-publisher.js'

// Promise 12: settings limit a relay's memory use regardless of the backlog's size.

const rig = await relayRig()
beforeEach(() => rig.reset())

it.each([
  { of: 'rows', payload: `'{}'`, claimRows: 20, claimBytes: 700_000 },
  { of: 'bytes', payload: `'{"x": "' || repeat('x', 3990) || '"}'`, claimRows: 500, claimBytes: 64_000 },
] as const)(
  "a relay buffers less than three claims' worth of $of if its destination hangs",
  async ({ of, payload, claimRows, claimBytes }) => {
    // Each key has many events behind its first one.
    await rig.write(`SELECT 'Made', ${payload}, 'k' || i % 100, NULL FROM generate_series(1, 3000) i`)
    const claimedTotals = { rows: 0, bytes: 0 }
    const store: OutboxStore = {
      ...rig.store,
      claim: async (...request) => {
        const claims = await rig.store.claim(...request)
        for (const { payloadBytes } of claims.flatMap(({ events }) => events)) {
          claimedTotals.rows += 1
          claimedTotals.bytes += payloadBytes
        }
        return claims
      },
    }

    const queue = new ScriptedPublisher()
    const { script, open } = gate()
    queue.script = script
    const stop = new AbortController()

    const pass = rig.pass({ publishers: { queue }, settings: { claimRows, claimBytes }, store, stop: stop.signal })
    await expect.poll(() => queue.inFlight).toBeGreaterThan(0)
    const claimLimit = { rows: claimRows, bytes: claimBytes }[of]
    await expect.poll(() => claimedTotals[of]).toBeGreaterThan(claimLimit)

    // An unbounded relay would keep claiming during this time.
    await pause(1800)
    stop.abort()
    const countUnsent = async () =>
      (await rig.api.db.query('SELECT unnest(events) FROM outbox.leases')).length - queue.requests.flat().length
    await expect.poll(countUnsent).toBe(0) // The stopped relay releases its unsent events.

    expect(claimedTotals[of]).toBeLessThan(3 * claimLimit)
    open()
    await pass
  },
)

it('a relay fetches large payloads only for the requests in flight', async () => {
  await rig.write(`SELECT 'Made', '{"x": "' || repeat('x', 60000) || '"}', NULL, NULL FROM generate_series(1, 40)`)
  let fetchCount = 0
  const store: OutboxStore = {
    ...rig.store,
    readPayload: (...args) => {
      fetchCount += 1
      return rig.store.readPayload(...args)
    },
  }
  const queue = new ScriptedPublisher()
  const { script, open } = gate()
  queue.script = script

  const pass = rig.pass({ publishers: { queue }, settings: { requestsInFlight: 3 }, store })
  await expect.poll(() => queue.inFlight).toBe(3)
  expect(fetchCount).toBe(3)

  open()
  expect((await pass).totals.delivered).toBe(40)
  expect(queue.requests.every(({ length }) => length === 1)).toBe(true)
})
