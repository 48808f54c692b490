import { afterAll, expect, test } from 'vitest'
import { startPostgres } from '../../../src/local/postgres/server.js'
import { readDeliveryState } from '../../../src/operations/diagnostics/delivery-state.js'
import { readMetrics } from '../../../src/operations/diagnostics/metrics.js'
import { checkDeliveries } from '../../../src/operations/format/checks.js'
import { startDebeziumRig } from '../../support/database/debezium-rig.js'
import { install, migrationContext } from '../../support/database/migrator-rig.js'
import { ids } from '../../support/database/queue-rig.js'

const server = await startPostgres({ settings: ['wal_level=replica'] })
afterAll(() => server.stop())
const rig = await startDebeziumRig(server.url())
const destinations = { cdc: { type: 'debezium', topic: 'orders' } } as const

test("a migration rejects the first Debezium destination before creating anything if wal_level isn't logical", async () => {
  await expect(install(migrationContext(server.url(), 'fresh'), destinations)).rejects.toThrow(
    /wal_level is replica but must be logical/,
  )
  expect(await rig.query(`SELECT FROM pg_namespace WHERE nspname = 'fresh'`)).toEqual([])
})

test("events for an existing Debezium destination stay queued if wal_level isn't logical", async () => {
  await rig.deploy(destinations)
  const { warnings } = await install(migrationContext(server.url(), 'outbox'), destinations)
  expect(warnings).toContainEqual(expect.stringContaining('wal_level is replica'))

  const written = await rig.write('Made')
  expect(ids(await rig.claim('cdc'))).toEqual(written)
  await expect(rig.store.handOver('orders', [{ value: '{}' }])).rejects.toThrow('Debezium needs wal_level logical')

  // On Aurora, this function fails unless wal_level is logical.
  await rig.query(`CREATE OR REPLACE FUNCTION pg_catalog.pg_current_wal_lsn() RETURNS pg_lsn LANGUAGE plpgsql
    AS $$ BEGIN RAISE 'wal_level must be set to logical'; END $$`)
  expect(await readMetrics(rig.database, 'outbox', 'shop')).toContain('outbox_debezium_log_down{installation="shop"} 1')
  const checks = checkDeliveries(await readDeliveryState(rig.database, 'outbox'), 'outbox')
  expect(checks.map(({ help }) => help)).toContainEqual(expect.stringContaining('wal_level is replica'))
})
