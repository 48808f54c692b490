import { randomUUID } from 'node:crypto'
import { beforeEach, describe, expect, test } from 'vitest'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { cleanupPass } from '../../../src/core/relay/cleanup-pass.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { countQueued, previewAction } from '../../../src/store/actions/actions.js'
import { retryAfter, delivered, failed, ids, startQueueRig, unsent } from '../../support/database/queue-rig.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'
import { drain } from '../races/sessions.js'

// Promises 3 and 14: actions preserve the order of each key, and batched actions terminate.

const rig = await startQueueRig('action_order')
const { write, claim, settle, act, query, executor, dialect, store } = rig

const destinations = ['a', 'b', 'c']
const routes = [
  { eventType: 'A', to: 'a' },
  { eventType: 'B', to: 'b' },
]
beforeEach(() => rig.clear(destinations, routes))

describe('a reroute', () => {
  test('does not move an event while an earlier event with the same key is in flight', async () => {
    const written = await write('A', 'k', 4)
    const otherIds = [...(await write('A', 'other')), ...(await write('A'))]
    const probe = await claim('a', { maxRows: 1 })
    const filter = { destination: 'a', to: 'c' }

    expect(await previewAction(executor, 'outbox', { action: 'reroute', filter })).toMatchObject({ sample: otherIds })
    expect(await act('reroute', filter)).toBe(2)
    expect(await countQueued(executor, 'outbox', filter)).toMatchObject([{ pending: 4, held: 4 }])
    expect(ids(await drain(rig, 'c'))).toEqual(otherIds)

    await settle('a', probe, retryAfter(60_000))
    expect(await act('reroute', filter)).toBe(4)
    expect(ids(await drain(rig, 'c'))).toEqual(written)
  })

  test('skips an ordering key only if the key has an event in flight at a source destination', async () => {
    await write('A', 'k')
    await write('B', 'k')
    await claim('a')

    expect(await act('reroute', { to: 'c' })).toBe(0)
    expect(await act('reroute', { destination: 'b', to: 'c' })).toBe(1)
    expect(await act('reroute', { to: 'a' })).toBe(1)
  })
})

describe('a replay', () => {
  test("restores commit order if a key's first event was discarded after its later events", async () => {
    const written = await write('A', 'k', 4)
    const inFlight = await claim('a', { maxRows: 1 })
    expect(await act('discard', {})).toBe(3)

    await settle('a', inFlight, unsent)
    expect(await act('discard', {})).toBe(1)

    for (let batch = 0; batch < 2; batch++) {
      expect(await act('replay', { status: 'discarded' }, { maxRows: 2 })).toBe(2)
    }
    expect(ids(await drain(rig))).toEqual(written)
  })

  test('queues each discarded unrouted event once with the replay ID after a matching route is added', async () => {
    const written = await write('Late', 'k', 4)
    await act('discard', { destination: '' })
    await rig.configure(destinations, [...routes, { eventType: 'Late', to: ['a', 'b'] }])

    const replayId = randomUUID()
    const filter = { status: 'discarded', replayId, again: true }

    for (const batch of [written.slice(0, 2), written.slice(2)]) {
      expect(await act('replay', filter, { maxRows: 2 })).toBe(2)
      expect(await drain(rig)).toMatchObject(batch.map((id) => ({ id, replayId, again: true })))
    }
    expect(await act('replay', filter)).toBe(0)
    expect(await act('replay', { status: 'discarded' })).toBe(0)
  })

  test('continues past a batch of events that were deleted manually', async () => {
    await write('A', 'deleted', 2)
    const remainingIds = await write('A', 'kept')
    await drain(rig)
    await query(`DELETE FROM outbox.events WHERE ordering_key = 'deleted'`)

    expect(await act('replay', {}, { maxRows: 2 })).toBe(1)
    expect(ids(await claim('a'))).toEqual(remainingIds)
  })
})

test.each([
  ['redrive', failed],
  ['send', retryAfter(60_000)],
])(
  'repeated batches of the %s action retry every event once even if each event is rejected again',
  async (action, outcome) => {
    const written = await write('A', null, 6)
    await settle('a', await claim('a'), outcome)

    const retried: string[] = []
    for (let batch = 0; batch < 3; batch++) {
      expect(await act(action, {}, { maxRows: 2 })).toBe(2)
      const events = await claim('a')
      retried.push(...ids(events))
      await settle('a', events, outcome)
    }

    expect(retried).toEqual(written)
  },
)

test('cleanup terminates even if events keep expiring', async () => {
  const written = await write('A', null, 20)
  await settle('a', await claim('a'), delivered)
  // Two events are older than the one-hour retention period. The others expire at a rate of one per minute.
  for (const [index, id] of written.entries()) {
    const ageMs = 3_600_000 + 90_000 - index * 60_000
    await query(`UPDATE outbox.receipts SET at = ${dialect.now} - ${dialect.ms(ageMs)} WHERE event_id = '${id}'`)
  }

  let nowMs = 0
  const cleanupThatTakesAMinute: typeof store.cleanupBatch = async (...call) => {
    const progress = await store.cleanupBatch(...call)
    await query(`UPDATE outbox.receipts SET at = at - ${dialect.ms(60_000)}`)
    nowMs += 60_000
    return progress
  }

  const deadline = deadlineAfter(systemClock, 60_000)
  const totals = await cleanupPass({
    store: { ...store, cleanupBatch: cleanupThatTakesAMinute },
    id: randomUUID(),
    retentionSeconds: 3600,
    maxRows: 1,
    telemetry: new RecordingTelemetry(),
    clock: { nowMs: () => nowMs },
    deadline,
    hardDeadline: deadline,
  })

  expect(totals).toEqual({ deleted: 2, behind: false })
})
