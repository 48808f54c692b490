import { expect, it, vi } from 'vitest'
import { readDeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { readMetrics } from '../../../src/operations/diagnostics/metrics.js'
import { checkDeliveries } from '../../../src/operations/format/checks.js'
import { createMonitor } from '../../../src/runtime/monitor.js'
import { startDebeziumRig } from '../../support/database/debezium-rig.js'
import { freshDatabase } from '../../support/database/postgres.js'
import { RecordingTelemetry } from '../../support/telemetry/recording-telemetry.js'
import { handOverContract } from '../contracts/debezium-contract.js'
import { topicContract } from '../contracts/debezium-topics.js'

const rig = await startDebeziumRig((await freshDatabase('debezium')).url())
await handOverContract(rig)
topicContract(rig)

it("outbox doctor reports a problem if Debezium's replication slot is missing or 2 GiB behind", async () => {
  await rig.deploy({ cdc: { type: 'debezium', topic: 'orders' } })
  expect(await readMetrics(rig.database, 'outbox', 'shop')).toContain(
    'outbox_replication_slot_down{installation="shop"} 1',
  )

  const state = await readDeliveryState(rig.database, 'outbox')
  const check = (changes: Partial<typeof state>) =>
    checkDeliveries({ ...state, ...changes }, 'outbox').find(({ name }) => name === 'destinations')
  expect(check({})?.text).toMatch(/^Debezium's replication slot "outbox_debezium_\w{8}" is missing/)
  expect(check({ replicationSlot: { name: 's', state: 'active', lagBytes: 2 ** 31 } })?.text).toContain(
    'is lagging: 2048 MiB',
  )
  expect(check({ replicationSlot: { name: 's', state: 'active', lagBytes: 2 ** 20 } })?.ok).toBe(true)
})

it('a replication slot is reported as unpublished if its publication omits debezium_feed data', async () => {
  await rig.deploy({ cdc: { type: 'debezium', topic: 'orders' } })
  const { name } = (await rig.store.replicationSlot())!
  const session = await rig.openSession()

  // A temporary slot is active. Unlike a logical one, it neither waits for other tests nor holds back their vacuum.
  await session.query(`SELECT pg_create_physical_replication_slot('${name}', false, true)`)
  const stateAfter = async (sql: string): Promise<string | undefined> => {
    await rig.query(sql)
    return (await rig.store.replicationSlot())?.state
  }
  expect(await stateAfter('CREATE PUBLICATION renamed')).toBe('unpublished')
  expect(await stateAfter('ALTER PUBLICATION renamed ADD TABLE outbox.debezium_feed')).toBe('active')
  // Another publication must not hide that the connector's own is empty, as it is after the table was dropped.
  expect(await stateAfter(`CREATE PUBLICATION ${name}`)).toBe('unpublished')
  expect(await readMetrics(rig.database, 'outbox', 'shop')).toContain(
    'outbox_replication_slot_down{installation="shop"} 1',
  )

  const checks = checkDeliveries(await readDeliveryState(rig.database, 'outbox'), 'outbox')
  expect(JSON.stringify(checks)).toContain(`ALTER PUBLICATION ${name} ADD TABLE`)
  expect(await stateAfter(`ALTER PUBLICATION ${name} ADD TABLE outbox.debezium_feed`)).toBe('active')

  expect(await stateAfter(`ALTER PUBLICATION ${name} SET (publish = 'update')`)).toBe('unpublished')
  expect(await stateAfter(`ALTER PUBLICATION ${name} SET (publish = 'insert')`)).toBe('active')

  const [version] = await rig.query<{ server_version_num: string }>('SHOW server_version_num')
  for (const filter of Number(version?.server_version_num) < 150_000 ? [] : ['WHERE (id < 0)', '(id, route)']) {
    expect(await stateAfter(`ALTER PUBLICATION ${name} SET TABLE outbox.debezium_feed ${filter}`)).toBe('unpublished')
  }
  await rig.query(`DROP PUBLICATION renamed, ${name}`)
  await session.query(`SELECT pg_drop_replication_slot('${name}')`)
})

it("events aren't passed to Debezium if the debezium_feed table is UNLOGGED", async () => {
  await rig.deploy({ unlogged: { type: 'debezium', topic: 'orders' } })
  await rig.query('ALTER TABLE outbox.debezium_feed SET UNLOGGED')
  await rig.write('Made')
  expect(await rig.claim('unlogged')).toHaveLength(1)
  await expect(rig.store.handOver('orders', [{ value: '{}' }])).rejects.toThrow('must not be UNLOGGED')

  const [problem = ''] = await rig.store.logProblems()
  await rig.query(problem.replace(/.*: run /, ''))
  expect(await rig.store.logProblems()).toEqual([])
})

it("the monitor doesn't check for a replication slot without a Debezium destination", async () => {
  await rig.configure(['queue'], [])
  const store = { ...rig.store, replicationSlot: vi.fn(() => rig.store.replicationSlot()) }
  const monitor = createMonitor({ store, settings: { installation: 'shop' }, telemetry: new RecordingTelemetry() })
  await monitor({ id: 'run', deadline: { remainingMs: () => 60_000 } })

  expect(store.replicationSlot).not.toHaveBeenCalled()
})
