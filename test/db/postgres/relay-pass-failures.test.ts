import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest'
import type { OutboxStore } from '../../../src/core/ports/index.js'
import { systemClock } from '../../../src/platform/system-clock.js'
import { relayRig } from '../../support/relay/relay.js'
import { acceptAll, fault, gate, perEntry, ScriptedPublisher } from '../../support/relay/scripted-publisher.js'

// Promises 5, 9 and 10: a relay's behavior when a destination, the database or the relay itself fails.

const rig = await relayRig()
beforeEach(() => rig.reset())

const write = (count: number, key = 'NULL', destination = 'NULL') =>
  rig.write(`SELECT 'Made', '{"i": ' || i || '}', ${key}, ${destination} FROM generate_series(1, ${count}) i`)
const countDelivered = async () => (await rig.status(`status = 'delivered'`)).length
const countLeasedEvents = async () =>
  (await rig.api.db.query('SELECT unnest(events) FROM outbox.leases WHERE until > now()')).length
/** Creates a clock that the test can move forward. */
function createJumpingClock() {
  let lateMs = 0
  return { clock: { ...systemClock, nowMs: () => systemClock.nowMs() + lateMs }, jump: (ms: number) => (lateMs = ms) }
}
describe('a relay whose lease has expired', () => {
  it("reports the lost lease without overwriting another relay's results (promise 5)", async () => {
    const [zombie, successor] = [new ScriptedPublisher(), new ScriptedPublisher()]
    const { script, open } = gate()
    zombie.script = script
    await write(20)
    const { clock, jump } = createJumpingClock()

    const pass = rig.pass({ publishers: { queue: zombie }, clock, passMs: 60_000, settings: { requestsInFlight: 2 } })
    await expect.poll(() => zombie.inFlight).toBe(2)
    jump(60_000) // Pass the deadline so that the relay stops claiming.
    await rig.endLeases()

    await rig.drain({ publishers: { queue: successor } })

    expect(successor.accepted).toHaveLength(20)
    const receipts = await rig.api.db.query('SELECT * FROM outbox.receipts ORDER BY event_id')

    open(perEntry(({ id }) => ({ kind: 'accepted', messageId: `late ${id}` })))
    const { totals, telemetry } = await pass

    expect(zombie.accepted).toHaveLength(20)
    expect(totals).toMatchObject({ delivered: 0, leaseLost: 20 })
    expect(telemetry.logged('lease-lost')).toEqual([{ events: 20 }])
    expect(await rig.api.db.query('SELECT * FROM outbox.receipts ORDER BY event_id')).toEqual(receipts)
    expect(zombie.acceptedIds().sort()).toEqual(successor.acceptedIds().sort())
  })

  it('releases and reclaims its events before sending them if a slow claim used up most of the lease', async () => {
    const queue = new ScriptedPublisher()
    await write(5)
    const { clock, jump } = createJumpingClock()
    let claims = 0
    const store: OutboxStore = {
      ...rig.store,
      claim: async (...request) => {
        const claimed = await rig.store.claim(...request)
        if (claims++ === 0) {
          // The lease lasts 30 s, and a request and its settlement need 3 s.
          jump(27_000)
        }
        return claimed
      },
    }

    const { totals } = await rig.pass({ publishers: { queue }, store, clock, passMs: 60_000 })

    expect(totals.claimed).toBe(10) // The 5 events were released and claimed again.
    expect(queue.requests).toHaveLength(1)
    expect(await countDelivered()).toBe(5)
  })
})

describe('while a request to a destination is in flight', () => {
  it('the relay holds no open transaction or row lock (promise 10)', async () => {
    const queue = new ScriptedPublisher()
    const { script, open } = gate()
    queue.script = script
    await write(3)

    const pass = rig.pass({ publishers: { queue } })
    await expect.poll(() => queue.inFlight).toBe(1)

    // Poll because claims keep running for a few milliseconds each.
    const inTransactions = `SELECT state FROM pg_stat_activity
      WHERE datname = current_database() AND pid <> pg_backend_pid() AND xact_start IS NOT NULL`
    await expect.poll(() => rig.api.db.query(inTransactions)).toEqual([])
    const lockAllSql = 'SELECT name FROM outbox.destinations, outbox.queue, outbox.leases FOR UPDATE NOWAIT'
    await expect.poll(() => rig.api.db.query(lockAllSql).catch(() => [])).not.toEqual([])

    expect(queue.inFlight).toBe(1)
    open()
    await pass
  })

  it("a hanging destination doesn't delay other destinations or use up its events' attempts (promise 9)", async () => {
    const [stuck, quick] = [new ScriptedPublisher(), new ScriptedPublisher()]
    const { script, open } = gate()
    stuck.script = script
    await rig.configure(['stuck', 'quick'])
    await write(400, 'NULL', `'stuck'`)

    // With maxAttempts set to 1, any counted attempt would fail the event.
    const settings = { requestsInFlight: 8, policy: { maxAttempts: 1, baseMs: 10, capMs: 50 } }
    const pass = rig.pass({ publishers: { stuck, quick }, passMs: 60_000, settings })
    await expect.poll(() => stuck.inFlight).toBe(8)
    for (let wave = 1; wave <= 5; wave++) {
      await write(50, `'key-' || i % 20`, `'quick'`)
      await expect.poll(() => quick.accepted.length).toBe(50 * wave)
    }

    expect(await countDelivered()).toBeGreaterThanOrEqual(200)
    expect(stuck.inFlight).toBe(8)

    stuck.script = acceptAll
    open(() => fault('TimeoutError'))
    await pass
    await rig.drain({ publishers: { stuck, quick }, settings })

    expect(stuck.accepted).toHaveLength(400)
    expect(await rig.status(`status <> 'delivered'`)).toEqual([])
  })

  it('a slow request delays only its own events', async () => {
    const queue = new ScriptedPublisher()
    const { script, open } = gate()
    queue.script = (events, request) => (request === 1 ? script : acceptAll)(events, request)
    await write(100)

    const pass = rig.pass({ publishers: { queue }, passMs: 60_000 })
    await expect.poll(countDelivered).toBe(90)
    open()
    await pass

    expect(await countDelivered()).toBe(100)
  })
})

describe('the end of a relay run', () => {
  it('a run that reaches its deadline releases unsent events and waits for in-flight requests', async () => {
    const queue = new ScriptedPublisher()
    const { script, open } = gate()
    queue.script = script
    await write(100)

    let hasReturned = false
    const { clock, jump } = createJumpingClock()
    const settings = { requestsInFlight: 2 }
    const pass = rig
      .pass({ publishers: { queue }, clock, settings, passMs: 60_000 })
      .finally(() => (hasReturned = true))
    await expect.poll(() => queue.inFlight).toBe(2)

    jump(60_000)
    await expect.poll(countLeasedEvents).toBe(20) // The other events are released.
    expect(hasReturned).toBe(false)

    open()
    expect((await pass).totals.delivered).toBe(20)
    expect(queue.requests).toHaveLength(2)
    expect(await countLeasedEvents()).toBe(0)
    expect(await rig.status(`status = 'pending' AND attempts = 0`)).toHaveLength(80)
  })

  it('a database error fails the run after its requests finish, without losing events', async () => {
    const queue = new ScriptedPublisher()
    await write(30)
    rig.api.inject({
      match: '.settle(',
      fault: { kind: 'error', name: 'AccessDeniedException', message: 'no' },
      times: 50,
    })
    await expect(rig.pass({ publishers: { queue } })).rejects.toMatchObject({ code: 'Sql', kind: 'permanent' })
    expect(queue.inFlight).toBe(0)

    rig.api.clearFaults()
    await rig.endLeases()
    await rig.drain({ publishers: { queue } })
    expect(await countDelivered()).toBe(30)
  })
})

it('an outage updates a queued event only when it is attempted or first parked', async () => {
  await rig.api.db.query(`
    CREATE TABLE updated (event_id uuid);
    CREATE FUNCTION note_update() RETURNS trigger LANGUAGE plpgsql
      AS $$ BEGIN INSERT INTO public.updated VALUES (NEW.event_id); RETURN NULL; END $$;
    CREATE TRIGGER note_update AFTER UPDATE ON outbox.queue FOR EACH ROW EXECUTE FUNCTION note_update()`)
  onTestFinished(async () => {
    await rig.api.db.query('DROP FUNCTION note_update CASCADE; DROP TABLE updated')
  })

  const queue = new ScriptedPublisher()
  const stop = new AbortController()
  queue.script = (_, request) => {
    if (request === 20) {
      stop.abort()
    }
    return fault()
  }
  await write(400, `'key-' || i % 100`)

  await rig.pass({ publishers: { queue }, settings: { profile: 'continuous' }, stop: stop.signal })

  // Each of the 100 keys has three later events, which are parked at most once.
  const maxUpdates = queue.requests.flat().length + 100 * 3
  const updates = await rig.api.db.query('SELECT event_id FROM updated')
  expect(queue.requests.length).toBeGreaterThanOrEqual(20)
  expect(updates.length).toBeLessThanOrEqual(maxUpdates)
  expect(await rig.status(`status = 'pending' AND attempts = 0`)).toHaveLength(400)
})

it('events are retried without using up attempts if the publisher throws', async () => {
  const queue = new ScriptedPublisher()
  const stop = new AbortController()
  queue.script = (_, request) => {
    if (request === 1) {
      setTimeout(() => stop.abort(), 500)
    }
    throw new Error('a bug')
  }
  await write(30, `'key-' || i % 20`)

  await rig.pass({ publishers: { queue }, stop: stop.signal })

  expect(await rig.status(`status = 'pending' AND attempts = 0`)).toHaveLength(30)
  expect(await rig.status(`last_error_code = 'EventFault' AND last_error = 'Error: a bug'`)).not.toEqual([])
  expect(await countLeasedEvents()).toBe(0)

  queue.script = acceptAll
  await rig.drain({ publishers: { queue } })
  expect(new Set(queue.acceptedIds()).size).toBe(30)
  expect(queue.order.violations).toEqual([])
})

it("a relay logs an event that can't be encoded and delivers the others", async () => {
  const queue = new ScriptedPublisher()
  const prepare = vi.spyOn(queue, 'prepare').mockImplementationOnce(() => {
    throw new Error('a bug')
  })
  await write(3)

  const { telemetry } = await rig.pass({ publishers: { queue } })

  const eventId = prepare.mock.calls[0]?.[0].id
  const expectedLog = { eventId, eventType: 'Made', destination: 'queue', error: 'Error: a bug' }
  expect(telemetry.logged('event-fault')).toEqual([expectedLog])
  expect(queue.acceptedIds().filter((id) => id !== eventId)).toHaveLength(2)
})

it('two relays preserve order per key despite failed requests and partial batch failures (promise 3)', async () => {
  const [a, b] = [new ScriptedPublisher(), new ScriptedPublisher()]
  let responseCount = 0

  for (const publisher of [a, b]) {
    const flakyScript = perEntry(() => {
      responseCount += 1
      if (responseCount % 11 === 0) {
        return { kind: 'refused', fault: 'unclear', code: 'InternalError', reason: 'moody' }
      }
      return responseCount % 17 === 0 ? { kind: 'missing' } : undefined
    })
    publisher.script = (events, request) => (request % 7 === 0 ? fault() : flakyScript(events, request))
  }
  await rig.configure(['a', 'b'], [{ eventType: '*', to: ['a', 'b'] }])
  await write(600, `'key-' || i % 40`)
  const settings = { claimRows: 50, policy: { maxAttempts: 100, baseMs: 5, capMs: 20 } }
  await Promise.all([1, 2].map(() => rig.drain({ publishers: { a, b }, settings })))

  for (const { accepted, order } of [a, b]) {
    expect(order.violations).toEqual([])
    expect(accepted).toHaveLength(600)
  }
})
