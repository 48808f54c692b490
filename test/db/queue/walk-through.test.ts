// Start here to learn how the queue works. These tests call claim() and settle() the way a relay does, and show the
// rows after each call. For the fields of an outcome and a backoff, see the top of PostgreSQL's settle.sql.
import { randomUUID } from 'node:crypto'
import { beforeEach, expect, test } from 'vitest'
import { engines } from '../../../src/store/engine.js'
import { mysqlRoutines } from '../../../src/store/shared/generated.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('walk_through')
const { now } = rig.dialect
beforeEach(() => rig.clear(['q'], [{ eventType: '*', to: 'q' }]))

/** These tests use each event's type as its name. */
const idsByName = new Map<string, string>()
async function write(names: string, key: string | null = null): Promise<void> {
  for (const name of names.split(' ')) {
    idsByName.set(name, (await rig.write(name, key)).join())
  }
}

async function claim(maxRows = 500) {
  const lease = randomUUID()
  const events = await rig.claim('q', { token: lease, maxRows })
  return { lease, events: events.map(({ eventType }) => eventType).join(' ') }
}

/** Reports the outcomes and returns the destination's mode, which settle() provides in its `id` column. */
async function settle(
  { lease }: { lease: string },
  outcomesByName: Record<string, object>,
  pause: object | null = null,
) {
  const outcomes = Object.entries(outcomesByName).map(([name, outcome]) => ({ id: idsByName.get(name), ...outcome }))
  const reports = JSON.stringify([{ destination: 'q', lease, outcomes, pause, wantsMode: true }])
  return (await rig.executor.execute(engines[rig.engine].queue.settle('outbox', reports))).rows[0]?.['id']
}

const delivered = { messageId: 'm' }
const rejected = { delayMs: 60_000, charge: true, rejected: true, errorCode: '500', error: 'Internal error' }
const unsent = {}

async function readQueue(): Promise<string[]> {
  const isInLease = rig.engine === 'mysql' ? 'seq MEMBER OF (events)' : 'event_id = ANY (events)'
  const rows = await rig.query<{ line: string }>(`
    SELECT concat_ws(', ', event_type,
      CASE WHEN next_at IS NULL THEN 'parked' WHEN next_at > ${now} THEN 'later' ELSE 'due' END,
      CASE WHEN priority = -1 THEN 'retry' END,
      (SELECT 'leased' FROM outbox.leases WHERE ${isInLease})) AS line
    FROM outbox.queue ORDER BY seq`)
  return rows.map(({ line }) => line)
}

async function readCircuit() {
  const state =
    rig.engine === 'mysql'
      ? `outbox.${mysqlRoutines.circuit_state}(failures, paused_until)`
      : 'outbox.circuit_state(d, now())'
  const [row] = await rig.query(`
    SELECT ${state} AS state, rejections AS "consecutiveFailures", failures AS openings
    FROM outbox.destinations d WHERE name = 'q'`)
  return row
}

test('a rejected event blocks only the later events with the same key', async () => {
  await write('a1 a2 a3', 'a')
  await write('b1', 'b')

  // choose_runs() selects the first event of each key (the head) and the run of events after it. Leasing an event
  // doesn't change its queue row.
  const firstClaim = await claim()
  expect(firstClaim.events).toBe('a1 a2 a3 b1')
  expect(await readQueue()).toEqual(['a1, due, leased', 'a2, due, leased', 'a3, due, leased', 'b1, due, leased'])

  // settle() removes a delivered event from the queue and postpones a rejected event's next_at. An unsent event is only
  // released from the lease.
  expect(await settle(firstClaim, { a1: delivered, a2: rejected, a3: unsent, b1: delivered })).toBe('mode up')
  expect(await readQueue()).toEqual(['a2, later, retry', 'a3, due'])

  // a3 is due, but it isn't the head of its key. park_events() clears its next_at so that later claims don't scan it.
  expect((await claim()).events).toBe('')
  expect(await readQueue()).toEqual(['a2, later, retry', 'a3, parked'])

  // A minute later, choose_retries_and_probes() selects the retry. Once a2 is delivered, settle() makes a3 due again.
  await rig.query(`UPDATE outbox.queue SET next_at = ${now} WHERE next_at > ${now}`)
  // Claim only one row. A larger claim would include a3 in a2's run, even though a3 is parked.
  const retry = await claim(1)
  expect(retry.events).toBe('a2')
  await settle(retry, { a2: delivered })
  expect(await readQueue()).toEqual(['a3, due'])
})

test("a destination's circuit breaker opens after three failures and closes when a probe event is delivered", async () => {
  await write('e1 e2 e3 e4 e5 e6 e7 e8 e9')
  // When the relay specifies "misses", this backoff is only a proposal. update_circuit() adds up the failures and
  // starts the backoff when there are three.
  const backoff = { failures: 0, pauseMs: 60_000, missed: true, code: '500', reason: 'Internal error' }

  expect(await settle(await claim(2), { e1: rejected, e2: rejected }, { ...backoff, misses: 2 })).toBe('mode up')
  expect(await readCircuit()).toEqual({ state: 'closed', consecutiveFailures: 2, openings: 0 })

  expect(await settle(await claim(1), { e3: rejected }, { ...backoff, misses: 1 })).toBe('mode backing_off')
  expect(await readCircuit()).toEqual({ state: 'open', consecutiveFailures: 3, openings: 1 })
  expect((await claim()).events).toBe('')

  await rig.query(`UPDATE outbox.destinations SET paused_until = ${now} WHERE name = 'q'`)
  expect(await readCircuit()).toMatchObject({ state: 'half_open' })

  // Claiming the probes (up to ten) extends paused_until to the end of their lease, so all other relays see an open
  // circuit.
  const probes = await claim()
  expect(probes.events).toBe('e4 e5 e6 e7 e8 e9')
  expect(await readCircuit()).toMatchObject({ state: 'open' })

  await settle(probes, { e9: delivered, e4: unsent, e5: unsent, e6: unsent, e7: unsent, e8: unsent })
  expect(await readCircuit()).toEqual({ state: 'closed', consecutiveFailures: 0, openings: 0 })

  // The destination is now recovering. These events were written before the probe was delivered, so their failures
  // don't reopen the circuit.
  const outcomes = { e4: rejected, e5: rejected, e6: rejected }
  expect(await settle(await claim(3), outcomes, { ...backoff, misses: 3 })).toBe('mode recovering')
})
