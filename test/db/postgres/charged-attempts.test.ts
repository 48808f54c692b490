import { beforeEach, describe, expect, it } from 'vitest'
import type { RelayPassSettings } from '../../../src/core/relay/relay-pass.js'
import { relayRig } from '../../support/relay/relay.js'
import { acceptAll, fault, perEntry, ScriptedPublisher, type Script } from '../../support/relay/scripted-publisher.js'

// Promise 6: an attempt counts against an event only if the event caused the failure.

const rig = await relayRig()
beforeEach(() => rig.reset())

const write = (type: string, count = 1) =>
  rig.write(`SELECT '${type}', '{}', NULL, NULL FROM generate_series(1, ${count})`)
const buildRejection = (kind: 'unclear' | 'busy') =>
  ({ kind: 'refused', fault: kind, code: 'InternalError', reason: 'no' }) as const
/** Long delays let the test decide when the next attempt runs. */
const settings: Partial<RelayPassSettings> = { policy: { maxAttempts: 3, baseMs: 60_000, capMs: 60_000 } }
/** Makes all retries due and clears any backoff. */
const skipDelays = async () => {
  await rig.api.db.query(`UPDATE outbox.queue SET next_at = now() WHERE next_at IS NOT NULL`)
  await rig.api.db.query(`UPDATE outbox.destinations SET paused_until = '-infinity'`)
}

/** A destination can reject an event by failing either its entry or the whole request. */
const rejections: readonly (readonly [string, Script])[] = [
  ['its batch entry fails', perEntry(({ eventType }) => (eventType === 'Bad' ? buildRejection('unclear') : undefined))],
  [
    'the response omits its batch entry',
    perEntry(({ eventType }) => (eventType === 'Bad' ? { kind: 'missing' } : undefined)),
  ],
  [
    'every request that contains it fails',
    (events, request) =>
      events.some(({ eventType }) => eventType === 'Bad') ? fault('InternalFailure') : acceptAll(events, request),
  ],
]

describe.each(rejections)('an event that its destination always rejects (%s)', (_, script) => {
  it('is marked as failed after maxAttempts if other events are being accepted', async () => {
    const queue = new ScriptedPublisher()
    queue.script = script
    await write('Bad')

    for (let pass = 0; pass < 6; pass++) {
      await write('Good', 5)
      await skipDelays()
      await rig.pass({ publishers: { queue }, settings })
    }
    await skipDelays()

    await rig.pass({ publishers: { queue }, settings })

    expect(await rig.status(`event_type = 'Bad'`)).toMatchObject([{ status: 'failed', attempts: 3 }])
    expect(await rig.status(`event_type = 'Good' AND status <> 'delivered'`)).toEqual([])
  })

  it('stays pending without using up attempts if no other event is being accepted', async () => {
    const queue = new ScriptedPublisher()
    queue.script = script
    await write('Bad')
    for (let pass = 0; pass < 8; pass++) {
      await skipDelays()
      await rig.pass({ publishers: { queue }, settings })
    }

    expect(queue.requests.length).toBeGreaterThanOrEqual(8)
    expect(await rig.status()).toMatchObject([{ status: 'pending', attempts: 0 }])
  })
})

it("a throttled event doesn't use up attempts even if others are accepted", async () => {
  const queue = new ScriptedPublisher()
  queue.script = perEntry(({ eventType }) => (eventType === 'Slow' ? buildRejection('busy') : undefined))
  await write('Slow')

  for (let pass = 0; pass < 6; pass++) {
    await write('Good', 5)
    await skipDelays()
    await rig.pass({ publishers: { queue }, settings })
  }

  expect(await rig.status(`event_type = 'Slow'`)).toMatchObject([{ status: 'pending', attempts: 0, last_error: 'no' }])
})
