import { randomUUID } from 'node:crypto'
import { beforeEach, describe, expect, it } from 'vitest'
import { deadlineAfter } from '../../../../src/platform/deadline.js'
import { cleanupPass } from '../../../../src/core/relay/cleanup-pass.js'
import { systemClock } from '../../../../src/platform/system-clock.js'
import { callFailures } from '../../../support/database/data-api.js'
import { relayRig } from '../../../support/relay/relay.js'
import { ScriptedPublisher } from '../../../support/relay/scripted-publisher.js'
import { RecordingTelemetry } from '../../../support/telemetry/recording-telemetry.js'

// Combines each relay call with each Data API failure mode.

const rig = await relayRig()
beforeEach(() => rig.reset())

const eventCount = 60

describe.each(['claim', 'payload_chunks', 'settle', 'record_pass'])('a relay with a faulty %s call', (name) => {
  it.each(callFailures)('delivers and records every event once, in order, if the call %s', async (_, fault) => {
    const [a, b] = [new ScriptedPublisher(), new ScriptedPublisher()]
    await rig.configure(['a', 'b'], [{ eventType: '*', to: ['a', 'b'] }])
    await rig.write(
      `SELECT 'Made', '{"i": ' || i || '}', 'key-' || i % 9, NULL FROM generate_series(1, ${eventCount - 1}) i`,
    )

    // This payload is too large for a claim, so it's fetched separately.
    await rig.write(`SELECT 'Made', '{"x": "' || repeat('x', 60000) || '"}', 'key-3', NULL`)
    rig.api.requests.length = 0
    rig.api.inject({ match: `.${name}(`, fault, times: 2 })

    const { totals, telemetry } = await rig.pass({ publishers: { a, b }, passMs: 60_000 })
    expect(rig.api.requests.filter(({ sql }) => sql?.includes(`.${name}(`)).length).toBeGreaterThan(
      fault.kind === 'twice' ? 0 : 1,
    )

    const recorded = await rig.status(`status = 'delivered' AND attempts = 1`)
    for (const [destination, { accepted, order }] of Object.entries({ a, b })) {
      expect(accepted).toHaveLength(eventCount)
      expect(accepted.map(({ id }) => id).sort()).toEqual(
        recorded.filter((row) => row.destination === destination).map(({ id }) => id),
      )
      expect(order.violations).toEqual([])
    }
    expect(totals).toMatchObject({ delivered: 2 * eventCount, retried: 0, failed: 0, leaseLost: 0 })
    expect(telemetry.samples('DeliveryLatency')).toBe(2 * eventCount)

    const leftoversSql = `SELECT (SELECT count(*)::int FROM outbox.queue) AS queue, (SELECT count(*)::int FROM outbox.leases WHERE events <> '{}') AS leases`
    expect(await rig.api.db.query(leftoversSql)).toEqual([{ queue: 0, leases: 0 }])
    expect(await rig.api.db.query('SELECT totals FROM outbox.passes')).toMatchObject([{ totals }])
  })
})

it('cleanup deletes all expired events and no others if cleanup_batch responses are lost', async () => {
  await rig.write(`SELECT 'Expired', '{}', NULL, NULL FROM generate_series(1, 35)`)
  await rig.write(`SELECT 'Recent', '{}', NULL, NULL`)
  await rig.drain({ publishers: { queue: new ScriptedPublisher() } })
  await rig.write(`SELECT 'Pending', '{}', NULL, NULL`)
  await rig.api.db.query(`UPDATE outbox.receipts SET at = at - interval '2 hours'
    WHERE event_id IN (SELECT id FROM outbox.events WHERE event_type = 'Expired')`)
  rig.api.inject({ match: '.cleanup_batch(', fault: { kind: 'drop-reply' }, times: 2 })

  const deadline = deadlineAfter(systemClock, 60_000)
  const totals = await cleanupPass({
    store: rig.store,
    id: randomUUID(),
    retentionSeconds: 3600,
    maxRows: 10,
    telemetry: new RecordingTelemetry(),
    clock: systemClock,
    deadline,
    hardDeadline: deadline,
  })

  // The total doesn't include the two batches whose responses were lost: 35 - 2 * 10.
  expect(totals).toEqual({ deleted: 15, behind: false })
  expect(await rig.api.db.query('SELECT event_type FROM outbox.events ORDER BY 1')).toEqual([
    { event_type: 'Pending' },
    { event_type: 'Recent' },
  ])
  expect(await rig.status()).toMatchObject([{ status: 'delivered' }, { status: 'pending' }])
})
