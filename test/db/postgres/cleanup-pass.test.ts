import { randomUUID } from 'node:crypto'
import { beforeEach, describe, expect, it } from 'vitest'
import { cleanupPass, type CleanupPassOptions } from '../../../src/core/relay/cleanup-pass.js'
import { deadlineAfter } from '../../../src/platform/deadline.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'
import { relayRig } from '../../support/relay/relay.js'
import { fault, perEntry, ScriptedPublisher } from '../../support/relay/scripted-publisher.js'

// Promise 13: cleanup works in small batches and deletes only events that are finished everywhere and past retention.

const rig = await relayRig()
beforeEach(() => rig.reset())

async function runCleanup(changes: Partial<CleanupPassOptions> = {}) {
  const telemetry = new RecordingTelemetry()
  const totals = await cleanupPass({
    store: rig.store,
    id: randomUUID(),
    retentionSeconds: 7 * 86_400,
    maxRows: 10,
    telemetry,
    clock: systemClock,
    deadline: deadlineAfter(systemClock, 30_000),
    hardDeadline: deadlineAfter(systemClock, 30_000),
    ...changes,
  })
  return { totals, telemetry }
}

/**
 * Creates 25 old and 5 recent deliveries. Also creates one event in each of these states: failed, pending, scheduled,
 * and pending at one of two destinations.
 */
async function seedEvents(): Promise<void> {
  const [queue, down] = [new ScriptedPublisher(), new ScriptedPublisher()]
  down.script = () => fault()
  await rig.configure(
    ['queue', 'down'],
    [
      { eventType: 'Both', to: ['queue', 'down'] },
      { eventType: '*', to: 'queue' },
    ],
  )
  const publishers = { queue, down }

  // No retry becomes due, so each pass finishes before its deadline.
  const settings = { policy: { maxAttempts: 10, baseMs: 60_000, capMs: 60_000 } }
  await rig.write(
    `SELECT 'Old', '{}', NULL, NULL FROM generate_series(1, 25) i UNION ALL SELECT 'New', '{}', NULL, NULL FROM generate_series(1, 5) i`,
  )
  await rig.write(`SELECT 'Both', '{}', NULL, NULL`)

  await rig.pass({ publishers, settings })
  queue.script = perEntry(() => ({ kind: 'refused', fault: 'event', code: 'Malformed', reason: 'x' }))
  await rig.write(`SELECT 'Failed', '{}', NULL, NULL`)

  await rig.pass({ publishers, settings })
  await rig.write(`SELECT 'Waiting', '{}', NULL, NULL`)
  await rig.api.db.query(
    `INSERT INTO outbox.events (event_type, payload, available_at) VALUES ('Scheduled', '{}', now() + interval '1 hour')`,
  )
  await rig.api.db.query(
    `UPDATE outbox.receipts SET at = now() - interval '8 days' WHERE event_id IN (SELECT id FROM outbox.events WHERE event_type <> 'New')`,
  )
  // Queued events must be kept regardless of their age.
  await rig.api.db.query(
    `UPDATE outbox.queue SET due_at = now() - interval '90 days', failed_at = failed_at - interval '90 days'`,
  )
}

describe('cleanup', () => {
  it('deletes only fully delivered events that are past retention, in bounded transactions', async () => {
    await seedEvents()
    rig.api.requests.length = 0
    const { totals, telemetry } = await runCleanup()
    expect(totals).toEqual({ deleted: 25, behind: false })
    expect(telemetry.metrics).toEqual([{ name: 'CleanupBehind', value: 0, destination: undefined }])
    expect(rig.api.requests.filter(({ sql }) => sql?.includes('.cleanup_batch(')).length).toBe(4)

    const remainingEvents = await rig.api.db.query(
      `SELECT event_type, count(*)::int AS n FROM outbox.events GROUP BY 1 ORDER BY 1`,
    )
    expect(remainingEvents).toEqual([
      { event_type: 'Both', n: 1 },
      { event_type: 'Failed', n: 1 },
      { event_type: 'New', n: 5 },
      { event_type: 'Scheduled', n: 1 },
      { event_type: 'Waiting', n: 1 },
    ])
    expect(await rig.api.db.query('SELECT 1 FROM outbox.receipts')).toHaveLength(6)
    expect(await rig.api.db.query('SELECT kind, totals FROM outbox.passes ORDER BY started_at DESC LIMIT 1')).toEqual([
      { kind: 'cleanup', totals: { ...totals, retentionSeconds: 7 * 86_400 } },
    ])
  })

  it("stops at its deadline and reports that it's behind", async () => {
    await seedEvents()
    const { totals, telemetry } = await runCleanup({ deadline: { remainingMs: () => 0 } })

    expect(totals).toEqual({ deleted: 0, behind: true })
    expect(telemetry.sum('CleanupBehind')).toBe(1)
  })

  it('deletes each expired event once if two runs are concurrent', async () => {
    await seedEvents()
    const results = await Promise.all([runCleanup({ maxRows: 2 }), runCleanup({ maxRows: 2 })])
    expect(results[0].totals.deleted + results[1].totals.deleted).toBe(25)
  })
})
