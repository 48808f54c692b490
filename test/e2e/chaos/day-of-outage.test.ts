import { expect, it } from 'vitest'
import { relayRig } from '../../support/relay/relay.js'
import { acceptAll, fault, ScriptedPublisher } from '../../support/relay/scripted-publisher.js'

// Promises 6 and 12. Simulates a day-long outage by capping the backoff at 60 ms instead of a minute, so 24 hours of
// retries take 86 seconds. For the reference run, set OUTBOX_OUTAGE_EVENTS=200000 OUTBOX_OUTAGE_SECONDS=86.
const events = Number(process.env['OUTBOX_OUTAGE_EVENTS'] ?? 4000)
const seconds = Number(process.env['OUTBOX_OUTAGE_SECONDS'] ?? 10)
const keys = Math.min(10_000, events / 4)

const rig = await relayRig()
await rig.api.db.query(`
  CREATE TABLE updated (event_id uuid);
  CREATE FUNCTION note_update() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO public.updated VALUES (NEW.event_id); RETURN NULL; END $$;
  CREATE TRIGGER note_update AFTER UPDATE ON outbox.queue FOR EACH ROW EXECUTE FUNCTION note_update()`)

it(
  `a simulated long outage delays ${events} events without counting attempts, reordering or blocking other destinations`,
  { timeout: 1_200_000 },
  async () => {
    const [a, b] = [new ScriptedPublisher(), new ScriptedPublisher()]
    a.script = () => fault()
    const settings = { profile: 'continuous', policy: { maxAttempts: 10, baseMs: 10, capMs: 60 } } as const

    let isFinished = false
    const relays = [0, 1].map(async () => {
      while (!isFinished) {
        await rig.pass({ publishers: { a, b }, settings, passMs: 5000 })
      }
    })

    const count = async (fromClause: string) =>
      (await rig.api.db.query<{ n: number }>(`SELECT count(*)::int AS n FROM ${fromClause}`))[0]?.n ?? 0
    const startedAtMs = performance.now()
    for (let from = 0; from < events; from += 2000) {
      await rig.write(`SELECT 'Made', '{"i": ' || i || '}', 'key-' || i % ${keys}, 'a'
                       FROM generate_series(${from}, ${Math.min(events, from + 2000) - 1}) i`)
    }

    let others = 0
    // Require a minimum number of requests because a busy machine retries less often.
    while (performance.now() - startedAtMs < seconds * 1000 || a.requests.length <= 20) {
      await rig.write(`SELECT 'Made', '{}', NULL, 'b' FROM generate_series(1, 20) i`)
      others += 20
      await expect.poll(() => b.accepted.length, { timeout: 60_000, interval: 20 }).toBe(others)
    }

    const tries = a.requests.length
    expect(a.accepted).toEqual([])
    expect(await count('outbox.queue WHERE attempts > 0 OR failed_at IS NOT NULL')).toBe(0)
    // Each attempt updates its event. Later events with the same key are parked only once during the outage.
    expect(await count('updated')).toBeLessThanOrEqual(a.requests.flat().length + events - keys)

    a.script = acceptAll
    const drainStartedAtMs = performance.now()
    await expect.poll(() => count('outbox.queue'), { timeout: 900_000, interval: 500 }).toBe(0)
    const drainSeconds = Math.round(performance.now() - drainStartedAtMs) / 1000

    isFinished = true
    await Promise.all(relays)
    console.log(JSON.stringify({ events, seconds, tries, others, drainSeconds }))

    expect(a.order.violations).toEqual([])
    expect(new Set(a.acceptedIds()).size).toBe(events)
    expect(await count(`outbox.receipts WHERE outcome <> 'delivered'`)).toBe(0)
  },
)
