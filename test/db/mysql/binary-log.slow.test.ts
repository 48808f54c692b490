import { afterAll, afterEach, describe, expect, it, onTestFinished } from 'vitest'
import { startMysql } from '../../../src/local/mysql/server.js'
import { readMetrics } from '../../../src/operations/diagnostics/metrics.js'
import { routine } from '../../../src/store/mysql/sql-name.js'
import { checkPlacement } from '../../../src/store/meta/server.js'
import { createDebeziumStore } from '../../../src/store/debezium/debezium-store.js'
import { requireDebeziumLog } from '../../../src/store/debezium/configure-debezium.js'
import { throughDataApi } from '../contracts/database-contract.js'
import { topicContract } from '../contracts/debezium-topics.js'
import { serveDataApi } from '../../support/database/data-api.js'
import { startDebeziumRig } from '../../support/database/debezium-rig.js'
import { install, migrationContext } from '../../support/database/migrator-rig.js'
import { MYSQL_FOR_DEBEZIUM } from '../../support/destinations/kafka-connect.js'
import { cleanUpOnce, delivered, ids } from '../../support/database/queue-rig.js'

// The `mysql` project's shared server has neither a binary log nor the Performance Schema.
const server = await startMysql({
  settings: [...MYSQL_FOR_DEBEZIUM, '--binlog-ignore-db=other', '--binlog-ignore-db=ignored'],
})
afterAll(() => server.stop())
const url = server.url('mysql')
const rig = await startDebeziumRig(url)
const destinations = { cdc: { type: 'debezium', topic: 'orders' } } as const
const findSchemas = (name: string) =>
  rig.query('SELECT 1 FROM information_schema.schemata WHERE schema_name = $1', [name])

async function setGlobal(setting: string, value: string): Promise<void> {
  await rig.query(`SET GLOBAL ${setting} = ${value}`)
  onTestFinished(async () => {
    await rig.query(`SET GLOBAL ${setting} = DEFAULT`)
  })
}

afterEach(async () => {
  for (const table of ['queue', 'leases', 'events']) {
    await rig.query(`DELETE FROM outbox.${table}`)
  }
})

describe('with a Debezium destination', () => {
  topicContract(rig)

  it.each(['x', ''])('an event written in an XA transaction stays queued for the relay (XID "%s")', async (xid) => {
    await rig.deploy(destinations)
    await rig.takeFeed()
    const session = await rig.openSession()

    await session.query(`XA START '${xid}'`)
    const xaEventIds = await session.write('Made', `key-${xid}`)
    for (const step of ['END', 'PREPARE', 'COMMIT']) {
      await session.query(`XA ${step} '${xid}'`)
    }
    const plainEventIds = await session.write('Made')

    expect((await rig.takeFeed()).map((row) => row.event_id)).toEqual(plainEventIds)
    expect(ids(await rig.claim('cdc'))).toEqual(xaEventIds)
  })

  it('a migration replaces an outdated hand_over trigger even if no destinations are specified', async () => {
    await rig.deploy(destinations)
    await rig.query('DROP TRIGGER outbox.hand_over')
    await rig.query('CREATE TRIGGER outbox.hand_over AFTER INSERT ON outbox.events FOR EACH ROW DO 0')
    await install(migrationContext(url, 'outbox'))
    await rig.takeFeed()
    const written = await rig.write('Made')

    expect(await rig.takeFeed()).toMatchObject([{ route: 'orders', event_id: written[0] }])
  })

  it('the first migration fails before creating anything if binlog-ignore-db includes the outbox schema', async () => {
    await expect(install(migrationContext(url, 'ignored'), destinations)).rejects.toThrow(
      'binlog-ignore-db is other,ignored but must not include ignored',
    )
    expect(await findSchemas('ignored')).toEqual([])
  })

  it('the monitor and migration warn if binlog-ignore-db includes an existing outbox schema', async () => {
    const context = migrationContext(url, 'ignored')
    await install(context, undefined, 'ignored')
    await rig.query(`INSERT INTO ignored.destinations (name, target) VALUES ('cdc', 'debezium:orders')`)
    await rig.query(`CREATE USER watcher IDENTIFIED BY 'any' DEFAULT ROLE outbox_monitor`)
    const { database } = migrationContext(server.url('').replace('root:', 'watcher:'), 'ignored')

    expect(await createDebeziumStore(database, 'ignored').logProblems()).toEqual([
      expect.stringContaining('binlog-ignore-db'),
    ])
    expect(await createDebeziumStore(database, 'outbox').logProblems()).toEqual([])
    expect((await install(context, destinations, 'ignored')).warnings).toEqual([
      expect.stringContaining('binlog-ignore-db is other,ignored'),
      expect.stringContaining('sync_binlog is 0'),
    ])
  })

  it('the monitor and migration detect binlog-ignore-db through the Data API', async () => {
    const address = { engine: 'mysql', host: '127.0.0.1', port: server.port } as const
    const api = await serveDataApi({
      server: address,
      superuser: 'root',
      database: 'ignored',
      onStop: () => Promise.resolve(),
    })
    onTestFinished(() => api.stop())
    const [master, monitor] = [throughDataApi(api), throughDataApi({ ...api, secretArn: api.secretFor('watcher') })]
    const filter = expect.stringContaining('binlog-ignore-db is other,ignored') as string

    expect(await requireDebeziumLog({ ...migrationContext(url, 'ignored'), database: master.database })).toContainEqual(
      filter,
    )
    expect(await createDebeziumStore(monitor.database, 'ignored').logProblems()).toEqual([filter])
    expect(await createDebeziumStore(monitor.database, 'outbox').logProblems()).toEqual([])

    // A definer without REPLICATION CLIENT makes the CALL return no result set.
    const procedure = routine('ignored', 'show_binlog_filters')
    const [definition] = await rig.query<{ 'Create Procedure': string }>(`SHOW CREATE PROCEDURE ${procedure}`)
    await rig.query(`DROP PROCEDURE ${procedure}`)
    await rig.query(
      definition!['Create Procedure'].replace(/DEFINER=.*?\(\)/, `DEFINER=watcher PROCEDURE ${procedure}()`),
    )
    await rig.query(`GRANT EXECUTE ON PROCEDURE ${procedure} TO watcher`)

    expect(await createDebeziumStore(monitor.database, 'ignored').logProblems()).toEqual([])
  })

  it.each([
    ['binlog_row_image', 'MINIMAL'],
    ['binlog_format', 'MIXED'],
  ])('the outbox_debezium_log_down metric becomes 1 when the global %s changes to %s', async (setting, value) => {
    await rig.deploy(destinations)
    expect(await readMetrics(rig.database, 'outbox', 'shop')).toContain(
      'outbox_debezium_log_down{installation="shop"} 0',
    )

    await setGlobal(setting, `'${value}'`)
    expect(await readMetrics(rig.database, 'outbox', 'shop')).toContain(
      'outbox_debezium_log_down{installation="shop"} 1',
    )
    expect(await createDebeziumStore(rig.database, 'outbox').logProblems()).toEqual([
      expect.stringContaining(`${setting} is ${value}`),
    ])
  })

  it('a migration warns instead of failing if binlog_row_image is MINIMAL', async () => {
    await rig.deploy({ hook: { type: 'webhook', url: 'https://127.0.0.1/' } })
    await setGlobal('binlog_row_image', 'MINIMAL')
    const { warnings } = await install(migrationContext(url, 'outbox'), destinations)

    expect(warnings).toContainEqual(expect.stringContaining('binlog_row_image is MINIMAL but must be FULL'))
  })
})

describe('on a MySQL replica', () => {
  const queue = { type: 'sqs', queueUrl: 'http://127.0.0.1/000000000000/queue' } as const

  it('read_only stops the relay, cleanup, discard and migrate from writing even as root', async () => {
    await rig.deploy({ queue })
    await rig.write('Made')
    const claimed = await rig.claim('queue')
    const waiting = await rig.write('Made')
    const [lost] = await rig.write('Made')
    await rig.query('DELETE FROM outbox.queue WHERE event_id = $1', [lost])

    const readLogPosition = () => rig.query('SELECT log.local FROM performance_schema.log_status log')
    await setGlobal('read_only', 'ON')
    const before = await readLogPosition()

    const calls = [
      () => rig.store.recordPass({ id: 'pass', kind: 'relay', totals: null }),
      () => rig.claim('queue'),
      () => rig.settle('queue', claimed, delivered),
      () => rig.store.takeSlot({ kind: 'helper', holder: 'relay', slots: 1, holdMs: 1000 }),
      () => rig.store.handOver('orders', [{ value: '{}' }]),
      () => cleanUpOnce(rig.store, 0, 100),
      () => rig.act('discard', { ids: waiting }),
    ]
    // A connection treats this error as a failover and looks for the writer.
    for (const call of calls) {
      await expect(call(), String(call)).rejects.toMatchObject({ errorNumber: 1290 })
    }
    await expect(install(migrationContext(url, 'outbox'))).rejects.toThrow('read_only is ON')
    expect(await rig.store.findLostEvents()).toEqual({ events: 1, scan: { startId: null, nextId: null } })
    expect(await readLogPosition()).toEqual(before)
  })

  it('checkPlacement warns that the server is a replica even if read_only is off', async () => {
    expect(await checkPlacement(rig.database, 'outbox')).toEqual([])

    await rig.query(`CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${server.port}`)
    // Start only the applier, which doesn't connect to the source.
    await rig.query('START REPLICA SQL_THREAD')
    onTestFinished(async () => {
      await rig.query('STOP REPLICA')
    })
    await expect
      .poll(() => checkPlacement(rig.database, 'outbox'))
      .toEqual([expect.stringContaining('this server is a replica')])
  })
})
