import { randomUUID } from 'node:crypto'
import { setTimeout as pause } from 'node:timers/promises'
import pg from 'pg'
import { afterAll, describe, expect, it } from 'vitest'
import { readQueue } from '../../support/destinations/queue-reader.js'
import { startTestStack } from '../../support/local-stack/test-stack.js'

// Promise 13: cleanup deletes only events that are finished at every destination.

const events = Number(process.env['OUTBOX_CHAOS_EVENTS'] ?? 2000)
const seed = Number(process.env['OUTBOX_SEED'] ?? Date.now() % 1_000_000)
const cleanupRows = 100
const scheduledCount = 20

const { stack, lines } = await startTestStack({
  relays: 3,
  config: { relay: { retryBaseMs: 50, maxHelpers: 0 } },
  // The minimum retention is one minute, so `operate` backdates the receipts.
  environment: { OUTBOX_RETENTION_SECONDS: '60', OUTBOX_CLEANUP_ROWS: String(cleanupRows) },
  periods: { cleanup: 1 },
})
const db = new pg.Pool({ connectionString: stack.description.databaseUrl, max: 4 })
afterAll(() => db.end())
const queryRows = async <Row extends pg.QueryResultRow>(sql: string) => (await db.query<Row>(sql)).rows

describe(`cleanup running concurrently with relays (seed ${seed}; OUTBOX_SEED replays the faults)`, () => {
  it(`deletes ${events} events only after delivery or an audited discard and keeps scheduled events`, async () => {
    stack.faults.set({
      seed,
      rules: [
        {
          service: 'sqs',
          rate: 0.03,
          fault: { kind: 'entry-error', code: 'InvalidMessageContents', senderFault: true },
        },
        { service: 'sqs', rate: 0.03, fault: { kind: 'entry-error', code: 'InternalError' } },
        { service: 'sqs', operation: 'SendMessageBatch', rate: 0.02, fault: { kind: 'drop-reply' } },
        ...['.cleanup_batch(', '.settle('].map((match) => ({
          service: 'rds-data' as const,
          match,
          rate: 0.1,
          fault: { kind: 'drop-reply' as const },
        })),
      ],
    })

    const run: { operating: boolean; wanted?: readonly string[] } = { operating: true }
    const { endpoint, queues } = stack.description
    const reading = readQueue(
      endpoint,
      queues.queue!,
      (deliveries) => {
        if (run.wanted === undefined) {
          return false
        }
        const ids = new Set(deliveries.map(({ eventId }) => eventId))
        return run.wanted.every((id) => ids.has(id))
      },
      240_000,
    )

    const operating = operate(run)
    const committedIds = await write()
    const findDueRows = () => queryRows('SELECT 1 FROM outbox.queue WHERE due_at <= now() LIMIT 1')
    await expect.poll(findDueRows, { timeout: 120_000 }).toEqual([])
    run.operating = false
    await operating

    const audits = await queryRows<{ action: string; id: string }>(
      'SELECT action, unnest(event_ids) AS id FROM outbox.audit',
    )
    const discardedIds = new Set(audits.filter(({ action }) => action === 'discard').map(({ id }) => id))
    run.wanted = [...committedIds].filter((id) => !discardedIds.has(id))
    const receivedIds = new Set((await reading).map(({ eventId }) => eventId))
    expect([...receivedIds].filter((id) => !committedIds.has(id))).toEqual([])

    // Only scheduled events remain after the last cleanup.
    await backdateReceipts()
    await expect.poll(() => queryRows('SELECT 1 FROM outbox.receipts LIMIT 1'), { timeout: 30_000 }).toEqual([])
    expect(await queryRows(`SELECT event_type, count(*)::int AS events FROM outbox.events GROUP BY 1`)).toEqual([
      { event_type: 'Scheduled', events: scheduledCount },
    ])
    expect(await queryRows('SELECT count(*)::int AS events FROM outbox.queue')).toEqual([{ events: scheduledCount }])

    for (const expectedAction of ['discard', 'redrive']) {
      expect(audits.some(({ action }) => action === expectedAction)).toBe(true)
    }
    expect(await queryRows(`SELECT deadlocks::int FROM pg_stat_database WHERE datname = current_database()`)).toEqual([
      { deadlocks: 0 },
    ])
    expect(lines.filter((line) => /EventRowMissing|deadlock|40P01|database-error/.test(line))).toEqual([])

    const cleanups = lines.filter((line) => line.startsWith('cleanup ') && line.includes('cleanup-completed'))
    expect(cleanups.length).toBeGreaterThan(2)
    const hits = stack.faults.get().rules.map((rule) => rule.hits)
    console.log(
      `${cleanups.length} cleanups, ${discardedIds.size} discarded, ${receivedIds.size} received, faults ${hits.join('/')}`,
    )
  })

  /** Writes 20 events per transaction, a third of them with one of 50 keys. Returns the IDs of the due events. */
  async function write(): Promise<Set<string>> {
    const committedIds = new Set<string>()
    await db.query(
      `INSERT INTO outbox.events (event_type, payload, destination, available_at)
       SELECT 'Scheduled', '{}', 'queue', now() + interval '1 day' FROM generate_series(1, ${scheduledCount})`,
    )

    while (committedIds.size < events) {
      const inserted = await queryRows<{ id: string }>(
        `INSERT INTO outbox.events (event_type, payload, destination, ordering_key)
         SELECT 'Moved', '{"n":1}', 'queue', CASE WHEN i % 3 = 0 THEN 'key-' || floor(random() * 50) END FROM generate_series(1, 20) i RETURNING id`,
      )
      for (const { id } of inserted) {
        committedIds.add(id)
      }
      await pause(20)
    }

    return committedIds
  }

  /** Redrives half of the failed events, discards the rest and backdates the receipts. */
  async function operate(run: { readonly operating: boolean }): Promise<void> {
    const act = (action: string, ids: readonly string[]) =>
      db.query(`SELECT outbox.act($1, $2, 100, 'ann', 'test', $3)`, [action, JSON.stringify({ ids }), randomUUID()])
    while (run.operating) {
      const failed = await queryRows<{ id: string }>(
        'SELECT event_id AS id FROM outbox.queue WHERE failed_at IS NOT NULL LIMIT 20',
      )
      const ids = failed.map(({ id }) => id)
      await act('redrive', ids.slice(0, ids.length / 2))
      await act('discard', ids.slice(ids.length / 2))
      await backdateReceipts()
      await pause(50)
    }
  }

  /** Moves recent receipts two minutes into the past. */
  async function backdateReceipts(): Promise<void> {
    await db.query(
      `UPDATE outbox.receipts r SET at = r.at - interval '2 minutes' FROM (
         SELECT event_id, destination, at FROM outbox.receipts WHERE at > now() - interval '1 minute' FOR UPDATE SKIP LOCKED) n
        WHERE r.event_id = n.event_id AND r.destination = n.destination AND r.at = n.at`,
    )
  }
})
