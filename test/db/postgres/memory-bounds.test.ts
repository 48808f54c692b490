import { setTimeout as pause } from 'node:timers/promises'
import { beforeEach, expect, it } from 'vitest'
import type { OutboxStore } from '../../../src/core/ports/index.js'
import { relayRig } from '../../support/relay/relay.js'
import { gate, ScriptedPublisher } from '../../support/relay/scripted-publisher.js'

// Promise 12: settings bound what a relay holds, however much waits.

const rig = await relayRig()
beforeEach(() => rig.reset())

it.each([
  { of: 'rows', payload: `'{}'`, claimRows: 20, claimBytes: 700_000 },
  { of: 'bytes', payload: `'{"x": "' || repeat('x', 3990) || '"}'`, claimRows: 500, claimBytes: 64_000 },
] as const)(
  'a relay whose destination does not respond holds less than three claims of $of',
  async ({ of, payload, claimRows, claimBytes }) => {
    // keys with long lines behind their first event
    await rig.write(`SELECT 'Made', ${payload}, 'k' || i % 100, NULL FROM generate_series(1, 3000) i`)
    const held = { rows: 0, bytes: 0 }
    const store: OutboxStore = {
      ...rig.store,
      claim: async (...request) => {
        const claims = await rig.store.claim(...request)
        for (const { payloadBytes } of claims.flatMap(({ events }) => events)) {
          held.rows += 1
          held.bytes += payloadBytes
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
    const claim = { rows: claimRows, bytes: claimBytes }[of]
    await expect.poll(() => held[of]).toBeGreaterThan(claim)
    // A relay without a bound would go on claiming during this time.
    await pause(1800)
    stop.abort()
    const unsent = async () =>
      (await rig.api.db.query('SELECT unnest(events) FROM outbox.leases')).length - queue.requests.flat().length
    await expect.poll(unsent).toBe(0) // its time is over: it has given the rest back
    expect(held[of]).toBeLessThan(3 * claim)
    open()
    await pass
  },
)

it('a large payload is fetched when its request starts, so memory is bounded by the requests in flight', async () => {
  await rig.write(`SELECT 'Made', '{"x": "' || repeat('x', 60000) || '"}', NULL, NULL FROM generate_series(1, 40)`)
  let fetched = 0
  const store: OutboxStore = {
    ...rig.store,
    readPayload: (...given) => {
      fetched += 1
      return rig.store.readPayload(...given)
    },
  }
  const queue = new ScriptedPublisher()
  const { script, open } = gate()
  queue.script = script
  const pass = rig.pass({ publishers: { queue }, settings: { requestsInFlight: 3 }, store })
  await expect.poll(() => queue.inFlight).toBe(3)
  expect(fetched).toBe(3)
  open()
  expect((await pass).totals.delivered).toBe(40)
  expect(queue.requests.every(({ length }) => length === 1)).toBe(true)
})
