import { setTimeout as pause } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { cleanUpOnce, retryAfter, delivered, startQueueRig } from '../support/database/queue-rig.js'

// Tests promise 13 while writers, relays and operators are active.

const eventCount = Number(process.env['OUTBOX_CLEANUP_EVENTS'] ?? 3000)
const cleanupRows = 40
const retentionSeconds = 1

const rig = await startQueueRig('cleanup_live')
const { query, write, claim, settle, act } = rig

/**
 * Records each event when it is deleted. On MySQL, such a trigger would see only the snapshot of the cleanup that it
 * checks.
 */
const WATCH = `
  CREATE TABLE public.deleted (id uuid PRIMARY KEY, transaction xid8, queued boolean, kept_seconds double precision);
  CREATE FUNCTION see_deleted() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO public.deleted SELECT OLD.id, pg_current_xact_id(), EXISTS (SELECT FROM outbox.queue WHERE event_id = OLD.id),
      extract(epoch FROM clock_timestamp() - (SELECT max(at) FROM outbox.receipts WHERE event_id = OLD.id));
    RETURN OLD;
  END $$;
  CREATE TRIGGER see_deleted BEFORE DELETE ON outbox.events FOR EACH ROW EXECUTE FUNCTION see_deleted()`

it(`cleanup under load deletes ${eventCount} events in bounded transactions, none before delivery or discard`, async () => {
  await rig.reset(
    ['a', 'b'],
    [
      { eventType: 'Both', to: ['a', 'b'] },
      { eventType: '*', to: 'a' },
    ],
  )
  if (rig.engine === 'postgres') {
    await query(WATCH)
  }
  let isOver = false
  const repeat = async (step: () => Promise<unknown>) => {
    while (!isOver) {
      await step()
      await pause(2)
    }
  }

  const relay = (destination: string) =>
    repeat(async () => {
      const claimedEvents = await claim(destination, { maxRows: 100 })
      // The type is null if an event was deleted while it was still queued.
      expect(claimedEvents.filter(({ eventType }) => eventType === null)).toEqual([])
      const retriedEvents = claimedEvents.filter(
        ({ attempts, seq, orderingKey }) => orderingKey === null && attempts === 0 && seq % 10n === 0n,
      )
      await settle(destination, retriedEvents, retryAfter(1))
      await settle(
        destination,
        claimedEvents.filter((event) => !retriedEvents.includes(event)),
        delivered,
      )
    })

  let replays = 0
  const backgroundWork = Promise.all([
    ...['a', 'a', 'b'].map(relay),
    ...[1, 2].map(() =>
      repeat(async () =>
        expect(await cleanUpOnce(rig.store, retentionSeconds, cleanupRows)).toBeLessThanOrEqual(cleanupRows),
      ),
    ),
    repeat(() => act('discard', { eventType: 'Unwanted' })),
    repeat(async () => {
      if (replays++ < 50) {
        await act('replay', {}, { maxRows: 5 })
      }
    }),
  ])

  try {
    const types = ['Both', 'One', 'Unwanted']
    await Promise.all(
      types.map(async (type, index) => {
        for (let n = 0; n < eventCount / 3; n += 20) {
          await write(type, index === 0 ? `k${n % 7}` : null, Math.min(20, eventCount / 3 - n))
        }
      }),
    )
    const expectAllGone = async () => {
      await expect.poll(() => query('SELECT 1 FROM outbox.events LIMIT 1'), { timeout: 60_000 }).toEqual([])
    }
    await Promise.race([expectAllGone(), backgroundWork])
  } finally {
    isOver = true
    await backgroundWork
  }
  if (rig.engine === 'mysql') {
    return
  }
  const [stats] = await query(
    `SELECT count(*)::int AS deleted, count(*) FILTER (WHERE queued OR kept_seconds IS NULL)::int AS early, min(kept_seconds) >= $1 AS kept,
            (SELECT max(n)::int <= $2 FROM (SELECT count(*) AS n FROM deleted GROUP BY transaction) t) AS bounded,
            (SELECT deadlocks::int FROM pg_stat_database WHERE datname = current_database()) AS deadlocks FROM deleted`,
    [retentionSeconds, cleanupRows],
  )

  expect(stats).toEqual({ deleted: eventCount, early: 0, kept: true, bounded: true, deadlocks: 0 })
})
