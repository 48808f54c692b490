import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { reportedHorizonAge } from '../../../src/core/model/horizon.js'
import type { SlotRequest, SqlDatabase } from '../../../src/core/ports/index.js'
import { readDeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { checkDeliveries } from '../../../src/operations/format/checks.js'
import { readQueueHealth } from '../../../src/store/monitor/doctor.js'
import { startQueueRig } from '../../support/database/queue-rig.js'

const rig = await startQueueRig('scaling')
await rig.reset(['queue'], [{ eventType: '*', to: 'queue' }])
const session = await rig.openSession()
const isPostgres = rig.engine === 'postgres'
const anyAge = { seconds: 0, transactions: 0 }

const takeSlot = (holder: string, request: Partial<SlotRequest> = {}) =>
  rig.store.takeSlot({ kind: 'helper', holder, slots: 1, holdMs: 600_000, ...request })
const readCheckText = async (name: string) =>
  checkDeliveries(await readDeliveryState(rig.executor as SqlDatabase, 'outbox'), 'outbox').find(
    (check) => check.name === name,
  )?.text
const findHolder = async (name: string | number, age = anyAge) =>
  (await rig.store.horizonHolders(age)).find((holder) => holder.name === String(name))

beforeEach(async () => {
  await session.query('ROLLBACK')
  await rig.query('DELETE FROM outbox.slots')
})

test('concurrent takeSlot calls acquire no more helper slots than the limit', async () => {
  const results = await Promise.all(Array.from({ length: 10 }, (_, index) => takeSlot(`relay-${index}`, { slots: 3 })))

  expect(results.filter(Boolean)).toHaveLength(3)
  expect(await takeSlot('restart', { kind: 'restart', slots: 0 })).toBe(false)
  expect(await takeSlot('restart', { kind: 'restart' })).toBe(true)
})

test('repeating takeSlot with the same holder does not use a second slot', async () => {
  for (const holder of ['a', 'a', 'b', 'a']) {
    expect(await takeSlot(holder, { slots: 2 })).toBe(true)
  }
  expect(await takeSlot('c', { slots: 2 })).toBe(false)
})

test('a reserved slot admits only one helper relay until that helper frees it', async () => {
  await takeSlot('reserved')
  expect(await takeSlot('first', { reservation: 'reserved' })).toBe(true)
  expect(await takeSlot('duplicate', { reservation: 'reserved' })).toBe(false)

  await takeSlot('first', { holdMs: 0 })
  expect(await takeSlot('next')).toBe(true)
})

test('outbox status counts running helper relays and recent restarts', async () => {
  await rig.store.recordPass({ id: 'pass', kind: 'relay', totals: null })
  await takeSlot('reserved', { slots: 3 })
  await takeSlot('running', { slots: 3, reservation: 'a' })
  await takeSlot('ended', { slots: 3, reservation: 'b', holdMs: 0 })
  await takeSlot('restart', { kind: 'restart' })

  expect(await readCheckText('relay')).toMatch(/; 1 helper \(extra relays\) running; 1 restart in the last 5 minutes$/)
})

async function holdSnapshot(): Promise<void> {
  if (!isPostgres) {
    await session.query('SET TRANSACTION ISOLATION LEVEL REPEATABLE READ')
  }
  await session.query(isPostgres ? 'BEGIN ISOLATION LEVEL REPEATABLE READ' : 'BEGIN')
  await session.query("SELECT 'confidential' FROM outbox.meta")
}

test('the horizon_holders function lists a session, without its query text, only while it holds a snapshot', async () => {
  // MySQL refreshes its list of transactions only after 100 ms without a reader.
  const polling = { interval: 250 }
  await holdSnapshot()
  const expected = { kind: 'session', user: expect.any(String) as string, seconds: expect.any(Number) as number }

  await expect.poll(() => findHolder(session.backend), polling).toMatchObject(expected)
  expect(JSON.stringify(await findHolder(session.backend))).not.toContain('confidential')
  expect(await findHolder(session.backend, reportedHorizonAge)).toBeUndefined()

  await session.query('COMMIT')
  await expect.poll(() => findHolder(session.backend), polling).toBeUndefined()
})

test.runIf(isPostgres)(
  'outbox doctor counts an open snapshot as the oldest transaction but ignores a running vacuum',
  async () => {
    const readOldestSeconds = async () => (await readQueueHealth(rig.executor, 'outbox')).oldestTransactionSeconds
    await holdSnapshot()
    await rig.query('SELECT pg_sleep(0.2)')

    expect(await readOldestSeconds()).toBeGreaterThanOrEqual(0.2)
    await session.query('COMMIT')

    await rig.query(
      `CREATE TABLE orders WITH (autovacuum_enabled = off) AS SELECT repeat('x', 1000) FROM generate_series(1, 5000)`,
    )
    await session.query('SET vacuum_cost_delay = 100; SET vacuum_cost_limit = 1')
    const vacuum = Promise.allSettled([session.query('VACUUM orders')])
    onTestFinished(async () => {
      await rig.query('SELECT pg_cancel_backend($1)', [session.backend])
      await vacuum
    })
    const listRunningVacuums = () =>
      rig.query('SELECT 1 FROM pg_stat_progress_vacuum WHERE pid = $1', [session.backend])

    await expect.poll(listRunningVacuums).toHaveLength(1)

    await rig.query('SELECT pg_sleep(0.2)')
    await expect.poll(readOldestSeconds).toBeLessThan(0.2)
    expect(await listRunningVacuums()).toHaveLength(1)
  },
)

test.runIf(isPostgres)(
  'the horizon_holders function lists an Aurora reader that holds back vacuum but omits the writer instance',
  async () => {
    await rig.query('DROP FUNCTION IF EXISTS outbox.aurora_replica_status')
    await rig.query(`CREATE FUNCTION outbox.aurora_replica_status()
      RETURNS TABLE (server_id text, session_id text, feedback_xmin text)
      LANGUAGE sql AS $$ VALUES ('writer', 'MASTER_SESSION_ID', '3'), ('reader', 'id', '3') $$`)

    expect(await findHolder('reader')).toMatchObject({ kind: 'standby', seconds: null })
    expect(await findHolder('writer')).toBeUndefined()
  },
)

test.runIf(isPostgres)(
  'the horizon_holders function still lists sessions that hold a snapshot if aurora_replica_status fails',
  async () => {
    await rig.query('DROP FUNCTION IF EXISTS outbox.aurora_replica_status')
    await rig.query('CREATE FUNCTION outbox.aurora_replica_status() RETURNS integer LANGUAGE sql AS $$ SELECT 1 $$')
    await holdSnapshot()

    expect(await findHolder(session.backend)).toMatchObject({ kind: 'session' })
  },
)

test.runIf(isPostgres)(
  'the horizon_holders function returns partial or no results instead of failing if its owner is missing privileges',
  async () => {
    await rig.query('ALTER FUNCTION outbox.horizon_holders OWNER TO outbox_monitor')
    await holdSnapshot()
    expect(await findHolder(session.backend)).toMatchObject({
      seconds: null,
      transactions: expect.any(Number) as number,
    })

    await rig.query('REVOKE SELECT ON pg_stat_activity FROM PUBLIC')
    expect(await rig.store.horizonHolders(anyAge)).toEqual([])
  },
)

test('outbox status skips the check for long-running transactions if an older schema has no horizon_holders function', async () => {
  await rig.query('DROP FUNCTION outbox.horizon_holders')
  await rig.query('DROP TABLE outbox.slots')

  expect(await readCheckText('horizon')).toMatch(/^not checked/)
})
